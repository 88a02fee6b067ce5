package leadership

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
	idleTicks int // ticks for which the leader has had nothing to do
	// settling is how many ticks a quiesced leader still needs. After two it has handled all messages that came before it
	// quiesced: the second one is scheduled after the first one.
	settling int
	// askedAt is when the leader has asked the members to quiesce. It counts only while it is Quiescing.
	askedAt time.Time
	// unheardTicks counts the ticks since a follower heard its leader.
	unheardTicks int
	writtenAt    time.Time // when records were last appended here
}

// tickIdle asks the members of a group to quiesce when its leader is idle. That costs no more than the heartbeats of one tick. It
// reports whether they have been asked, and still have time to answer. A heartbeat would wake them.
func (c *Core) tickIdle(now time.Time) bool {
	if !c.replica.Elected() {
		return false
	}
	if c.state == Quiescing && now.Sub(c.askedAt) < msg.SilentTicks*c.TickInterval {
		return true
	}
	c.state = Ticking
	if !c.canQuiesce(now) {
		c.idleTicks = 0
		return false
	}
	c.idleTicks++
	if c.idleTicks < msg.AwayTicks && slices.ContainsFunc(c.followers, func(p *Follower) bool { return c.away(p) }) {
		return false
	}
	c.idleTicks = 0
	c.askToQuiesce(now)
	return true
}

// tickUnheard wakes a leader that this follower does not hear.
func (c *Core) tickUnheard() {
	if c.replica.Elected() {
		return
	}
	c.unheardTicks++
	if c.unheardTicks >= msg.SilentTicks && c.replica.Leader() != raft.None {
		c.replica.Send(c.newHeartbeat(raftpb.MsgHeartbeatResp, c.replica.Leader(), heartbeatAwake, 0))
	}
}

// canQuiesce reports whether a leader has nothing to do, and all members with reachable nodes have everything.
func (c *Core) canQuiesce(now time.Time) bool {
	if c.Echo == nil || c.fortifies() || !c.steady() || c.replica.Busy() || c.replica.Applied() != c.replica.Last() {
		return false
	}
	for _, p := range c.followers {
		if c.away(p) {
			continue
		}
		if p.down || p.match != c.replica.Last() || now.Sub(p.heard) > msg.SilentTicks*c.TickInterval || c.Echo(p.node).IsZero() {
			return false
		}
	}
	return c.IsMajority(func(p *Follower) bool { return !p.down })
}

// away reports whether there is no link to a member's node, and the member does not answer over a third node either.
func (c *Core) away(p *Follower) bool { return p.down && c.Echo(p.node).IsZero() }

// askToQuiesce asks the members to quiesce, except those whose nodes are away.
func (c *Core) askToQuiesce(now time.Time) {
	c.replica.UpdateShared(now)
	c.state, c.askedAt = Quiescing, now
	for _, p := range c.followers {
		p.quiesced, p.breaks = false, c.breaks(p.node)
		if !p.down {
			c.replica.Send(c.newHeartbeat(raftpb.MsgHeartbeat, p.id, heartbeatQuiesce, now.Sub(c.lease.base)))
		}
	}
}

// AskedToQuiesce reports whether the Tick at that time has asked the members to quiesce.
func (c *Core) AskedToQuiesce(at time.Time) bool { return c.state == Quiescing && c.askedAt.Equal(at) }

// memberQuiesced notes the answer of a member that has quiesced as it was asked to at a given time. The leader quiesces
// when it has the last answer.
func (c *Core) memberQuiesced(id uint64, asked, now time.Time) {
	p := c.follower(id)
	if p == nil || c.state != Quiescing || !asked.Equal(c.askedAt) {
		return
	}
	p.quiesced = true
	for _, p := range c.followers {
		if !p.down && !p.quiesced {
			return
		}
	}
	// A member that has waited for longer may follow another leader by now.
	until := asked.Add(msg.LeaseTicks * c.TickInterval)
	c.state = Ticking
	if now.Before(until) && c.canQuiesce(now) {
		c.quiesce(until)
	}
}

// quiesce quiesces this leader, whose members' answers give it a lease until a given time. A member whose node is away is
// no longer in sync: there will be no ticks to measure how long it has been away.
func (c *Core) quiesce(until time.Time) {
	for _, p := range c.followers {
		if p.down {
			p.caughtUp = time.Time{}
		}
	}
	c.state, c.settling = Settling, 2
	c.lease.quiesce(c.leaseByPings(), until)
}

// tickSettling has the pings renew a leader's lease once they may.
func (c *Core) tickSettling() {
	c.settling--
	if c.settling == 0 {
		c.state = Quiesced
		c.lease.settle()
	}
}

// quiescesWithout has a quiesced leader do without a member whose node is lost, and reports whether it can: the others that
// have quiesced must be a majority with it. They don't notice.
func (c *Core) quiescesWithout(lost *Follower) bool {
	if !c.IsMajority(func(p *Follower) bool { return p != lost && !p.down && p.quiesced }) {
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
	for _, p := range c.followers {
		if p.quiesced {
			quiesced = append(quiesced, member{p.id, p.breaks, p.node})
		}
	}
	members, base, self, links, lasts := c.replica.Voters(), c.lease.base, c.Self, *c.Links, msg.LeaseTicks*c.TickInterval
	return func() time.Time {
		heard, ok := members.QuorumTime(func(id uint64) time.Time {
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

// quiesceWithLeader quiesces a follower if it has everything that its leader has, and wakes it if not. Without a link to
// the leader's node it stays awake: the message may have arrived after PeerDown, which is not called again.
func (c *Core) quiesceWithLeader(m *raftpb.Message, now time.Time) {
	linked := c.Echo != nil && !c.Echo(c.replica.NodeOf(m.GetFrom())).IsZero()
	if linked && !c.replica.Elected() && m.GetTerm() == c.replica.Term() && m.GetFrom() == c.replica.Leader() &&
		m.GetCommit() == c.replica.Last() && !c.replica.Busy() {
		c.quiesceFollower()
		return
	}
	c.Wake(now)
}

// quiesceFollower stops the ticks of a replica that does not lead.
func (c *Core) quiesceFollower() {
	if !c.Quiesced() {
		c.state = Quiesced
	}
}

// Wake makes a quiesced replica active again.
func (c *Core) Wake(now time.Time) {
	c.idleTicks = 0
	if c.state == Quiescing {
		c.state = Ticking
	}
	if !c.Quiesced() {
		return
	}
	c.state, c.unheardTicks = Ticking, msg.SilentTicks
	if !c.replica.Elected() {
		return
	}
	answered := c.lease.Until().Add(-msg.LeaseTicks * c.TickInterval) // by a majority, before a message that woke this leader
	c.lease.byPings.Store(nil)
	for _, p := range c.followers {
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

// WakeUnknownLeader has a replica that was opened again wake the leader of a group that may have quiesced. The pings that this node
// answers renew that leader's lease, and this replica may soon vote for another one.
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
