package replica

import (
	"encoding/binary"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
)

// leaseTicks is how long a lease lasts. It is two ticks shorter than the election timeout: one because a follower's
// first tick may come right after the message from which it counts, and one for clocks that run at different rates.
const leaseTicks = msg.LeaseTicks

// withholdTicks is how long a replica that may have answered a leader withholds its vote where no election timeout
// ensures that: a lease, and one tick for clocks that run at different rates. Monotonic clocks are adjusted, too:
// chrony may run one up to a twelfth faster or slower for a while.
const withholdTicks = leaseTicks + 1

// The context of a heartbeat, which the member returns with its answer:
//
//	0  1  the heartbeatKind
//	1  8  when the heartbeat was sent: nanoseconds since the leader's term began there, big-endian
//
// With fortification there follow:
//
//	 9  8  the number of the leader's round
//	17  8  the session's id in a request for a promise and in the consent, else 0
const (
	heartbeatContextSize = 9
	numberedContextSize  = 25
)

type heartbeatKind uint8

const (
	heartbeatWithoutLease heartbeatKind = iota // a heartbeat during a leadership transfer, or from a leader of an older version
	heartbeatQuiesce                           // asks a member to quiesce; returned if it does
	heartbeatAwake                             // returned if the member does not; also sent by a member to wake its leader
	heartbeatWithLease                         // the usual heartbeat: the leader has a lease by the answer
	heartbeatFortify                           // a heartbeatWithLease that asks for a promise
	heartbeatPromised                          // returned if the member gives it
	heartbeatCommit                            // made of a Notice
)

// transferContext is the context of a vote request from a member to which its leader transfers leadership. Raft then
// grants it the votes even of members that answer a leader, as if that leader had no lease any more. But the candidate
// may have been paused, and the leader may have given up the transfer since.
const transferContext = "CampaignTransfer"

// respectLease removes this context from a vote request, unless the leader is known to be transferring leadership. Raft
// then respects the leader's lease. The leader itself needs no such protection: it gives up its lease when it grants
// its vote.
func (c *Core) respectLease(m *raftpb.Message) {
	if c.role != msg.Leader && c.leaderHasLease && string(m.GetContext()) == transferContext {
		m.Context = nil
	}
}

// announceTransfer notifies the members that leadership is being transferred, so that one may campaign and the others vote for it.
func (c *Core) announceTransfer(now time.Time) {
	for i := range c.peers {
		if p := &c.peers[i]; !p.down {
			m := c.newHeartbeat(raftpb.MsgHeartbeat, p.id, heartbeatWithoutLease, now.Sub(c.lease.base))
			m.Context = c.heartbeatContext(heartbeatWithoutLease, now)
			m.Commit = new(min(p.match, c.commit))
			m.LogTerm = new(c.termAt(m.GetCommit()))
			c.outbox = append(c.outbox, m)
		}
	}
}

func (k heartbeatKind) context(since time.Duration) []byte {
	return binary.BigEndian.AppendUint64([]byte{byte(k)}, uint64(since))
}

func (k heartbeatKind) numbered(since time.Duration, number, session uint64) []byte {
	ctx := append(make([]byte, 0, numberedContextSize), byte(k))
	for _, v := range [...]uint64{uint64(since), number, session} {
		ctx = binary.BigEndian.AppendUint64(ctx, v)
	}
	return ctx
}

// heartbeatContext returns the context of a leader's heartbeat.
func (c *Core) heartbeatContext(k heartbeatKind, now time.Time) []byte {
	if c.fortifies() {
		return k.numbered(now.Sub(c.lease.base), c.number, 0)
	}
	return k.context(now.Sub(c.lease.base))
}

// decodeRound returns the round and the session's id of a heartbeat or its response. What it lacks is 0.
func decodeRound(m *raftpb.Message) (r round, session uint64) {
	ctx := m.GetContext()
	if len(ctx) != numberedContextSize {
		return round{term: m.GetTerm()}, 0
	}
	return round{m.GetTerm(), binary.BigEndian.Uint64(ctx[9:])}, binary.BigEndian.Uint64(ctx[17:])
}

