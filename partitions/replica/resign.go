package replica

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
const (
	// After stalledTicks without progress a leader tells the other nodes, and after resignTicks it resigns.
	stalledTicks = 2 * electionTicks
	resignTicks  = 5 * electionTicks
	// stallProbation is how long no leadership returns to a node after that. No probe can show that the unknown cause has gone.
	stallProbation = time.Minute
	// abstainTicks is how long a leader that has resigned does not campaign. It has the longest log, and would win.
	abstainTicks = 4 * electionTicks
)

// stall measures for how many ticks a leader's followers have responded to heartbeats, and acknowledged none of its entries.
type stall struct {
	ticks   int
	matches uint64 // the sum of the voters' match
}

// GiveWay has a leader resign if its node's paths keep it from a majority, and the other voters have sound ones.
func (c *Core) GiveWay() {
	if c.damage != nil || c.role != msg.Leader || !c.isCutOff(c.Self) {
		return
	}
	takesPart := func(p *peer) bool { return !p.heard.IsZero() && !p.full }
	if slices.ContainsFunc(c.peers, func(p peer) bool { return c.couldLead(&p, takesPart) }) {
		c.resign()
	}
}

// isCutOff reports whether a member would need a faulty path for a majority.
func (c *Core) isCutOff(id uint64) bool {
	from, faulty := c.members.node(id), false
	reachesMajority := c.members.isMajority(func(voter uint64) bool {
		state := c.Health.Path(from, c.members.node(voter))
		faulty = faulty || state == msg.PathFaulty
		return state != msg.PathFaulty && state != msg.PathDown
	})
	return faulty && !reachesMajority
}

// couldLead reports whether a follower has sound paths to a majority of voters that count, without this leader.
func (c *Core) couldLead(next *peer, counts func(*peer) bool) bool {
	return c.members.votes(next.id) && counts(next) && c.members.isMajority(func(id uint64) bool {
		p := c.peers.find(id)
		return p != nil && counts(p) && (id == next.id || c.Health.Path(next.node, p.node) == msg.PathSound)
	})
}

// isMajority reports whether the members that count are a majority of each set of voters.
func (m *membership) isMajority(counts func(id uint64) bool) bool {
	enough := true
	m.quorums(func(voters []uint64) {
		n := 0
		for _, id := range voters {
			if counts(id) {
				n++
			}
		}
		enough = enough && n > len(voters)/2
	})
	return enough
}

// tickStall has a leader resign that commits nothing for no known reason, as when only its entries are lost or queued for seconds.
func (c *Core) tickStall(now time.Time) {
	before := c.stall
	c.stall = stall{}
	if c.role != msg.Leader || c.onlyMember || c.commit == c.last {
		return
	}
	for i := range c.peers {
		if p := &c.peers[i]; c.members.votes(p.id) {
			c.stall.matches += p.match
		}
	}
	// Busy actors, slow disks and file transfers would hold up the next leader as well.
	ready := func(p *peer) bool {
		keepsUp := now.Sub(p.acked) < leaseTicks*c.TickInterval || p.fortified() && !c.Health.Overloaded(p.node)
		return keepsUp && !p.full && c.Health.Fit(p.node) && !c.awaitsSnapshot(p.id)
	}
	if c.stall.matches != before.matches {
		return
	}
	c.stall.ticks = before.ticks
	if !slices.ContainsFunc(c.peers, func(p peer) bool { return c.couldLead(&p, ready) }) {
		return
	}
	c.stall.ticks++
	if c.stall.ticks >= stalledTicks {
		c.Health.NoteStall(resignTicks * c.TickInterval)
	}
	doesBetter := func(p peer) bool { return !c.Health.Stalled(p.node) && c.couldLead(&p, ready) }
	if c.stall.ticks >= resignTicks && slices.ContainsFunc(c.peers, doesBetter) {
		c.Logger.Warn().Msg("the followers respond but acknowledge no records, so this leader resigns: check this node's bandwidth")
		c.Health.NoteStall(stallProbation)
		c.resign()
	}
}

func (c *Core) awaitsSnapshot(member uint64) (awaits bool) {
	c.rn.WithProgress(func(id uint64, _ raft.ProgressType, pr tracker.Progress) {
		awaits = awaits || id == member && pr.State == tracker.StateSnapshot
	})
	return awaits
}

// resign makes the next Ready step down. Raft has no call for that, but a check of the quorum forgets who was active, so a second fails.
func (c *Core) resign() {
	for range 2 {
		if err := c.rn.Step(&raftpb.Message{Type: raftpb.MsgCheckQuorum.Enum(), From: new(raft.LocalAppendThread)}); err != nil {
			c.Logger.Error().Err(err).Msg("the leader can't resign")
		}
	}
	c.ballot.abstains = abstainTicks
}
