package replica

import (
	"math"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// Each replica compacts its own log. Compacted entries can't be sent to another member any more, which then needs the
// log's files. So nobody compacts entries that a member lacks, unless that member has been away for longer than
// TopicConfig.AbsentReplicaWait. The leader knows which entries all others have, and announces that with its heartbeats, in the
// Index that raft leaves unused there. Releases without compaction ignore it.
//
// A new leader does not know since when a member is away. It goes by the age of its files instead, which outlasts elections and
// restarts: a member that lacks a file which was sealed longer ago than the wait has had that long to fetch it.

// CompactBefore returns what may be compacted now: the entries up to index, as far as all their offsets are below offset.
// They are applied, included in a saved state, and not needed by another member, and no transaction is open in them. If
// a saved state would allow more, the state is saved.
func (c *Core) CompactBefore(now time.Time) (index uint64, offset int64) {
	if c.damage != nil || c.NeedsObjects() { // a value in an object would outlive its tombstone
		return 0, 0
	}
	c.announceShared(now)
	index = min(c.applied, c.shared)
	if stored := c.maintenance.storedIndex; stored < index {
		if stored+1 < c.Log.Tail().FirstIndex {
			c.maintenance.saveNow = true
		}
		index = stored
	}
	return index, c.lastStable()
}

// announceShared has a leader look up which entries may be compacted. Without ticks, it tells its members in notices.
func (c *Core) announceShared(now time.Time) {
	c.announceSharedAfter(c.TopicConfig.AbsentReplicaWait, now)
}

// SkipAbsentMembers ends the wait for members that are away now. It is for a full disk, where no record can be written until then.
func (c *Core) SkipAbsentMembers(now time.Time) {
	if c.damage == nil {
		c.announceSharedAfter(electionTicks*c.TickInterval, now)
	}
}

func (c *Core) announceSharedAfter(wait time.Duration, now time.Time) {
	if c.role != msg.Leader && !c.onlyMember {
		return
	}
	c.updateSharedAfter(wait, now)
	c.leadership.NoteShared()
}

// updateShared looks up, at a leader, which entries all members have that count.
func (c *Core) updateShared(now time.Time) { c.updateSharedAfter(c.TopicConfig.AbsentReplicaWait, now) }

func (c *Core) updateSharedAfter(wait time.Duration, now time.Time) {
	if c.TopicConfig.Compact && c.needsFullFollower(now) { // no record can be written until that one has compacted
		wait = min(wait, electionTicks*c.TickInterval)
	}
	index := c.commit
	for i := range c.peers {
		p := &c.peers[i]
		switch silent := c.leadership.Silence(p.Follower, now); {
		case silent > wait: // it no longer counts
		case p.Heard().IsZero() && silent > electionTicks*c.TickInterval && c.TopicConfig.Compact:
			index = min(index, c.sealedBefore(now.Add(-wait)))
		default:
			index = min(index, p.Match())
		}
	}
	c.shared = max(c.shared, index)
}

// sealedBefore returns the last entry of the files that were sealed before a time.
func (c *Core) sealedBefore(t time.Time) (index uint64) {
	for i, s := range c.Log.Segments() {
		if i == 0 {
			continue
		}
		if !s.Created.Before(t) {
			break
		}
		index = s.FirstIndex - 1
	}
	return index
}

// LastBatches calls do with each idempotent producer, its epoch, and the last offset of its last batch. Without sequence
// numbers, as in the topics of coordinators, that may be a marker, and it is -1 if nothing was written since the replica
// was opened.
func (c *Core) LastBatches(do func(producer int64, epoch int16, last int64)) {
	for id, p := range c.producers.settled {
		last := p.lastOffset
		if last == 0 {
			last = -1
		}
		if p.n > 0 {
			b := &p.window[p.n-1]
			last = b.base + int64(uint32(b.last-b.first)&math.MaxInt32)
		}
		do(id, p.epoch, last)
	}
}
