package replica

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
)

// fortification lets a healthy group do without ticks and heartbeats. The package documentation has the protocol.
type fortification struct {
	// number is that of this leader's round. It lags behind its lease's after Promises.ReleaseFollowers.
	number uint64
	// tickless: this leader needs no ticks (tickless.go). Otherwise it needs at least ticksOwed more.
	tickless  bool
	ticksOwed int
	// probeAt is when a tickless leader has to look for a member that does not respond, or zero.
	probeAt time.Time
	// noticesDue: members may lack news of commits.
	noticesDue bool

	// awaitsHeartbeat: this follower's promise was given by an earlier core.
	awaitsHeartbeat bool
	// transferTerm is the term of the latest heartbeat if that has announced a transfer, and else 0.
	transferTerm uint64
}

// steady reports whether this replica leads, and neither its leadership nor its members are changing.
func (c *Core) steady() bool {
	return c.Leads() && c.transfer.to == 0 && !c.members.joint() && (c.move.wanted == nil || c.move.done) &&
		c.applied >= c.move.proposedIndex && c.members.votes(c.Self) && !c.hasJoining()
}

// askForPromise makes a heartbeat ask for a promise, if its member is caught up, directly linked, and has given none.
func (c *Core) askForPromise(m *raftpb.Message, now time.Time) {
	p := c.peers.find(m.GetTo())
	if p == nil || p.fortified() || m.GetTerm() != c.term || !c.fortifies() || !c.steady() || !c.caughtUpRecently(p.id, now) {
		return
	}
	s := c.session(p.node)
	if s == nil || s.Echo().IsZero() {
		return
	}
	c.Promises.lease.Store(c.lease)
	c.lease.noteAsked(Notice{Partition: c.ID, Node: p.node, Session: s, From: c.Self, To: p.id, Term: c.term, Release: true})
	m.Context = heartbeatFortify.numbered(now.Sub(c.lease.base), c.number, s.ID())
}

// acceptPromise has the pings of a member's node count for the lease, unless its consent is outdated.
func (c *Core) acceptPromise(p *peer, m *raftpb.Message, now time.Time) {
	r, sessionID := decodeRound(m)
	s := c.session(p.node)
	if r.number != c.number || s == nil || s.ID() != sessionID || s == p.session {
		return
	}
	p.session, p.notifiedCommit, p.notifiedShared = s, 0, 0
	p.noteProgress(c.last, now)
	b := &backers{needed: len(c.members.conf.Voters) / 2, lasts: leaseTicks * c.TickInterval}
	for i := range c.peers {
		if p := &c.peers[i]; p.fortified() && c.members.votes(p.id) {
			b.sessions = append(b.sessions, p.session)
		}
	}
	if b.needed == 0 { // the others are learners, and can elect nobody
		b.sessions, b.needed = []Session{s}, 1
	}
	if len(b.sessions) >= b.needed {
		c.lease.setBackers(b, c.number)
	}
}

// beginRound stops counting on the members' promises. The next heartbeats end them.
func (c *Core) beginRound(now time.Time) {
	if c.role != msg.Leader || !c.fortifies() {
		return
	}
	for i := range c.peers {
		if p := &c.peers[i]; p.fortified() {
			// The lease continues without a gap: a ping from before any release is as good as a heartbeat.
			if echo := p.session.Echo(); c.lease.currentNumber() == c.number {
				c.recordAck(p, earlier(echo, now), now)
			}
		}
	}
	c.dropPromises(c.lease.nextRound(), now)
}

// checkSupport has a leader ask for promises if they were released while it was stuck, or if it has quiesced without any.
func (c *Core) checkSupport(now time.Time) {
	if !c.Fortifying() {
		return
	}
	if number := c.lease.currentNumber(); number != c.number || c.quiesced {
		c.dropPromises(number, now)
	}
}

func (c *Core) dropPromises(number uint64, now time.Time) {
	c.number = number
	for i := range c.peers {
		c.peers[i].unfortify(c.commit, now)
	}
	c.resumeTicks(now)
}

// Fortifying reports whether this replica leads, and members may depend on it for a release.
func (c *Core) Fortifying() bool { return c.role == msg.Leader && !c.onlyMember && c.fortifies() }

// EndLease ends the lease and releases the members. The core must get no further events except for closing it.
func (c *Core) EndLease() {
	if c.lease != nil {
		c.lease.end()
	}
}

func (p *peer) fortified() bool { return p.session != nil }

// complete reports whether a member is fortified and has all entries. It is caught up then, though it sends nothing.
func (p *peer) complete() bool { return p.fortified() && p.waitsSince.IsZero() }

// noteComplete records that a complete member was caught up until now.
func (p *peer) noteComplete(commit uint64, now time.Time) {
	if p.complete() {
		p.heard, p.caughtUp, p.mark, p.markAt = now, now, commit, now
	}
}

func (p *peer) unfortify(commit uint64, now time.Time) {
	p.noteComplete(commit, now)
	p.session = nil
}

// noteProgress restarts the wait for a member's acknowledgements, or ends it.
func (p *peer) noteProgress(last uint64, now time.Time) {
	p.waitsSince = time.Time{}
	if p.match < last {
		p.waitsSince = now
	}
}

// expectAcks begins the wait for the acknowledgements of new entries.
func (c *Core) expectAcks(now time.Time) {
	for i := range c.peers {
		if p := &c.peers[i]; p.complete() {
			p.noteComplete(c.commit, now)
			p.waitsSince = now
		} else if !p.fortified() && c.probeAt.IsZero() {
			c.probeAt = now.Add(unlinkedProbeTicks * c.TickInterval)
		}
	}
}

// earlier returns the earlier of two times.
func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}
