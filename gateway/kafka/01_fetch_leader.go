package kafka

import (
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// In Kafka a partition's epoch and leader change together. Here a replica enters the new epoch when it votes, and learns of the leader a
// few round trips later. An error in between would name the old leader (KIP-951), as Metadata would, and some clients then wait for
// seconds before they look again. So a fetch waits until its error can name the new leader.

// awaitsLeader reports whether a partition that can't be read should wait for an election instead of failing.
func (f *fetch) awaitsLeader(topic *metadata.Topic, p *fetchPart, state *msg.State) bool {
	if f.canRead(state) {
		return false
	}
	if state.LeadershipMoves() {
		return true
	}
	// A follower does not know whether the election is planned, or will end. So its client gets the error after the max wait.
	hasVoted := state.Leader == msg.NoNode && p.request.epoch >= 0 && p.request.epoch < state.Epoch
	if !hasVoted || f.timedOut || f.maxWait <= 0 {
		return false
	}
	known := f.server.Broker.Leadership(msg.TopicPartition{Topic: topic.ID, Partition: p.partition})
	return known.Leader == msg.NoNode || known.Epoch <= p.request.epoch
}

// wakeForNewLeaders wakes the fetch if an election has ended between its read and the registration of w. The epoch and the offsets
// may be the same then, so the partition does not notice.
func (f *fetch) wakeForNewLeaders(w *fetchWaiter) {
	for i := range f.parts {
		if p := &f.parts[i]; p.leaderless != nil && p.replica.View().State().Leader != p.leaderless.Leader {
			w.Wake()
			return
		}
	}
}