// decodeHeartbeat decodes the context of a heartbeat or of its answer. Without a context, it is a heartbeatWithoutLease
// that was sent at an unknown time.
func decodeHeartbeat(m *raftpb.Message) (k heartbeatKind, since time.Duration, stamped bool) {
	ctx := m.GetContext()
	if len(ctx) != heartbeatContextSize && len(ctx) != numberedContextSize {
		return heartbeatWithoutLease, 0, false
	}
	return heartbeatKind(ctx[0]), time.Duration(binary.BigEndian.Uint64(ctx[1:])), true
}

// stampHeartbeats adds the time to a round of heartbeats, the term of the entry at their commit index, and the last entry
// that all members have.
func (c *Core) stampHeartbeats(messages []*raftpb.Message, now time.Time) {
	if c.lease == nil {
		return
	}
	var ctx []byte
	for _, m := range messages {
		if m.GetType() != raftpb.MsgHeartbeat {
			continue
		}
		if ctx == nil {
			what := heartbeatWithLease
			if c.transfer.to != 0 {
				what = heartbeatWithoutLease
			}
			ctx = c.heartbeatContext(what, now)
			c.updateShared(now)
		}
		m.Context, m.LogTerm, m.Index = ctx, new(c.termAt(m.GetCommit())), new(c.shared)
		c.askForPromise(m, now)
	}
}

// beginLease begins a leader's term. There is no lease yet, as no member has answered the leader.
func (c *Core) beginLease(now time.Time) {
	c.EndLease()
	c.lease = &lease{base: now, support: support{announce: c.Announce}}
	c.fortification = fortification{}
	if slices.ContainsFunc(c.peers, func(p peer) bool { return p.down }) {
		c.ticksOwed = awayTicks
	}
	c.publishLeadershipMoves()
	c.leaseFrom = now
}

// revokeLease ends the lease until members have answered messages that are sent from now on. It is called before
// leadership is transferred, as the new leader then campaigns at once, and the others vote for it at once.
func (c *Core) revokeLease(now time.Time) {
	c.leaseFrom = now
	for i := range c.peers {
		c.peers[i].acked = time.Time{}
	}
	c.renewLease(now)
}

// recordAck notes that a member has answered a message, and when that message was sent.
func (c *Core) recordAck(p *peer, sent, now time.Time) {
	if sent.Before(c.leaseFrom) || sent.After(now) || !sent.After(p.acked) {
		return
	}
	p.acked = sent
	c.renewLease(now)
}

// renewLease sets the end of the lease to what the answers of a majority allow.
func (c *Core) renewLease(now time.Time) {
	if c.lease == nil || c.role != msg.Leader {
		return
	}
	if c.transfer.to != 0 {
		c.lease.until.Store(0)
		return
	}
	heard, ok := c.members.quorumTime(func(id uint64) time.Time {
		if id == c.Self {
			return now
		}
		if p := c.peers.find(id); p != nil {
			return p.acked
		}
		return time.Time{}
	})
	if !ok {
		c.lease.until.Store(0)
		return
	}
	c.lease.renew(heard.Add(leaseTicks * c.TickInterval))
}

// leaseExpired reports whether the lease has expired, so that another replica may lead by now.
func (c *Core) leaseExpired(now time.Time) bool {
	return !c.onlyMember && c.lease != nil && !now.Before(c.lease.Until())
}

// quorumTime returns the latest time since which a majority of each set of voters has been heard. at returns when a
// voter was heard. ok is false if there was never a majority.
func (m *membership) quorumTime(at func(id uint64) time.Time) (heard time.Time, ok bool) {
	ok = true
	m.quorums(func(voters []uint64) {
		times := make([]time.Time, 0, 8)
		for _, id := range voters {
			times = append(times, at(id))
		}
		slices.SortFunc(times, func(a, b time.Time) int { return b.Compare(a) })
		t := times[len(times)/2]
		if t.IsZero() {
			ok = false
		} else if heard.IsZero() || t.Before(heard) {
			heard = t
		}
	})
	return heard, ok
}
