package replica

import (
	"math"
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
)

// Quiescing is for clusters with nodes that don't know fortification (fortify.go), and for replicas that await their turn to campaign.
//
// An idle group quiesces: its members have no ticks, send nothing, and cost nothing. The leader asks for this with a last
// heartbeat, once all members with reachable nodes have everything that it has, and quiesces when all of them have
// answered that they do. Then the pings between nodes take the place of heartbeats:
//
//	the link to the leader's node breaks   the members forget the leader, and campaign (Core.PeerDown, PeerGone)
//	the link to a member's node breaks     the leader does without that member, and wakes if it needs it for a majority
//	there is a link to that node again     the leader wakes, and the member catches up
//	anything else happens to a member      it wakes, and if it does not hear its leader soon, it wakes the leader
//
// So before a member can vote for another one, either it has woken its leader, or the link over which it has answered is
// broken. Pings over a later link say nothing about the member: it may follow another leader by then, and this one may be
// too busy to know that the link was broken. A group does not quiesce while a member's node has no link to the leader's
// and is reached over a third node, as there are no pings between the two.
type quiescing struct {
	quiesced  bool
	idleTicks int // ticks for which the leader has had nothing to do
	// settling is how many ticks a quiesced leader still needs. After two it has handled all messages that came before it
	// quiesced: the second one is scheduled after the first one.
	settling int
	// askedAt is when the leader has asked the members to quiesce. It is zero unless it waits for their answers.
	askedAt time.Time
	// unheardTicks counts the ticks since a follower heard its leader.
	unheardTicks int
	writtenAt    time.Time // when records were last appended here
}

const (
	awayTicks   = 3 // idle ticks in which a member without a link can answer over a third node, before its group quiesces without it
	answerTicks = 5 // ticks within which the members answer; until then their leader sends them no heartbeats
	silentTicks = 5 // ticks within which reachable members have heard their leader, and the leader has heard them
)

// Ticking reports whether the replica needs Ticks. A leader without other members needs none, unless it has to add
// some.
func (c *Core) Ticking() bool {
	if c.quarantine.active {
		return !c.quarantine.leaderHeard.IsZero()
	}
	if c.registrations.waiting() {
		return true
	}
	if c.onlyMember && c.role == msg.Leader && (c.move.wanted == nil || c.move.done) {
		return false
	}
	if c.promised() {
		return c.awaitsHeartbeat
	}
	return c.damage == nil && !c.tickless && (!c.quiesced || c.settling > 0)
}

// tickIdle asks the members of a group to quiesce when its leader is idle. That costs no more than the heartbeats of one tick. It
// reports whether they have been asked, and still have time to answer. A heartbeat would wake them.
func (c *Core) tickIdle(now time.Time) bool {
	if c.role != msg.Leader {
		return false
	}
	if !c.askedAt.IsZero() && now.Sub(c.askedAt) < answerTicks*c.TickInterval {
		return true
	}
	c.askedAt = time.Time{}
	if !c.canQuiesce(now) {
		c.idleTicks = 0
		return false
	}
	if c.idleTicks++; c.idleTicks < awayTicks && slices.ContainsFunc(c.peers, func(p peer) bool { return c.away(&p) }) {
		return false
	}
	c.idleTicks = 0
	c.askToQuiesce(now)
	return true
}

// tickUnheard wakes a leader that this follower does not hear.
func (c *Core) tickUnheard() {
	if c.role == msg.Leader {
		return
	}
	if c.unheardTicks++; c.unheardTicks >= silentTicks && c.lead != raft.None {
		c.outbox = append(c.outbox, c.newHeartbeat(raftpb.MsgHeartbeatResp, c.lead, heartbeatAwake, 0))
	}
}

// canQuiesce reports whether a leader has nothing to do, and all members with reachable nodes have everything.
func (c *Core) canQuiesce(now time.Time) bool {
	if c.Echo == nil || c.fortifies() || !c.Leads() || c.Busy() || c.transfer.to != 0 || c.members.joint() ||
		c.move.wanted != nil && !c.move.done || c.applied != c.last || c.hasJoining() {
		return false
	}
	for i := range c.peers {
		p := &c.peers[i]
		if c.away(p) {
			continue
		}
		if p.down || p.match != c.last || now.Sub(p.heard) > silentTicks*c.TickInterval || c.Echo(p.node).IsZero() {
			return false
		}
	}
	return c.isMajority(func(p *peer) bool { return !p.down })
}

// away reports whether there is no link to a member's node, and the member does not answer over a third node either.
func (c *Core) away(p *peer) bool { return p.down && c.Echo(p.node).IsZero() }

// isMajority reports whether this leader and the other members that count are a majority of the voters.
func (c *Core) isMajority(counts func(*peer) bool) bool {
	return c.members.isMajority(func(id uint64) bool {
		p := c.peers.find(id)
		return p == nil || counts(p)
	})
}

// askToQuiesce asks the members to quiesce, except those whose nodes are away.
func (c *Core) askToQuiesce(now time.Time) {
	c.updateShared(now)
	c.askedAt = now
	for i := range c.peers {
		p := &c.peers[i]
		p.quiesced, p.breaks = false, c.breaks(p.node)
		if !p.down {
			c.outbox = append(c.outbox, c.newHeartbeat(raftpb.MsgHeartbeat, p.id, heartbeatQuiesce, now.Sub(c.lease.base)))
		}
	}
}

