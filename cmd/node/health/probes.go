package health

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/nodehealth"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
)

const (
	// longestBurst is how long a node may be overloaded before operators are told.
	longestBurst = time.Minute
	// describedLosses is how many partitions the detail of a fault names.
	describedLosses = 5
)

// faultProbes implements clusterhealth.Node. Details name only the topics that their reader sees.
type faultProbes struct {
	c    *Checker
	sees func(topic string) bool
}

// Defects returns what the node tells the others about its faults.
func (c *Checker) Defects() (nodehealth.Defects, nodehealth.DefectPeers, nodehealth.NamedDefects) {
	return clusterhealth.Probe(faultProbes{c, func(string) bool { return false }})
}

// Details returns what the other nodes don't know about the faults of this one.
func (c *Checker) Details(sees func(topic string) bool) map[clusterhealth.Cause]string {
	return clusterhealth.Details(faultProbes{c, sees})
}

// foundIf returns a finding whose detail has these parts, or nil unless the node has the fault.
func foundIf(has bool, detail ...string) *clusterhealth.Finding {
	if !has {
		return nil
	}
	return &clusterhealth.Finding{Detail: strings.Join(detail, "; ")}
}

func (p faultProbes) OfflineDisk() *clusterhealth.Finding {
	return foundIf(p.c.Directories != nil && p.c.Directories.HasFailed())
}

func (p faultProbes) FailingStore() *clusterhealth.Finding { return foundIf(p.c.Objects.Fails()) }
func (p faultProbes) MissingStore() *clusterhealth.Finding { return foundIf(p.c.Objects.IsMissing()) }

func (p faultProbes) LostObject() *clusterhealth.Finding {
	var lines []string
	losses := p.c.Host.Losses()
	for _, l := range losses {
		if p.sees(l.Topic) {
			lines = append(lines, fmt.Sprintf("partition %d of %s: %s", l.ID.Partition, l.Topic, l.First))
		}
	}
	if more := len(lines) - describedLosses; more > 0 {
		lines = append(lines[:describedLosses], fmt.Sprintf("the node's log has %d more", more))
	}
	return foundIf(len(losses) > 0, lines...)
}

func (p faultProbes) ForeignSeed() *clusterhealth.Finding {
	seeds := p.c.Watchers.Seeds.Foreign()
	return foundIf(len(seeds) > 0, seeds...)
}

func (p faultProbes) MissingRoute() *clusterhealth.Finding {
	_, missing := p.c.RouteFaults()
	return foundRoutes(slices.Concat(missing, p.c.RoutelessPeers()))
}

func (p faultProbes) BlockedRoute() *clusterhealth.Finding {
	bypassed, _ := p.c.RouteFaults()
	return foundRoutes(bypassed)
}

func foundRoutes(to []msg.NodeID) *clusterhealth.Finding {
	if len(to) == 0 {
		return nil
	}
	return &clusterhealth.Finding{Detail: fmt.Sprint("to the nodes ", to), Peers: to}
}

func (p faultProbes) UnusableCertificate() *clusterhealth.Finding {
	reasons, peers := p.c.Watchers.Trust.Faults(p.c.Certificates)
	if len(reasons) == 0 {
		return nil
	}
	return &clusterhealth.Finding{Detail: strings.Join(reasons, "; "), Peers: peers}
}

func (p faultProbes) LostHostName() *clusterhealth.Finding {
	reasons := p.c.Watchers.Hosts.Mismatches(true)
	return foundIf(len(reasons) > 0, reasons...)
}

func (p faultProbes) MissingHostName() *clusterhealth.Finding {
	reasons := p.c.Watchers.Hosts.Mismatches(false)
	return foundIf(len(reasons) > 0, reasons...)
}

func (p faultProbes) LostIntermediateCA() *clusterhealth.Finding {
	reasons := p.c.Watchers.Hosts.LostIntermediates()
	return foundIf(len(reasons) > 0, reasons...)
}

func (p faultProbes) FailingLogOutput() *clusterhealth.Finding {
	err := p.c.LogQueue.Err()
	if err == nil {
		return nil
	}
	lost := p.c.LogQueue.Lost()
	return &clusterhealth.Finding{Detail: fmt.Sprintf("%v; lines lost so far: %d audit, %d other", err, lost.Audit, lost.Other)}
}

func (p faultProbes) UnusableProvider() *clusterhealth.Finding {
	fault := p.c.Watchers.Providers.Fault()
	return foundIf(fault != "", fault)
}

func (p faultProbes) Overloaded() *clusterhealth.Finding {
	return foundIf(p.c.Monitor.OverloadedFor() >= longestBurst)
}

func (p faultProbes) RepeatedPauses() *clusterhealth.Finding {
	return foundIf(p.c.Monitor.KeepsPausing())
}

func (p faultProbes) StalledLeaders() *clusterhealth.Finding {
	return foundIf(p.c.Monitor.LeadersStall())
}

// HangingTransaction has no detail: the doctor takes the partitions from Report.LateTransactions.
func (p faultProbes) HangingTransaction() *clusterhealth.Finding {
	return foundIf(len(p.c.LateTransactions()) > 0)
}

func (p faultProbes) WrongClock() *clusterhealth.Finding {
	if p.c.Status().Sick&msg.WrongClock == 0 {
		return nil
	}
	return &clusterhealth.Finding{Detail: fmt.Sprintf("the clock is %s off the others", p.c.Monitor.ClockAhead().Abs().Round(time.Second))}
}
