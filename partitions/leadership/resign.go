package leadership

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/troupe/troupe/actors/msg"
)

// A leader on a broken network can't transfer its leadership, as that needs the entries and responses that don't get through. Yet its
// followers hear enough of it to keep their promises. So it resigns: it steps down as raft does without a quorum, which ends its lease
// before it releases them. No promise ends in a new way, and a wrong judgement costs an election and nothing else.
//
// It resigns only if the other voters are a majority that is known to do better. If all suffer alike, it stays.

// stall measures for how many ticks a leader's followers could have led, and acknowledged none of its entries.
type stall struct {
	ticks   int
	matches uint64 // the sum of the voters' match
}

// GiveWay has a leader resign if its node's paths keep it from a majority, and the other voters have sound ones.
func (c *Core) GiveWay() (resigned bool) {
	if !c.replica.Elected() || !c.isCutOff(c.Self) {
		return false
	}
	takesPart := func(p *Follower) bool { return !p.heard.IsZero() && !p.full }
	if !slices.ContainsFunc(c.followers, func(p *Follower) bool { return c.couldLead(p, takesPart) }) {
		return false
	}
	c.resign()
	return true
}

// isCutOff reports whether a member would need a faulty path for a majority.
func (c *Core) isCutOff(id uint64) bool {
	from, faulty := c.replica.NodeOf(id), false
	reachesMajority := c.replica.Voters().IsMajority(func(voter uint64) bool {
		state := c.Health.Path(from, c.replica.NodeOf(voter))
		faulty = faulty || state == msg.PathFaulty
		return state != msg.PathFaulty && state != msg.PathDown
	})
	return faulty && !reachesMajority
}

// couldLead reports whether a follower has sound paths to a majority of voters that count, without this leader.
func (c *Core) couldLead(next *Follower, counts func(*Follower) bool) bool {
	return c.replica.Voters().Has(next.id) && counts(next) && c.replica.Voters().IsMajority(func(id uint64) bool {
		p := c.follower(id)
		return p != nil && counts(p) && (id == next.id || c.Health.Path(next.node, p.node) == msg.PathSound)
	})
}

// tickStall has a leader resign that commits nothing for no known reason, as when only its entries are lost or queued for seconds.
func (c *Core) tickStall(now time.Time) (resigned bool) {
	before := c.stall
	c.stall = stall{}
	if !c.replica.Elected() || c.replica.OnlyMember() || c.replica.Commit() == c.replica.Last() {
		return false
	}
	for _, p := range c.followers {
		if c.replica.Voters().Has(p.id) {
			c.stall.matches += p.match
		}
	}
	ready := func(p *Follower) bool { return c.isReady(p, now) }
	if c.stall.matches != before.matches {
		return false
	}
	c.stall.ticks = before.ticks
	if !slices.ContainsFunc(c.followers, func(p *Follower) bool { return c.couldLead(p, ready) }) {
		return false
	}
	c.stall.ticks++
	if c.stall.ticks >= msg.StalledTicks {
		c.Health.NoteStall(msg.ResignTicks * c.TickInterval)
	}
	doesBetter := func(p *Follower) bool { return !c.Health.Stalled(p.node) && c.couldLead(p, ready) }
	if c.stall.ticks >= msg.ResignTicks && !c.replica.FollowsBurst(now) && slices.ContainsFunc(c.followers, doesBetter) {
		c.Logger.Warn().Msg("the followers are linked but acknowledge no records, so this leader resigns: check this node's bandwidth")
		c.Health.NoteResignation()
		c.resign()
		return true
	}
	return false
}

// isReady reports whether nothing is known that keeps a follower from acknowledging. Busy actors, slow disks and file transfers would hold
// up the next leader as well. A silent follower on a calm node is not busy: it does not hear this leader.
func (c *Core) isReady(p *Follower, now time.Time) bool {
	keepsUp := now.Sub(p.acked) < msg.LeaseTicks*c.TickInterval || p.fortified() && !c.Health.Overloaded(p.node)
	return keepsUp && !p.full && c.Health.Fit(p.node) && !c.awaitsSnapshot(p.id)
}

func (c *Core) awaitsSnapshot(member uint64) (awaits bool) {
	c.replica.Raft().WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		awaits = awaits || id == member && pr.State == tracker.StateSnapshot
	})
	return awaits
}

// resign makes the next Ready step down. Raft has no call for that, but a check of the quorum forgets who was active, so a second fails.
func (c *Core) resign() {
	for range 2 {
		check := &raftpb.Message{Type: raftpb.MsgCheckQuorum.Enum(), From: new(raft.LocalAppendThread)}
		if err := c.replica.Raft().Step(check); err != nil {
			c.Logger.Error().Err(err).Msg("the leader can't resign")
		}
	}
	if c.fortifies() {
		// The released followers take turns to campaign, which wakes this replica. With ticks, thousands would compete with them.
		c.AwaitTurn()
	}
}

// TickRaft advances raft's clock, except at a leader whose majority is only late. Raft would step down after an election timeout without
// responses. That leader just sends its heartbeats: no other one can be elected while promises hold, and tickStall decides whether
// one would do better.
func (c *Core) TickRaft(now time.Time) {
	if !c.hasLateMajority(now) {
		c.replica.Raft().Tick()
		return
	}
	if err := c.replica.Raft().Step(&raftpb.Message{Type: raftpb.MsgBeat.Enum(), From: new(raft.LocalAppendThread)}); err != nil {
		c.Logger.Error().Err(err).Msg("the leader can't send heartbeats")
	}
}

// hasLateMajority reports whether a majority has promised, and is still in the ISR.
func (c *Core) hasLateMajority(now time.Time) bool {
	return c.Fortifying() && c.steady() && c.IsMajority(func(p *Follower) bool { return p.fortified() && c.InSync(p.id, now) })
}
