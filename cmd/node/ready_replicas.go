package node

import (
	"fmt"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// checkReplicas returns an error unless all replicas that the metadata assigns to this node are in sync, or exempt. The replicas that
// run here are no measure: after the loss of a disk, the controller re-creates only a few at a time.
func (n *Node) checkReplicas(exempt func(msg.TopicPartition, *metadata.Partition) bool) error {
	image, behind, such := n.image.Load(), 0, ""
	for _, t := range image.Topics() {
		for i := range t.Partitions {
			id, p := msg.TopicPartition{Topic: t.ID, Partition: int32(i)}, &t.Partitions[i]
			for _, r := range requiredReplicas(image, p) {
				if r.Node == n.o.ID && !n.isInSync(image, id, p, r) && !exempt(id, p) {
					behind, such = behind+1, fmt.Sprintf("%s:%d", t.Name, i)
				}
			}
		}
	}
	if behind > 0 {
		return fmt.Errorf("%d replicas on this node are not in sync yet, such as that of %s", behind, such)
	}
	return n.checkMetadataVote(image, n.o.ID)
}

// requiredReplicas returns the replicas that a healthy partition has in sync. Those that a move adds are optional, unless the partition
// has continued with one survivor: its lost replicas are no longer listed, and their replacements join only if all their nodes are up.
//
// The metadata does not say why a partition has one replica. A pair always counts as recovered, as it recovers without an operator.
func requiredReplicas(image *metadata.Image, p *metadata.Partition) []metadata.Replica {
	recovered := len(p.Replicas) == 1 && (len(p.Target) == 2 || len(p.Target) > 2 && len(p.Founders) > 1)
	if recovered && !slices.ContainsFunc(p.Target, func(r metadata.Replica) bool { return !image.Alive(r.Node) }) {
		return p.Target
	}
	return p.Replicas
}

// isInSync reports whether a replica is in sync, as far as this node knows. The ISR alone does not tell: it names nodes, and a leader
// that has written nothing since keeps a lost replica in it for a while.
func (n *Node) isInSync(image *metadata.Image, id msg.TopicPartition, p *metadata.Partition, r metadata.Replica) bool {
	if !slices.Contains(p.Replicas, r) || image.Gone(p, r) {
		return false
	}
	if r.Node == n.o.ID {
		here, runs := n.actors.host.Partition(id)
		if !runs {
			return false
		}
		if s := here.View().State(); s.Idle || s.Err != nil {
			return s.Idle
		}
	}
	l, _ := n.network.announcer.Table.Get(id)
	return slices.Contains(l.InSync, r.Node)
}

// hasLostAllReplicas reports whether there is nothing left to copy a partition from.
func (n *Node) hasLostAllReplicas(_ msg.TopicPartition, p *metadata.Partition) bool {
	return n.image.Load().Lost(p)
}

// checkMetadataVote returns an error while the metadata log counts on the vote of a replica that a node has lost.
func (n *Node) checkMetadataVote(image *metadata.Image, node msg.NodeID) error {
	current, _ := image.QuorumOf(node)
	lost := func(m msg.Member) bool { return m.Node == node && !m.Learner && m.RaftID < current.RaftID }
	if log, runs := n.actors.host.Partition(metadataPartition); runs && slices.ContainsFunc(log.View().Members(), lost) {
		return fmt.Errorf("the replica of the metadata log on node %d is not in sync yet", node)
	}
	return nil
}
