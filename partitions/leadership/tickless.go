package leadership

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/troupe/troupe/actors/msg"
)

// OverdueAfter returns after how long a missing acknowledgement means that a message may be lost.
func OverdueAfter(tick, roundTrip time.Duration) time.Duration {
	return msg.OverdueTicks*tick + roundTrip
}

// Tickless reports whether this replica is a fortified leader that needs no ticks. Its members learn of commits from Notices, and its
// owner has to watch Outstanding.
func (c *Core) Tickless() bool { return c.state == Tickless }

// Outstanding returns since when a tickless leader waits for an acknowledgement, and when it wants to probe a member. Either may be
// zero. Call CheckMembers when OverdueAfter has passed since the first, or the second has come.
func (c *Core) Outstanding() (waitsSince, probeAt time.Time) {
	if c.state != Tickless {
		return time.Time{}, time.Time{}
	}
	return c.longestWait(), c.probeAt
}

func (c *Core) longestWait() (since time.Time) {
	for _, p := range c.followers {
		if p.fortified() && !p.complete() && (since.IsZero() || p.waitsSince.Before(since)) {
			since = p.waitsSince
		}
	}
	return since
}

func (c *Core) hasOverdueMember(now time.Time) bool {
	since := c.longestWait()
	return !since.IsZero() && now.Sub(since) >= OverdueAfter(c.TickInterval, c.FarthestTrip())
}

// CheckMembers resumes the ticks if a member is overdue or to be probed. Its response to a heartbeat makes raft send what it lacks.
func (c *Core) CheckMembers(now time.Time) (resumed bool) {
	if c.state == Tickless && (c.hasOverdueMember(now) || !c.probeAt.IsZero() && !now.Before(c.probeAt)) {
		c.ResumeTicks()
		return true
	}
	return false
}

// ResumeTicks has a leader send at least one more round of heartbeats.
func (c *Core) ResumeTicks() {
	c.Wake()
	c.state, c.ticksOwed = Ticking, max(c.ticksOwed, 1)
}

// stopTicks is called with each tick, and reports whether this replica is a leader that does without it and all further ones.
func (c *Core) stopTicks(now time.Time) bool {
	if !c.Fortifying() {
		return false
	}
	if c.ticksOwed > 0 {
		c.ticksOwed--
		return false
	}
	if !c.canStopTicks(now) {
		return false
	}
	c.state, c.noticesDue, c.probeAt = Tickless, true, time.Time{}
	for _, p := range c.followers {
		if p.fortified() {
			continue
		}
		p.caughtUp = time.Time{} // no ticks will measure how long it has been away
		if c.session(p.node) != nil {
			c.probeAt = now.Add(msg.ProbeTicks * c.TickInterval)
		}
	}
	return true
}

func (c *Core) canStopTicks(now time.Time) bool {
	if !c.steady() || !c.hasSupport() || c.hasOverdueMember(now) {
		return false
	}
	for _, p := range c.followers {
		if p.fortified() && p.full || !p.fortified() && !c.doesWithout(p, now) {
			return false
		}
	}
	replicating := true // raft's probes and snapshots need heartbeats
	c.replica.Raft().WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		if p := c.follower(id); p != nil && p.fortified() && pr.State != tracker.StateReplicate {
			replicating = false
		}
	})
	return replicating
}

// hasSupport reports whether pings alone renew the lease.
func (c *Core) hasSupport() bool {
	return c.IsMajority((*Follower).fortified) && !c.lease.supportedUntil().IsZero()
}

// doesWithout reports whether a member that is not fortified needs no heartbeat with every tick.
func (c *Core) doesWithout(p *Follower, now time.Time) bool {
	if c.session(p.node) == nil {
		return p.down
	}
	silent := p.down || p.heard.IsZero() && now.Sub(c.lease.base) >= msg.SilentTicks*c.TickInterval
	return silent && !c.urgent(now)
}

// urgent reports whether a member that returns must not wait for those of idle partitions.
func (c *Core) urgent(now time.Time) bool {
	return c.ID.Topic == msg.MetadataTopicID || msg.InternalTopic(c.Topic) || now.Sub(c.writtenAt) < msg.ElectionTicks*c.TickInterval
}

// SeekMember has a leader look for its member on a node that can be reached again.
func (c *Core) SeekMember(node msg.NodeID, now time.Time) {
	if c.state == Tickless && c.session(node) != nil && !c.urgent(now) {
		c.probeAt = now
		return
	}
	c.ResumeTicks()
	c.ticksOwed = msg.AwayTicks
}

// needsHeartbeats reports whether a message shows a leader that its sender needs heartbeats.
func (c *Core) needsHeartbeats(m *raftpb.Message, what heartbeatKind) bool {
	if p := c.follower(m.GetFrom()); p == nil || !p.fortified() || p.full {
		return p != nil && c.state == Tickless
	}
	if m.GetType() == raftpb.MsgHeartbeatResp {
		return what == heartbeatAwake
	}
	return m.GetType() != raftpb.MsgAppResp || m.GetReject()
}

// tickUnheard wakes a leader that this follower does not hear, as that may be tickless.
func (c *Core) tickUnheard() {
	if c.replica.Elected() {
		return
	}
	c.unheardTicks++
	if c.unheardTicks >= msg.SilentTicks && c.replica.Leader() != raft.None {
		c.replica.Send(c.newHeartbeat(raftpb.MsgHeartbeatResp, c.replica.Leader(), heartbeatAwake, 0))
	}
}

// WakeUnknownLeader has a replica that was opened again ask all members for heartbeats. No link has broken, so a tickless leader would not
// notice it.
func (c *Core) WakeUnknownLeader(members []msg.Placed) {
	if !c.Reopened || c.priorLeaseEnd.IsZero() {
		return
	}
	for _, p := range members {
		if p.RaftID != c.Self {
			c.replica.Send(c.newHeartbeat(raftpb.MsgHeartbeatResp, p.RaftID, heartbeatAwake, 0))
		}
	}
}

// WrittenAt returns when records were last appended here, or zero.
func (c *Core) WrittenAt() time.Time { return c.writtenAt }
