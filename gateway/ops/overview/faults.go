package overview

import (
	"slices"
	"strings"

	"github.com/troupe/troupe/gateway/ops/clusterhealth"
)

// SetFaults sets Faults to those that a node has found, and adds what only this client has seen. judged is nil if no node could be asked,
// as with Apache Kafka or without the permission. Then the responses of Kafka's protocol are all there is to go by.
func (v *Cluster) SetFaults(judged []clusterhealth.Fault) {
	has := func(cause clusterhealth.Cause, node int32) bool {
		return slices.ContainsFunc(judged, func(f clusterhealth.Fault) bool { return f.Cause == cause && f.Node == node })
	}
	seen := slices.DeleteFunc(v.seenByClient(), func(f clusterhealth.Fault) bool {
		return has(f.Cause, f.Node) ||
			f.Cause == clusterhealth.NoResponse && has(clusterhealth.NodeDown, f.Node) ||
			f.Cause == clusterhealth.NoLeader && has(clusterhealth.LostPartitions, f.Node) ||
			f.Cause == clusterhealth.OutOfSync && judged != nil // the node knows which replicas are only being added
	})
	v.Faults = nil
	for _, f := range slices.Concat(judged, seen) {
		n := v.Node(f.Node)
		if f.Cause != clusterhealth.OfflineDisk || n == nil || len(n.OfflineDirectories) == 0 {
			v.Faults = append(v.Faults, f)
			continue
		}
		for _, dir := range n.OfflineDirectories {
			v.Faults = append(v.Faults, f.InDirectory(dir))
		}
	}
	clusterhealth.Sort(v.Faults)
}

func (v *Cluster) seenByClient() []clusterhealth.Fault {
	var j clusterhealth.Judgement
	if v.Unled {
		j.AddNode(clusterhealth.NoController, -1)
	}
	for _, n := range v.Nodes {
		j.AddHealth(n.ID, n.Sick, n.ClockUnconfirmed, n.Corrupt)
		if n.StoreFailing {
			j.AddNode(clusterhealth.FailingStore, n.ID)
		}
		switch { // a caller may have appended to the state
		case strings.HasPrefix(n.State, Fenced):
			j.AddNode(clusterhealth.NodeDown, n.ID)
		case strings.HasPrefix(n.State, Silent):
			j.AddNode(clusterhealth.NoResponse, n.ID)
		case len(n.OfflineDirectories) > 0:
			j.AddNode(clusterhealth.OfflineDisk, n.ID)
		}
	}
	for _, t := range v.AllTopics() {
		for _, p := range t.Partitions {
			if p.Leader < 0 {
				j.AddPartition(clusterhealth.NoLeader, -1, *t.Topic, p.Partition, len(p.Replicas) > 1)
				continue
			}
			for _, node := range p.Replicas {
				if !slices.Contains(p.ISR, node) {
					j.AddPartition(clusterhealth.OutOfSync, node, *t.Topic, p.Partition, true)
				}
			}
		}
	}
	return j.Faults(func(topic string) bool { return !IsHidden(topic) })
}
