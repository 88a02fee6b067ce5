package replica

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
)

func (c *Core) promised() bool { return c.Promises.given.session != nil }

// inheritPromise has a new core keep the promise of the one before it.
func (c *Core) inheritPromise(now time.Time) {
	given := &c.Promises.given
	if !c.promised() {
		return
	}
	if given.self != c.Self || given.term < c.term || c.onlyMember {
		*given = promise{}
	} else if at, _ := c.Promises.ended(given); !at.IsZero() {
		*given, c.priorLeaseEnd = promise{}, later(at, now).Add(withholdTicks*c.TickInterval)
	}
	c.awaitsHeartbeat = true
}

// tickPromised asks for a heartbeat if this core has had none. It has to learn the leader and the commit index.
func (c *Core) tickPromised() {
	if c.awaitsHeartbeat {
		m := c.newHeartbeat(raftpb.MsgHeartbeatResp, c.Promises.given.leader, heartbeatAwake, 0)
		m.Term = new(c.Promises.given.term)
		c.rememberSender(m.GetTo(), c.Promises.given.node)
		c.outbox = append(c.outbox, m)
	}
}

// CheckPromises handles what has happened outside of the core: a release, a session's end, or Fortifies becoming true. It returns the
// delay before this replica should call TryCampaign, or 0 if it should not.
func (c *Core) CheckPromises(now time.Time) time.Duration {
	if c.damage != nil {
		return 0
	}
	c.checkSupport(now)
	if !c.promised() {
		return 0
	}
	node := c.Promises.given.node
	at, leaseOver := c.Promises.ended(&c.Promises.given)
	if at.IsZero() {
		return 0
	}
	c.Promises.given, c.quiesced = promise{}, true // an idle replica has no ticks until its turn
	after := c.forgetLeader(node, later(at, now))
	if leaseOver {
		return c.PeerGone(node)
	}
	return after
}

// ignores reports whether a message is outdated, or could make this replica break its promise.
func (c *Core) ignores(m *raftpb.Message, now time.Time) bool {
	switch m.GetType() {
	case raftpb.MsgApp, raftpb.MsgSnap:
		return false
	case raftpb.MsgHeartbeat:
		if what, _, _ := decodeHeartbeat(m); what == heartbeatCommit {
			return !c.promised() || m.GetTerm() != c.Promises.given.term
		}
		r, _ := decodeRound(m)
		return r.term == c.Promises.latest.term && r.number < c.Promises.latest.number
	case raftpb.MsgTimeoutNow: // raft would campaign at once, also for a transfer that was given up
		// A new process can't tell whether the announcement was outdated.
		return c.promised() || c.fortifies() && (c.transferTerm != m.GetTerm() || !c.Reopened && c.mustWithholdVote(now))
	}
	return c.promised()
}

// updatePromise ends or gives a promise after raft has taken a message. One from a leader has reset raft's election timer, which
// then protects the lease.
func (c *Core) updatePromise(m *raftpb.Message, what heartbeatKind, from msg.NodeID) {
	p := c.Promises
	if m.GetTerm() > p.given.term {
		p.given = promise{}
	}
	if m.GetType() != raftpb.MsgHeartbeat || what == heartbeatCommit {
		return
	}
	r, sessionID := decodeRound(m)
	if s := c.rn.BasicStatus(); s.RaftState != raft.StateFollower || s.GetTerm() != r.term || r.before(p.given.round) {
		return
	}
	p.latest, c.awaitsHeartbeat, c.transferTerm = r, false, 0
	if what == heartbeatWithoutLease {
		c.transferTerm = r.term
	}
	if p.given.before(r) {
		p.given = promise{}
	}
	if what != heartbeatFortify || c.transfer.to != 0 {
		return
	}
	next := promise{r, c.Self, m.GetFrom(), from, c.session(from)}
	if next.session == nil || next.session.ID() != sessionID {
		return
	}
	if at, _ := p.ended(&next); at.IsZero() {
		p.given = next
	}
}

// consent makes the response to a request say that the promise was given, if it was. Raft itself only echoes the request.
func (c *Core) consent(m *raftpb.Message, since time.Duration) {
	if r, session := decodeRound(m); c.promised() && c.Promises.given.round == r && c.Promises.given.session.ID() == session {
		m.Context = heartbeatPromised.numbered(since, r.number, session)
	}
}
