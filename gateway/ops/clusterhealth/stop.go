package clusterhealth

import (
	"fmt"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// spareMajority is the least number of replicas that has a majority without one of them.
const spareMajority = 3

// StopWarnings says what the stop of a node costs even if all replicas are in sync. With msg.NoNode, that is the stop of any one node.
// These are no faults, since the cluster is as it was configured. They name only the topics that the reader sees.
//
// A single node has none: nobody expects it to serve while it is stopped.
func (o *Observer) StopWarnings(node msg.NodeID, sees func(topic string) bool) (all []string) {
	if len(o.Image.Nodes()) < 2 {
		return nil
	}
	stopping, remedy := fmt.Sprint("stopping node ", node), "`troupe cluster doctor` has the commands that avoid this"
	if node == msg.NoNode {
		stopping = "stopping a node"
	}
	if len(o.Image.Nodes()) < spareMajority {
		remedy = "avoiding this needs a third node"
	}
	j := o.predictStop(node)
	for _, w := range []struct {
		cause Cause
		text  string
	}{
		{NoLeader, " takes its partitions with fewer than three replicas offline, in {topics}: " + remedy},
		{UnderMinISR, " makes its partitions reject acks=all, as min.insync.replicas needs all their replicas, in {topics}: " + remedy},
		{NoController, " can stop changes to topics, users and configs, as the metadata log has fewer than three voters"},
	} {
		if e := j.entries[subject{w.cause, node}]; e != nil {
			all = append(all, stopping+e.placeholders(node, sees).Replace(w.text))
		}
	}
	return all
}

// predictStop returns the faults that the stop of a node would add to a healthy cluster.
func (o *Observer) predictStop(node msg.NodeID) *Judgement {
	j, stops := &Judgement{}, func(id msg.NodeID) bool { return node == msg.NoNode || id == node }
	voters := slices.DeleteFunc(slices.Clone(o.MetadataMembers), func(m msg.Member) bool { return m.Learner })
	if len(voters) < spareMajority && slices.ContainsFunc(voters, func(m msg.Member) bool { return stops(m.Node) }) {
		j.AddNode(NoController, node)
	}
	fewerThan := func(n int, replicas []metadata.Replica) bool {
		return len(replicas) < n && slices.ContainsFunc(replicas, func(r metadata.Replica) bool { return stops(r.Node) })
	}
	for _, t := range o.Image.Topics() {
		minISR := o.MinISR(t.Name)
		for i := range t.Partitions {
			switch p := &t.Partitions[i]; { // a move may or may not end before the stop
			case fewerThan(spareMajority, p.Replicas) || fewerThan(spareMajority, p.Target):
				j.AddPartition(NoLeader, node, t.Name, int32(i), false)
			case fewerThan(minISR+1, p.Replicas) || fewerThan(minISR+1, p.Target):
				j.AddPartition(UnderMinISR, node, t.Name, int32(i), false)
			}
		}
	}
	return j
}