// AskedToQuiesce reports whether the Tick at that time has asked the members to quiesce.
func (c *Core) AskedToQuiesce(at time.Time) bool { return c.askedAt.Equal(at) }

// memberQuiesced notes the answer of a member that has quiesced as it was asked to at a given time. The leader quiesces
// when it has the last answer.
func (c *Core) memberQuiesced(id uint64, asked, now time.Time) {
	p := c.peers.find(id)
	if p == nil || c.askedAt.IsZero() || !asked.Equal(c.askedAt) {
		return
	}
	p.quiesced = true
	for i := range c.peers {
		if p := &c.peers[i]; !p.down && !p.quiesced {
			return
		}
	}
	// A member that has waited for longer may follow another leader by now.
	until := asked.Add(leaseTicks * c.TickInterval)
	if c.askedAt = (time.Time{}); now.Before(until) && c.canQuiesce(now) {
		c.quiesce(until)
	}
}

// quiesce quiesces this leader, whose members' answers give it a lease until a given time. A member whose node is away is
// no longer in sync: there will be no ticks to measure how long it has been away.
func (c *Core) quiesce(until time.Time) {
	for i := range c.peers {
		if p := &c.peers[i]; p.down {
			p.caughtUp = time.Time{}
		}
	}
	c.quiesced, c.settling = true, 2
	c.lease.quiesce(c.leaseByPings(), until)
}

// tickQuiesced has the pings renew a leader's lease once they may.
func (c *Core) tickQuiesced() {
	if c.settling == 0 {
		return
	}
	if c.settling--; c.settling == 0 {
		c.lease.settle()
	}
}

// quiescesWithout has a quiesced leader do without a member whose node is lost, and reports whether it can: the others that
// have quiesced must be a majority with it. They don't notice.
func (c *Core) quiescesWithout(lost *peer) bool {
	if !c.isMajority(func(p *peer) bool { return p != lost && !p.down && p.quiesced }) {
		return false
	}
	lost.quiesced, lost.caughtUp = false, time.Time{}
	return true
}

// leaseByPings returns a function that returns until when the pings that the members' nodes have answered allow this leader
// to serve. Any goroutine may call it.
func (c *Core) leaseByPings() func() time.Time {
	type member struct {
		id, breaks uint64
		node       msg.NodeID
	}
	var quiesced []member
	for i := range c.peers {
		if p := &c.peers[i]; p.quiesced {
			quiesced = append(quiesced, member{p.id, p.breaks, p.node})
		}
	}
	members, base, self, links, lasts := c.members, c.lease.base, c.Self, c.Links, leaseTicks*c.TickInterval
	return func() time.Time {
		heard, ok := members.quorumTime(func(id uint64) time.Time {
			if id == self {
				return base.Add(math.MaxInt64 / 2)
			}
			if i := slices.IndexFunc(quiesced, func(m member) bool { return m.id == id }); i >= 0 {
				return links.answered(quiesced[i].node, quiesced[i].breaks)
			}
			return time.Time{}
		})
		if !ok {
			return base
		}
		return heard.Add(lasts)
	}
}

// newHeartbeat makes a heartbeat, or the answer to one, that raft does not know of.
func (c *Core) newHeartbeat(what raftpb.MessageType, to uint64, k heartbeatKind, since time.Duration) *raftpb.Message {
	return &raftpb.Message{
		Type: what.Enum(), To: new(to), From: new(c.Self), Term: new(c.term), Commit: new(c.commit), LogTerm: new(c.termAt(c.commit)),
		Index: new(c.shared), Context: k.context(since),
	}
}

// quiesceWithLeader quiesces a follower if it has everything that its leader has, and wakes it if not. Without a link to
// the leader's node it stays awake: the message may have arrived after PeerDown, which is not called again.
func (c *Core) quiesceWithLeader(m *raftpb.Message, now time.Time) {
	linked := c.Echo != nil && !c.Echo(c.NodeOf(m.GetFrom())).IsZero()
	if linked && c.role == msg.Follower && m.GetTerm() == c.term && m.GetFrom() == c.lead && m.GetCommit() == c.last && !c.Busy() {
		c.quiesced = true
		return
	}
	c.wake(now)
}

// wake makes a quiesced replica active again.
func (c *Core) wake(now time.Time) {
	c.idleTicks, c.askedAt = 0, time.Time{}
	if !c.quiesced {
		return
	}
	c.quiesced, c.settling, c.unheardTicks = false, 0, silentTicks
	if c.role != msg.Leader {
		return
	}
	answered := c.lease.Until().Add(-leaseTicks * c.TickInterval) // by a majority, before a message that woke this leader
	c.lease.quiescedUntil.Store(nil)
	for i := range c.peers {
		p := &c.peers[i]
		echo := c.answered(p.node, p.breaks)
		if p.down || echo.IsZero() {
			continue
		}
		// The member had everything when the group quiesced, and nothing was added since.
		p.heard = echo
		if !p.caughtUp.IsZero() {
			p.caughtUp = now
		}
		if p.heard.After(answered) {
			c.recordAck(p, answered, now)
		} else {
			c.recordAck(p, p.heard, now)
		}
	}
	c.renewLease(now)
}
