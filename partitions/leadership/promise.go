package leadership

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// Promised reports whether this replica has promised to neither campaign nor vote.
func (c *Core) Promised() bool { return c.Promises.given.session != nil }

// InheritPromise has a new core keep the promise of the one before it.
func (c *Core) InheritPromise(now time.Time) {
	given := &c.Promises.given
	if !c.Promised() {
		return
	}
	if given.self != c.Self || given.term < c.replica.Term() || c.replica.OnlyMember() {
		*given = promise{}
	} else if at, _ := c.Promises.ended(given); !at.IsZero() {
		*given, c.priorLeaseEnd = promise{}, clock.Later(at, now).Add(msg.WithholdTicks*c.TickInterval)
	}
	c.awaitsHeartbeat = true
}

// tickPromised asks for a heartbeat if this core has had none. It has to learn the leader and the commit index.
func (c *Core) tickPromised() {
	if c.awaitsHeartbeat {
		m := c.newHeartbeat(raftpb.MsgHeartbeatResp, c.Promises.given.leader, heartbeatAwake, 0)
		m.Term = new(c.Promises.given.term)
		c.replica.RememberSender(m.GetTo(), c.Promises.given.node)
		c.replica.Send(m)
	}
}

// CheckPromises handles what has happened outside of the core: a release, or a session's end.
func (c *Core) CheckPromises(now time.Time) Loss {
	c.checkSupport(now)
	if !c.Promised() {
		return NoLoss
	}
	node := c.Promises.given.node
	at, leaseOver := c.Promises.ended(&c.Promises.given)
	if at.IsZero() {
		return NoLoss
	}
	c.Promises.given = promise{}
	c.state = AwaitingTurn
	if c.inUse(now) || !slices.Contains(c.replica.Voters().Incoming, c.Self) {
		c.Wake()
	}
	c.forgetLeader(node, clock.Later(at, now))
	if leaseOver {
		return c.PeerGone(node)
	}
	return LeaseRuns
}

// Ignores reports whether a message is outdated, or could make this replica break its promise.
func (c *Core) Ignores(m *raftpb.Message, now time.Time) bool {
	switch m.GetType() {
	case raftpb.MsgApp, raftpb.MsgSnap:
		return false
	case raftpb.MsgHeartbeat:
		if what, _, _ := decodeHeartbeat(m); what == heartbeatCommit {
			return !c.Promised() || m.GetTerm() != c.Promises.given.term
		}
		r, _ := decodeRound(m)
		return r.term == c.Promises.latest.term && r.number < c.Promises.latest.number
	case raftpb.MsgTimeoutNow: // raft would campaign at once, also for a transfer that was given up
		// A new process can't tell whether the announcement was outdated.
		return c.Promised() || c.fortifies() && (c.transferTerm != m.GetTerm() || !c.Reopened && c.MustWithholdVote(now))
	}
	return c.Promised()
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
	if s := c.replica.Raft().BasicStatus(); s.RaftState != raft.StateFollower || s.GetTerm() != r.term || r.before(p.given.round) {
		return
	}
	p.latest, c.awaitsHeartbeat, c.transferTerm = r, false, 0
	if what == heartbeatWithoutLease {
		c.transferTerm = r.term
	}
	if p.given.before(r) {
		p.given = promise{}
	}
	if what != heartbeatFortify || c.isTransferring {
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
	if r, session := decodeRound(m); c.Promised() && c.Promises.given.round == r && c.Promises.given.session.ID() == session {
		m.Context = heartbeatPromised.numbered(since, r.number, session)
	}
}
