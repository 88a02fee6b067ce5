package controller

import (
	"slices"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/wal/invariants"
)

// assertJoined checks the raft id that a joining node is about to be given, against the metadata after the round.
func (r *round) assertJoined(q *msg.JoinCluster) {
	if r.refused[q] != nil {
		return
	}
	m, _ := r.image().QuorumOf(q.Node)
	invariants.Check(m.RaftID == q.RaftID && m.Directory == q.Directory, "a raft id belongs to one data directory")
}

// assertNewRaftIDs checks that a round gives each new replica of a partition a raft id that was never used.
func (r *round) assertNewRaftIDs() {
	before, changes := r.core.image, r.draft.Changes()
	given := map[uint64]bool{}
	for _, t := range r.image().Topics() {
		if !slices.Contains(changes.Created, t) && !slices.Contains(changes.Moved, t) {
			continue
		}
		old, _ := before.TopicByID(t.ID)
		for n := range t.Partitions {
			var known []metadata.Replica
			if old != nil && n < len(old.Partitions) {
				p := &old.Partitions[n]
				known = slices.Concat(p.Replicas, p.Target, p.Dropped)
			}
			for _, at := range slices.Concat(t.Partitions[n].Replicas, t.Partitions[n].Target) {
				if !slices.Contains(known, at) {
					invariants.Check(at.RaftID >= before.NextRaftID() && !given[at.RaftID], "a raft id is never reused")
					known, given[at.RaftID] = append(known, at), true
				}
			}
		}
	}
}

// logState adds the core's state to a log line. Of the image, which has credentials, it shows only counts.
func (c *core) logState(e *zerolog.Event) {
	e.Bool("leads", c.leads).Int32("leader", c.leader).Int32("epoch", c.epoch).Bool("lease_expired", c.leaseExpired).
		Int64("log_start", c.start).Int64("log_end", c.end).Int64("image_offset", c.image.Offset()).Bool("reading", c.draft != nil).
		Int("level", c.image.Level()).Int("nodes", len(c.image.Nodes())).Int("partitions", c.image.Partitions()).
		Uint64("next_raft_id", c.image.NextRaftID()).Int("waiting", len(c.waiting)).Bool("in_flight", c.inFlight != nil)
}
