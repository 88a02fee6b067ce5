package leadership

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// Follower is what a leader knows of another member, until the leader's term ends. Its fields are related:
//
//   - Until heard is set, match is 0, and caughtUp, markAt, acked and session are zero.
//   - caughtUp and markAt are never after heard. acked may be, since BeginRound counts a last ping.
//   - A member that is down has no session. Its next response turns down into returning, which lasts until match has reached mark.
//   - waitsSince, notifiedCommit and notifiedShared count only with a session.
//   - With a session and a zero waitsSince the member is complete: it sends nothing, so heard and caughtUp lag until noteComplete.
type Follower struct {
	id    uint64
	node  msg.NodeID
	match uint64 // never decreases
	// heard is when the member last answered, caughtUp when it last had everything that was committed. A zero caughtUp keeps it out of
	// the ISR.
	heard    time.Time
	caughtUp time.Time
	// mark was the commit index at markAt. Once match has reached it, the member counts as caught up at markAt, as in
	// Kafka: under load, a member never has everything that is committed at that moment.
	mark   uint64
	markAt time.Time
	// acked is when the latest message that the member has answered in this term was sent. The lease is computed from
	// it. A broken link and a transfer reset it.
	acked time.Time
	// down: the member's link has broken, or it was dropped from the ISR, and it has not answered since.
	down, returning bool
	// full: the member's disk has no room for records.
	full bool
	// session is the one in which the member has promised, or nil.
	session Session
	// waitsSince is since when the member has acknowledged nothing of what it lacks, or zero if it lacks nothing.
	waitsSince time.Time
	// notifiedCommit and notifiedShared are those of its last Notice.
	notifiedCommit, notifiedShared uint64
}

// ID returns the raft id.
func (p *Follower) ID() uint64 { return p.id }

// Node returns the node that hosts the member.
func (p *Follower) Node() msg.NodeID { return p.node }

// Match returns the last entry that the member is known to have.
func (p *Follower) Match() uint64 { return p.match }

// Down reports whether the member has not responded since its link broke.
func (p *Follower) Down() bool { return p.down }

// Full reports whether the member's disk has no room for records.
func (p *Follower) Full() bool { return p.full }

// Heard returns when the member last responded.
func (p *Follower) Heard() time.Time { return p.heard }

// CaughtUp returns when the member last had everything that was committed.
func (p *Follower) CaughtUp() time.Time { return p.caughtUp }

// Acked returns when the latest message was sent that the member has responded to.
func (p *Follower) Acked() time.Time { return p.acked }

// Followers returns a leader's other members, in the order of SetMembers.
func (c *Core) Followers() []*Follower { return c.followers }

func (c *Core) follower(id uint64) *Follower {
	for _, p := range c.followers {
		if p.id == id {
			return p
		}
	}
	return nil
}

// SetMembers has a leader keep what it knows of the members that stay, and add the new ones.
func (c *Core) SetMembers(members []msg.Placed) {
	next := make([]*Follower, 0, len(members))
	for _, at := range members {
		if known := c.follower(at.RaftID); known != nil {
			next = append(next, known)
		} else if at.RaftID != c.Self {
			next = append(next, &Follower{id: at.RaftID, node: at.Node})
		}
	}
	c.followers = next
}

// IsMajority reports whether this leader and the other members that count are a majority of the voters.
func (c *Core) IsMajority(counts func(*Follower) bool) bool {
	return c.replica.Voters().IsMajority(func(id uint64) bool {
		p := c.follower(id)
		return p == nil || counts(p)
	})
}

// noteAnswer notes that a member answered at now.
func (p *Follower) noteAnswer(commit uint64, now time.Time) {
	if p.down {
		p.returning, p.mark, p.markAt = true, commit, now
	}
	p.heard, p.down = now, false
}

// recordMatch notes that a member answered at now, and has all entries up to match.
func (p *Follower) recordMatch(match, commit uint64, now time.Time) {
	p.noteAnswer(commit, now)
	p.match = max(p.match, match)
	switch {
	case p.match >= commit:
		p.caughtUp = now
	case p.match >= p.mark:
		p.caughtUp = p.markAt
	default:
		return
	}
	p.mark, p.markAt, p.returning = commit, now, false
}

