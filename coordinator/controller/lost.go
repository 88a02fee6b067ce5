package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// A raft id is never reused, so a lost replica is replaced by a new one: the controller issues new raft ids for the
// same nodes. The replacement is an ordinary move, and starts once the partition has a leader.

// partitionRecovered decides PartitionRecovered. The replicas that the recovery excluded are dropped from the partition
// and replaced.
func (r *round) partitionRecovered(q *msg.PartitionRecovered) {
	if len(q.Banned) == 0 {
		r.noteRollback(q.Partition)
		return
	}
	if q.Partition.Topic == msg.MetadataTopicID {
		r.quorumRecovered(q)
		return
	}
	p, ok := r.partition(q.Partition)
	if !ok {
		r.refuse(q, msg.Errorf(kerr.UnknownTopicOrPartition, "partition %s was recovered: it does not exist", q.Partition))
		return
	}
	banned := func(at metadata.Replica) bool { return slices.Contains(q.Banned, at.RaftID) }
	if !slices.ContainsFunc(slices.Concat(p.Replicas, p.Target, p.Dropped), banned) {
		return
	}
	var survivors []metadata.Replica
	for _, at := range slices.Concat(p.Members(), p.Replicas, p.Dropped) {
		if slices.Contains(q.RaftIDs, at.RaftID) && !slices.Contains(survivors, at) {
			survivors = append(survivors, at)
		}
	}
	if len(survivors) == 0 {
		r.refuse(q, msg.Errorf(kerr.InvalidRequest,
			"partition %s was recovered: its group has the members %v, none of which is known as its replica", q.Partition, q.RaftIDs))
		return
	}
	target := slices.Clone(p.Members())
	for i, at := range target {
		if own := slices.IndexFunc(survivors, func(s metadata.Replica) bool { return s.Node == at.Node }); own >= 0 {
			target[i] = survivors[own] // this replica was being replaced
		}
	}
	target, issued := r.replaceLost(target, banned)
	r.noteRollback(q.Partition)
	r.grant(q, append(issued,
		metadata.PartitionMoved{Topic: q.Partition.Topic, Number: q.Partition.Partition, Replicas: survivors},
		metadata.PartitionMoving{Topic: q.Partition.Topic, Number: q.Partition.Partition, Target: target})...)
}

// quorumRecovered decides PartitionRecovered for the metadata log. The survivors vote. The excluded members return as
// learners under new raft ids, with which they have never voted. They become voters again as in a growing cluster.
func (r *round) quorumRecovered(q *msg.PartitionRecovered) {
	quorum := slices.Clone(r.image().Quorum())
	next := r.image().NextRaftID()
	for i, m := range quorum {
		switch {
		case slices.Contains(q.RaftIDs, m.RaftID):
			quorum[i].Voter = true
		case slices.Contains(q.Banned, m.RaftID):
			quorum[i] = metadata.Quorum{Node: m.Node, Directory: m.Directory, RaftID: next}
			next++
			r.abandon(m.Node)
		}
	}
	if next == r.image().NextRaftID() {
		return
	}
	r.noteRollback(q.Partition)
	r.waiveMode()
	r.grant(q, metadata.RaftIDsIssued{Next: next}, metadata.QuorumChanged{Quorum: quorum})
}

// abandon records that a forced recovery has continued without a node.
func (r *round) abandon(node msg.NodeID) {
	if _, registered := r.image().Node(node); registered {
		r.must(metadata.NodeAbandoned{Node: node})
	}
}

// quorumMemberLost decides ReplicaLost for the metadata log. The node's replica returns as a learner.
func (r *round) quorumMemberLost(q *msg.ReplicaLost) {
	quorum := slices.Clone(r.image().Quorum())
	at := slices.IndexFunc(quorum, func(m metadata.Quorum) bool { return m.RaftID == q.RaftID })
	if at < 0 {
		return
	}
	next := r.image().NextRaftID()
	quorum[at] = metadata.Quorum{Node: quorum[at].Node, Directory: quorum[at].Directory, RaftID: next}
	r.noteOlderDisk(quorum[at].Node)
	r.grant(q, metadata.RaftIDsIssued{Next: next + 1}, metadata.QuorumChanged{Quorum: quorum})
}

// replicaLost decides ReplicaLost: a new replica takes the lost one's place.
func (r *round) replicaLost(q *msg.ReplicaLost) {
	if q.Partition.Topic == msg.MetadataTopicID {
		r.quorumMemberLost(q)
		return
	}
	p, ok := r.partition(q.Partition)
	if !ok {
		r.refuse(q, msg.Errorf(kerr.UnknownTopicOrPartition, "a replica of partition %s was lost: the partition does not exist",
			q.Partition))
		return
	}
	lost := func(at metadata.Replica) bool { return at.RaftID == q.RaftID }
	if !slices.ContainsFunc(p.Members(), lost) {
		return
	}
	target, issued := r.replaceLost(p.Members(), lost)
	r.grant(q, append(issued, metadata.PartitionMoving{Topic: q.Partition.Topic, Number: q.Partition.Partition, Target: target})...)
}

// replaceLost returns the members with new replicas in place of the lost ones, on the same nodes. issued is the record
// that issues their raft ids, and is empty if none was lost.
func (r *round) replaceLost(members []metadata.Replica, lost func(metadata.Replica) bool) (target []metadata.Replica,
	issued []metadata.Record) {
	next := r.image().NextRaftID()
	for _, at := range members {
		if lost(at) {
			n, _ := r.image().Node(at.Node)
			at = metadata.Replica{Node: at.Node, Directory: n.Directory, RaftID: next}
			next++
			issued = []metadata.Record{metadata.RaftIDsIssued{Next: next}}
		}
		target = append(target, at)
	}
	return target, issued
}

// replacedNode returns a node whose lost replica has a replacement that isn't in place yet.
func replacedNode(p *metadata.Partition) (msg.NodeID, bool) {
	for _, at := range p.Replicas {
		if slices.ContainsFunc(slices.Concat(p.Target, p.Dropped), func(to metadata.Replica) bool {
			return to.Node == at.Node && to.Directory == at.Directory && to.RaftID != at.RaftID
		}) {
			return at.Node, true
		}
	}
	return msg.NoNode, false
}
