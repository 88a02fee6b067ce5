package metadata

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// Replaced reports whether a replica's node has registered another data directory.
func (i *Image) Replaced(r Replica) bool {
	n, known := i.Node(r.Node)
	return !known || n.Directory != r.Directory
}

// Gone reports whether the cluster no longer expects a replica of p to return: its directory was replaced, a later replica has taken
// its place there, or its node is down and decommissioned. Being down is never enough, for however long.
func (i *Image) Gone(p *Partition, r Replica) bool {
	n, known := i.Node(r.Node)
	if !known || n.Directory != r.Directory || n.Fenced && n.Leaving {
		return true
	}
	succeeds := func(o Replica) bool { return o.Node == r.Node && o.Directory == r.Directory && o.RaftID > r.RaftID }
	return slices.ContainsFunc(p.Target, succeeds) || slices.ContainsFunc(p.Dropped, succeeds)
}

// Lost reports whether all Replicas of a partition are Gone. That ends when a node returns with its old directory, or when an operator
// restarts the partition. Replicas that an unfinished move has added don't count, since only they know whether they have any records.
func (i *Image) Lost(p *Partition) bool {
	return !slices.ContainsFunc(p.Replicas, func(r Replica) bool { return !i.Gone(p, r) })
}

// Survivors returns the nodes that have a replica of p which is not Gone, including those that a move has added.
func (i *Image) Survivors(p *Partition) (nodes []msg.NodeID) {
	for _, r := range slices.Concat(p.Replicas, p.Target, p.Dropped) {
		if !i.Gone(p, r) && !slices.Contains(nodes, r.Node) {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

// GoneFrom reports whether a node has lost its replica of p, and has no other one yet.
func (i *Image) GoneFrom(p *Partition, node msg.NodeID) bool {
	return slices.ContainsFunc(p.Replicas, func(r Replica) bool { return r.Node == node && i.Gone(p, r) }) &&
		!slices.Contains(i.Survivors(p), node)
}

// hasAdded reports whether a move has brought p to a node that had no replica. That one can lead before the move is recorded as done.
func (i *Image) hasAdded(p *Partition, node msg.NodeID) bool {
	return slices.Contains(i.Survivors(p), node) && !slices.ContainsFunc(p.Replicas, func(r Replica) bool { return r.Node == node })
}

// Current corrects what a partition's leader has last announced. A leader that was lost with its disk announces nothing any more, while
// its node is alive again.
func (i *Image) Current(id msg.TopicPartition, announced msg.Leadership) msg.Leadership {
	t, exists := i.TopicByID(id.Topic)
	if !exists || !t.Has(id.Partition) {
		return announced
	}
	p, l := &t.Partitions[id.Partition], announced
	if i.Lost(p) && !i.hasAdded(p, l.Leader) || l.Epoch < p.Restart.Epoch {
		return msg.Leadership{Leader: msg.NoNode, Epoch: l.Epoch}
	}
	gone := func(node msg.NodeID) bool { return i.GoneFrom(p, node) }
	if slices.ContainsFunc(l.InSync, gone) {
		l.InSync = slices.DeleteFunc(slices.Clone(l.InSync), gone)
	}
	if gone(l.Leader) {
		l.Leader = msg.NoNode
	}
	return l
}

// Restart describes the last time that a lost partition was started empty. It is zero if there was none.
type Restart struct {
	// Epoch is above the leader epochs of the lost log, and below those of the new one.
	Epoch int32 `json:"epoch"`
	// Time is in milliseconds. Offsets that were committed earlier are those of the lost log.
	Time int64 `json:"time"`
}

// LastRestart returns the greatest Restart.Time, or 0. It changes with every restart of a partition.
func (i *Image) LastRestart() int64 { return i.lastRestart }

// PartitionRestarted gives a partition a new raft group with an empty log. It is written for RestartPartition, directly after the
// PartitionMoved that makes the founders its replicas.
type PartitionRestarted struct {
	Topic    msg.TopicID `json:"topic"`
	Number   int32       `json:"number"`
	Founders []Replica   `json:"founders"`
	Restart
}

func (r PartitionRestarted) apply(d *Draft) error {
	p, err := d.writePartition(r.Topic, r.Number)
	if err == nil && len(r.Founders) == 0 {
		err = errors.New("it has no founder")
	}
	if err != nil {
		return fmt.Errorf("partition %d of topic %s is restarted: %w", r.Number, r.Topic, err)
	}
	p.Founders, p.Beginning, p.Restart = r.Founders, msg.Beginning{}, r.Restart
	d.next.lastRestart = max(d.next.lastRestart, r.Time)
	return nil
}

// CheckLost returns an error unless a partition may be started empty: each replica, also of an unfinished move, is Gone or among the
// raft ids of empty.
func (i *Image) CheckLost(t *Topic, number int32, empty []uint64) error {
	operation, p := fmt.Sprintf("starting partition %d of %s empty", number, t.Name), &t.Partitions[number]
	for _, r := range slices.Concat(p.Replicas, p.Target, p.Dropped) {
		if !i.Gone(p, r) && !slices.Contains(empty, r.RaftID) {
			return msg.Errorf(kerr.ElectionNotNeeded, "%s: it is not lost, as node %d has a replica; nothing was changed",
				operation, r.Node)
		}
	}
	return nil
}
