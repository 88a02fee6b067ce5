package node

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

// faultProbes implements clusterhealth.Node. The actors must have started. Details name only the topics that their reader sees.
type faultProbes struct {
	n    *Node
	sees func(topic string) bool
}

// defects returns what the node tells the others about its faults.
func (n *Node) defects() (nodehealth.Defects, nodehealth.DefectPeers, nodehealth.NamedDefects) {
	return clusterhealth.Probe(faultProbes{n, func(string) bool { return false }})
}

// faultDetails returns what the other nodes don't know about the faults of this one.
func (n *Node) faultDetails(sees func(topic string) bool) map[clusterhealth.Cause]string {
	return clusterhealth.Details(faultProbes{n, sees})
}

// foundIf returns a finding whose detail has these parts, or nil unless the node has the fault.
func foundIf(has bool, detail ...string) *clusterhealth.Finding {
	if !has {
		return nil
	}
	return &clusterhealth.Finding{Detail: strings.Join(detail, "; ")}
}

func (p faultProbes) OfflineDisk() *clusterhealth.Finding {
	return foundIf(p.n.directories != nil && p.n.directories.HasFailed())
}

func (p faultProbes) FailingStore() *clusterhealth.Finding { return foundIf(p.n.objects.Fails()) }
func (p faultProbes) MissingStore() *clusterhealth.Finding { return foundIf(p.n.objects.IsMissing()) }

func (p faultProbes) LostObject() *clusterhealth.Finding {
	var lines []string
	losses := p.n.actors.host.Losses()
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
	seeds := p.n.watchers.seeds.Foreign()
	return foundIf(len(seeds) > 0, seeds...)
}

func (p faultProbes) MissingRoute() *clusterhealth.Finding {
	_, missing := p.n.routeFaults()
	return foundRoutes(slices.Concat(missing, p.n.routelessPeers()))
}

func (p faultProbes) BlockedRoute() *clusterhealth.Finding {
	bypassed, _ := p.n.routeFaults()
	return foundRoutes(bypassed)
}

func foundRoutes(to []msg.NodeID) *clusterhealth.Finding {
	if len(to) == 0 {
		return nil
	}
	return &clusterhealth.Finding{Detail: fmt.Sprint("to the nodes ", to), Peers: to}
}

func (p faultProbes) UnusableCertificate() *clusterhealth.Finding {
	reasons, peers := p.n.watchers.trust.Faults(p.n.certificates)
	if len(reasons) == 0 {
		return nil
	}
	return &clusterhealth.Finding{Detail: strings.Join(reasons, "; "), Peers: peers}
}

func (p faultProbes) LostHostName() *clusterhealth.Finding {
	reasons := p.n.watchers.hosts.Mismatches(true)
	return foundIf(len(reasons) > 0, reasons...)
}

func (p faultProbes) MissingHostName() *clusterhealth.Finding {
	reasons := p.n.watchers.hosts.Mismatches(false)
	return foundIf(len(reasons) > 0, reasons...)
}

func (p faultProbes) LostIntermediateCA() *clusterhealth.Finding {
	reasons := p.n.watchers.hosts.LostIntermediates()
	return foundIf(len(reasons) > 0, reasons...)
}

func (p faultProbes) FailingLogOutput() *clusterhealth.Finding {
	err := p.n.o.LogQueue.Err()
	if err == nil {
		return nil
	}
	lost := p.n.o.LogQueue.Lost()
	return &clusterhealth.Finding{Detail: fmt.Sprintf("%v; lines lost so far: %d audit, %d other", err, lost.Audit, lost.Other)}
}

func (p faultProbes) UnusableProvider() *clusterhealth.Finding {
	fault := p.n.watchers.providers.Fault()
	return foundIf(fault != "", fault)
}

func (p faultProbes) Overloaded() *clusterhealth.Finding {
	return foundIf(p.n.monitor.OverloadedFor() >= longestBurst)
}

func (p faultProbes) RepeatedPauses() *clusterhealth.Finding {
	return foundIf(p.n.monitor.KeepsPausing())
}

func (p faultProbes) StalledLeaders() *clusterhealth.Finding {
	return foundIf(p.n.monitor.LeadersStall())
}

// HangingTransaction has no detail: the doctor takes the partitions from Report.LateTransactions, which release 0.7.0 has too.
func (p faultProbes) HangingTransaction() *clusterhealth.Finding {
	return foundIf(len(p.n.lateTransactions()) > 0)
}

func (p faultProbes) WrongClock() *clusterhealth.Finding {
	if p.n.ownStatus().Sick&msg.WrongClock == 0 {
		return nil
	}
	return &clusterhealth.Finding{Detail: fmt.Sprintf("the clock is %s off the others", p.n.monitor.ClockAhead().Abs().Round(time.Second))}
}
