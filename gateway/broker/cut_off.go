package broker

import (
	"iter"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// A node that is cut off from its peers knows no leaders, while the others may have elected new ones. Its clients should move to another
// node. But the node can't tell its cut from a failure of the other machines, and may still lead partitions with one replica. So it keeps
// accepting clients, and disconnects only those that it can serve nothing. It does that in rounds with growing pauses: a client may
// return through its load balancer, but one that has nowhere else to go must not use up its attempts to reach the other nodes.

const (
	cutOffCheckInterval = 500 * time.Millisecond
	// firstCutOffRound is the number of checks before the first round, which outlasts an election. Each further round takes twice as many.
	firstCutOffRound = 6
)

// IsCutOff reports whether this node reaches no active controller, and has lost a peer that may still run. If the others are known to have
// exited, a client has nowhere to go, and some, such as kcat, exit when their last connection closes.
func (b *Broker) IsCutOff() bool {
	mayRun := func(n *metadata.Node) bool { return !n.Fenced && b.o.Silent != nil && b.o.Silent(n.ID) }
	return !b.reachesLeaderOf(msg.TopicPartition{Topic: msg.MetadataTopicID}) && slices.ContainsFunc(b.o.Image().Nodes(), mayRun)
}

func (b *Broker) reachesLeaderOf(id msg.TopicPartition) bool {
	leader := b.Leadership(id).Leader
	return leader != msg.NoNode && !b.isUnreachable(leader)
}

// ReachesLeader reports whether a partition is led by this node, or by one that it can reach. A negative partition stands for any.
func (b *Broker) ReachesLeader(topic string, partition int32) bool {
	t, known := b.o.Image().Topic(topic)
	if !known {
		return false
	}
	if partition >= 0 {
		return b.reachesLeaderOf(msg.TopicPartition{Topic: t.ID, Partition: partition})
	}
	for p := range t.Partitions {
		if b.reachesLeaderOf(msg.TopicPartition{Topic: t.ID, Partition: int32(p)}) {
			return true
		}
	}
	return false
}

// IsInMinority reports whether this node is cut off, and reaches the leaders of fewer than half of some partitions, given by topic and
// number. Another node is then likely to serve more of them. Being cut off does not show that: all nodes are when the controller's voters
// are lost.
func (b *Broker) IsInMinority(partitions iter.Seq2[string, int32]) bool {
	if !b.IsCutOff() {
		return false
	}
	all, reached := 0, 0
	for topic, partition := range partitions {
		all++
		if b.ReachesLeader(topic, partition) {
			reached++
		}
	}
	return 2*reached < all
}

// AllPartitions yields the topic and the number of each partition of the cluster.
func (b *Broker) AllPartitions(yield func(string, int32) bool) {
	for _, t := range b.o.Image().Topics() {
		for p := range int32(len(t.Partitions)) {
			if !yield(t.Name, p) {
				return
			}
		}
	}
}

// PartitionsOf is AllPartitions for those of these topics that exist.
func (b *Broker) PartitionsOf(topics []string) iter.Seq2[string, int32] {
	return func(yield func(string, int32) bool) {
		for _, name := range topics {
			t, exists := b.o.Image().Topic(name)
			for p := 0; exists && p < len(t.Partitions); p++ {
				if !yield(name, int32(p)) {
					return
				}
			}
		}
	}
}

// ReachesCoordinator is ReachesLeader for the coordinator of a group.
func (b *Broker) ReachesCoordinator(group string) bool {
	t, known := b.o.Image().Topic(msg.OffsetsTopic)
	return known && b.ReachesLeader(t.Name, msg.GroupPartition(group, len(t.Partitions)))
}

// watchLongCut returns a function that reports whether a cut has outlasted an election, now or at any time since.
func (b *Broker) watchLongCut() func() bool {
	round, already := b.NextCutOffRound(), b.inLongCut.Load() && b.IsCutOff()
	return func() bool { return already || round != b.NextCutOffRound() }
}

// NextCutOffRound returns a channel that is closed at the next round of WatchCutOff.
func (b *Broker) NextCutOffRound() <-chan struct{} { return *b.cutOffRound.Load() }

// WatchCutOff calls round whenever clients should be disconnected, until the reader is closed. Call it once.
func (b *Broker) WatchCutOff(round func()) {
	checks, due := 0, firstCutOffRound
	var check func()
	check = func() {
		select {
		case <-b.reader.Closing():
			return
		default:
		}
		checks++
		if !b.IsCutOff() {
			checks, due = 0, firstCutOffRound
			b.inLongCut.Store(false)
		} else if checks == due {
			due *= 2
			b.inLongCut.Store(true)
			close(*b.cutOffRound.Swap(new(make(chan struct{}))))
			round()
		}
		b.o.Clock.AfterFunc(clock.Period(b.o.Clock, cutOffCheckInterval), check)
	}
	b.o.Clock.AfterFunc(cutOffCheckInterval, check)
}
