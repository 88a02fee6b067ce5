package node

import (
	"fmt"
	"strings"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/nodehealth"
	"github.com/troupe/troupe/coordinator/metadata/configs"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
)

// observe returns what the node knows of its cluster. The actors must have started.
func (n *Node) observe() *clusterhealth.Observer {
	image := n.image.Load()
	o := &clusterhealth.Observer{
		Node: n.o.ID, Now: n.o.Clock.Now(), Image: image, Status: n.monitor.Status, Path: n.monitor.Path,
		MinISR: func(topic string) int { return configs.Topic(n.configs().Topic(image, topic)).MinInsyncReplicas },
		Unlinked: func(from, to msg.NodeID) bool { // a simulation has no relay of its own
			return n.network.relay != nil && n.network.relay.Unlinked(from, to)
		},
		Announced: func(id msg.TopicPartition) msg.Leadership {
			l, _ := n.network.announcer.Table.Get(id)
			return l
		},
		Local: func(id msg.TopicPartition) *msg.State {
			if p, runs := n.actors.host.Partition(id); runs {
				return p.View().State()
			}
			return nil
		},
	}
	for _, other := range image.Nodes() {
		if n.network.announcer.Reaches(other.ID) {
			o.Reached = append(o.Reached, other.ID)
		}
	}
	if log, runs := n.actors.host.Partition(metadataPartition); runs {
		o.MetadataMembers = log.View().Members()
	}
	return o
}

// faults returns those of the whole cluster, or nil while the node does not know what should exist.
func (n *Node) faults(sees func(topic string) bool) []clusterhealth.Fault {
	if n.stage() < actorsStarted || !n.startup.isUpToDate() {
		return nil
	}
	return n.observe().Compare().Faults(sees)
}

// defects returns what the node tells the others about its disks, object store, routes, certificates, log, identity provider and load.
func (n *Node) defects() (all nodehealth.Defects) {
	if n.stage() < actorsStarted {
		return 0
	}
	add := func(d nodehealth.Defects, has bool) {
		if has {
			all |= d
		}
	}
	bypassed, missing := n.routeFaults()
	add(nodehealth.OfflineDisk, n.directories != nil && n.directories.HasFailed())
	add(nodehealth.FailingStore, n.objects.failure.Load() != nil)
	add(nodehealth.MissingStore, n.lacksStore())
	add(nodehealth.LostObject, len(n.actors.host.Losses()) > 0)
	add(nodehealth.MissingRoute, len(missing) > 0)
	add(nodehealth.BlockedRoute, len(bypassed) > 0)
	add(nodehealth.UnusableCertificate, len(n.certificateFaults()) > 0)
	add(nodehealth.FailingLogOutput, n.o.LogQueue.Err() != nil)
	add(nodehealth.UnusableProvider, n.providerFault.Load() != nil)
	add(nodehealth.LastingOverload, n.overload.observe(n.monitor.Overloaded(n.o.ID), n.o.Clock.Now()))
	return all
}

func (n *Node) lacksStore() bool { return n.o.ObjectStore == nil && n.image.Load().StorageID() != "" }

// faultDetails returns what the other nodes don't know about the faults of this one.
func (n *Node) faultDetails(sees func(topic string) bool) map[clusterhealth.Cause]string {
	details := map[clusterhealth.Cause]string{}
	bypassed, missing := n.routeFaults()
	if len(bypassed) > 0 {
		details[clusterhealth.BlockedRoute] = fmt.Sprint("to the nodes ", bypassed)
	}
	if len(missing) > 0 {
		details[clusterhealth.MissingRoute] = fmt.Sprint("to the nodes ", missing)
	}
	if reasons := n.certificateFaults(); len(reasons) > 0 {
		details[clusterhealth.UnusableCertificate] = strings.Join(reasons, "; ")
	}
	if n.ownStatus().Sick&msg.WrongClock != 0 {
		details[clusterhealth.WrongClock] = fmt.Sprintf("the clock is %s off the others", n.monitor.ClockAhead().Abs().Round(time.Second))
	}
	if text := n.describeLosses(sees); text != "" {
		details[clusterhealth.LostObject] = text
	}
	if err := n.o.LogQueue.Err(); err != nil {
		lost := n.o.LogQueue.Lost()
		details[clusterhealth.FailingLogOutput] = fmt.Sprintf("%v; lines lost so far: %d audit, %d other", err, lost.Audit, lost.Other)
	}
	if fault := n.providerFault.Load(); fault != nil {
		details[clusterhealth.UnusableProvider] = *fault
	}
	return details
}

// describedLosses is how many partitions the details of a fault name.
const describedLosses = 5

func (n *Node) describeLosses(sees func(topic string) bool) string {
	var lines []string
	for _, l := range n.actors.host.Losses() {
		if sees(l.Topic) {
			lines = append(lines, fmt.Sprintf("partition %d of %s: %s", l.ID.Partition, l.Topic, l.First))
		}
	}
	if more := len(lines) - describedLosses; more > 0 {
		lines = append(lines[:describedLosses], fmt.Sprintf("the node's log has %d more", more))
	}
	return strings.Join(lines, "; ")
}
