package controller

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// restartPartition decides RestartPartition. The partition gets a new raft group, in one batch. No old replica is a member, so none can
// vote or lead if its disk returns.
func (r *round) restartPartition(q *msg.RestartPartition) {
	nodes, err := r.nodesForRestart(q.Partition, q.Empty)
	if err != nil {
		r.refuse(q, err)
		return
	}
	p, _ := r.partition(q.Partition)
	epoch := p.Restart.Epoch
	if r.core.leadership != nil {
		last, _ := r.core.leadership(q.Partition)
		epoch = max(epoch, last.Epoch)
	}
	restart := metadata.Restart{Epoch: msg.EpochAfterLoss(epoch, r.core.now), Time: max(r.core.now.UnixMilli(), r.image().LastRestart()+1)}
	if len(nodes) < len(p.Members()) {
		r.keepFactor(q.Partition.Topic)
	}
	r.noteRollback(q.Partition)
	founders, issued := r.replaceLost(nodes, func(metadata.Replica) bool { return true })
	r.grant(q, append(issued,
		metadata.PartitionMoved{Topic: q.Partition.Topic, Number: q.Partition.Partition, Replicas: founders},
		metadata.PartitionRestarted{Topic: q.Partition.Topic, Number: q.Partition.Partition, Founders: founders, Restart: restart})...)
}

// nodesForRestart checks that a partition is lost, and returns replicas of which only the nodes count. These are the ones that it
// has, if they all stay. Otherwise it is placed like a new partition.
func (r *round) nodesForRestart(id msg.TopicPartition, empty []uint64) (nodes []metadata.Replica, _ error) {
	p, exists := r.partition(id)
	if !exists {
		return nil, msg.Errorf(kerr.UnknownTopicOrPartition, "starting partition %s empty: it does not exist", id)
	}
	t, _ := r.image().TopicByID(id.Topic)
	if err := r.image().CheckLost(t, id.Partition, empty); err != nil {
		return nil, err
	}
	goes := func(at metadata.Replica) bool {
		n, _ := r.image().Node(at.Node)
		return !n.Stays()
	}
	if !slices.ContainsFunc(p.Members(), goes) {
		return p.Members(), nil
	}
	placed, err := r.assign(nil, 1, max(1, min(len(p.Members()), r.stayingNodes())), r.leaderRacks(t))
	if err != nil {
		return nil, err
	}
	for _, node := range placed[0] {
		nodes = append(nodes, metadata.Replica{Node: node})
	}
	return nodes, nil
}