// recordAnswer updates what the leader knows of a member from the member's answer.
func (c *Core) recordAnswer(m *raftpb.Message, now time.Time) {
	if !c.replica.Elected() || m.GetTerm() != c.replica.Term() {
		return
	}
	p := c.follower(m.GetFrom())
	if p == nil {
		return
	}
	switch m.GetType() {
	case raftpb.MsgAppResp:
		// It answers a message that was sent in this term, at a time that is not known.
		c.recordAck(p, c.lease.base, now)
		if m.GetReject() {
			p.noteAnswer(c.replica.Commit(), now)
			return
		}
		advanced := m.GetIndex() > p.match
		p.recordMatch(m.GetIndex(), c.replica.Commit(), now)
		if advanced {
			p.noteProgress(c.replica.Last(), now)
			c.noticesDue = true
		}
	case raftpb.MsgHeartbeatResp:
		p.full = m.GetRejectHint() != 0
		p.recordMatch(0, c.replica.Commit(), now)
		what, since, stamped := decodeHeartbeat(m)
		if what == heartbeatPromised {
			c.acceptPromise(p, m, now)
		}
		if stamped {
			c.recordAck(p, c.lease.base.Add(since), now)
		}
	}
}

// InSync reports whether a member counts as caught up. The leader does. Others do if they were caught up within
// msg.InSyncLag; if the link to their node is broken, only while they lack nothing. A member that returns has to catch up first,
// however short its absence was: operators and orchestrators stop the next node once it counts.
func (c *Core) InSync(id uint64, now time.Time) bool {
	if !c.replica.Elected() {
		return false
	}
	if id == c.Self {
		return true
	}
	p := c.follower(id)
	if p == nil || p.caughtUp.IsZero() || (p.down || p.returning) && p.match < c.replica.Last() {
		return false
	}
	return p.complete() || now.Sub(p.caughtUp) <= msg.InSyncLag
}

// DropFromISR takes members out of a leader's ISR, even if they lack no entry. It sends them heartbeats, so if the news was outdated,
// they return with their next response.
func (c *Core) DropFromISR(which func(*Follower) bool, now time.Time) {
	if !c.replica.Elected() {
		return
	}
	for _, p := range c.followers {
		if which(p) && !p.caughtUp.IsZero() {
			c.ResumeTicks()
			p.unfortify(c.replica.Commit(), now)
			p.down, p.caughtUp = true, time.Time{}
		}
	}
}

// CaughtUpRecently reports whether a member has had everything committed within the last moments (msg.FreshInterval).
func (c *Core) CaughtUpRecently(id uint64, now time.Time) bool {
	if id == c.Self {
		return true
	}
	p := c.follower(id)
	return p != nil && !p.down && !p.caughtUp.IsZero() && (p.complete() || now.Sub(p.caughtUp) <= msg.FreshInterval)
}

// markPeerDown notes, at the leader, that the link to a node is broken. Earlier answers of the members there no longer
// count for the lease.
func (c *Core) markPeerDown(node msg.NodeID, now time.Time) {
	for _, p := range c.followers {
		if p.node == node {
			p.unfortify(c.replica.Commit(), now)
			if c.state == Tickless && c.hasSupport() {
				p.caughtUp = time.Time{} // no ticks will measure how long it has been away
			} else if c.state == Tickless {
				c.ResumeTicks()
			}
			p.down, p.acked = true, time.Time{}
			c.replica.Raft().ReportUnreachable(p.id)
		}
	}
	c.renewLease(now)
}

// Silence returns for how long a member has been away in this term. It is 0 while pings stand in for its responses.
func (c *Core) Silence(p *Follower, now time.Time) time.Duration {
	if p.complete() {
		return 0
	}
	return now.Sub(clock.Later(p.heard, c.lease.base))
}

// RefreshFollowers advances Heard and CaughtUp of the members that lack nothing, and therefore send nothing.
func (c *Core) RefreshFollowers(now time.Time) {
	for _, p := range c.followers {
		p.noteComplete(c.replica.Commit(), now)
	}
}
