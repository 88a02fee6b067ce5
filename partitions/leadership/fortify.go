package leadership

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// fortification lets a healthy group do without ticks and heartbeats. The package documentation has the protocol.
type fortification struct {
	// number is that of this leader's round. It lags behind its lease's after Promises.ReleaseFollowers.
	number uint64
	// ticksOwed is how many more ticks this leader needs at least.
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
	return c.replica.Elected() && !c.Moves() && c.replica.HasStableMembers()
}

// askForPromise makes a heartbeat ask for a promise, if its member is caught up, directly linked, and has given none.
func (c *Core) askForPromise(m *raftpb.Message, now time.Time) {
	p := c.follower(m.GetTo())
	if p == nil || p.fortified() || m.GetTerm() != c.replica.Term() || !c.fortifies() || !c.steady() || !c.CaughtUpRecently(p.id, now) {
		return
	}
	s := c.session(p.node)
	if s == nil || s.Echo().IsZero() {
		return
	}
	c.Promises.lease.Store(c.lease)
	c.lease.noteAsked(Notice{Partition: c.ID, Node: p.node, Session: s, From: c.Self, To: p.id, Term: c.replica.Term(), Release: true})
	m.Context = heartbeatFortify.numbered(now.Sub(c.lease.base), c.number, s.ID())
}

// acceptPromise has the pings of a member's node count for the lease, unless its consent is outdated.
func (c *Core) acceptPromise(p *Follower, m *raftpb.Message, now time.Time) {
	r, sessionID := decodeRound(m)
	s := c.session(p.node)
	if r.number != c.number || s == nil || s.ID() != sessionID || s == p.session {
		return
	}
	p.session, p.notifiedCommit, p.notifiedShared = s, 0, 0
	p.noteProgress(c.replica.Last(), now)
	b := &backers{needed: len(c.replica.Voters().Incoming) / 2, lasts: msg.LeaseTicks * c.TickInterval}
	for _, p := range c.followers {
		if p.fortified() && c.replica.Voters().Has(p.id) {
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

// BeginRound stops counting on the members' promises. The next heartbeats end them.
func (c *Core) BeginRound(now time.Time) {
	if !c.replica.Elected() || !c.fortifies() {
		return
	}
	for _, p := range c.followers {
		if p.fortified() {
			// The lease continues without a gap: a ping from before any release is as good as a heartbeat.
			if echo := p.session.Echo(); c.lease.currentNumber() == c.number {
				c.recordAck(p, clock.Earlier(echo, now), now)
			}
		}
	}
	c.dropPromises(c.lease.nextRound(), now)
}

// checkSupport has a leader ask for promises if they were released while it was stuck.
func (c *Core) checkSupport(now time.Time) {
	if !c.Fortifying() {
		return
	}
	if number := c.lease.currentNumber(); number != c.number {
		c.dropPromises(number, now)
	}
}

func (c *Core) dropPromises(number uint64, now time.Time) {
	c.number = number
	for i := range c.followers {
		c.followers[i].unfortify(c.replica.Commit(), now)
	}
	c.ResumeTicks()
}

// Fortifying reports whether this replica leads, and members may depend on it for a release.
func (c *Core) Fortifying() bool {
	return c.replica.Elected() && !c.replica.OnlyMember() && c.fortifies()
}

func (p *Follower) fortified() bool { return p.session != nil }

// complete reports whether a member is fortified and has all entries. It is caught up then, though it sends nothing.
func (p *Follower) complete() bool { return p.fortified() && p.waitsSince.IsZero() }

// noteComplete records that a complete member was caught up until now.
func (p *Follower) noteComplete(commit uint64, now time.Time) {
	if p.complete() {
		p.heard, p.caughtUp, p.mark, p.markAt = now, now, commit, now
	}
}

func (p *Follower) unfortify(commit uint64, now time.Time) {
	p.noteComplete(commit, now)
	p.session = nil
}

// noteProgress restarts the wait for a member's acknowledgements, or ends it.
func (p *Follower) noteProgress(last uint64, now time.Time) {
	p.waitsSince = time.Time{}
	if p.match < last {
		p.waitsSince = now
	}
}

// NoteAppend wakes a replica that has new entries. A leader begins the wait for their acknowledgements.
func (c *Core) NoteAppend(hasRecords bool, now time.Time) {
	c.Wake()
	c.unheardTicks = 0 // entries come from the leader
	if hasRecords {
		c.writtenAt = now
	}
	for _, p := range c.followers {
		if p.complete() {
			p.noteComplete(c.replica.Commit(), now)
			p.waitsSince = now
		} else if !p.fortified() && c.probeAt.IsZero() {
			c.probeAt = now.Add(msg.UnlinkedProbeTicks * c.TickInterval)
		}
	}
}
