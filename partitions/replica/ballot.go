package replica

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// ballot is the election in which this replica has voted, for itself or for another one, while that has no winner.
//
// Every new campaign makes the votes of the last one worthless, and a vote counts only when it is durable. With slow disks,
// replicas that campaigned on a timer would interrupt each other for many terms. So a replica gives an election the time
// that it needs, unless it knows that it can't be won.
type ballot struct {
	// patience is for how many more ticks the election may take. It is 0 without an election.
	patience int
	refused  []uint64 // the voters that have refused this replica their vote
	// yieldsUntil is until when this replica leaves the next election to another one (yield.go).
	yieldsUntil time.Time
	// abstains is for how many more ticks this replica does not campaign, as it has resigned (package leadership).
	abstains int
}

// maxPatience bounds how long a replica waits for the disks of others after its own has been slow.
const maxPatience = 6 * electionTicks

// noteRefusal notes a message if it refuses this replica a vote in the current term.
func (c *Core) noteRefusal(m *raftpb.Message) {
	if m.GetType() == raftpb.MsgVoteResp && m.GetReject() && m.GetTerm() == c.term && !slices.Contains(c.ballot.refused, m.GetFrom()) {
		c.ballot.refused = append(c.ballot.refused, m.GetFrom())
	}
}

// awaitsDisk reports whether this replica has no leader, and has writes that are not durable yet. Its answers to
// candidates wait behind them, and so would its vote for itself.
func (c *Core) awaitsDisk() bool { return c.lead == raft.None && c.syncs.durable < c.syncs.requested }

// awaitsVotes reports whether the election in which this replica has voted can still be won.
func (c *Core) awaitsVotes() bool {
	if c.ballot.patience == 0 {
		return false
	}
	if c.vote != c.Self {
		return c.linkedTo(c.vote)
	}
	winnable := true
	c.members.voters().Quorums(func(voters []uint64) {
		possible := 0
		for _, id := range voters {
			if id == c.Self || c.linkedTo(id) && !slices.Contains(c.ballot.refused, id) {
				possible++
			}
		}
		winnable = winnable && possible > len(voters)/2
	})
	return winnable
}

// linkedTo reports whether this node has a link to the node of a member.
func (c *Core) linkedTo(id uint64) bool { return c.Echo == nil || !c.Echo(c.NodeOf(id)).IsZero() }

// tickBallot counts a tick, and reports whether raft's election timer has to stand still for it. The disks of the others
// are likely to be as slow as this one. So the timer stands while this one syncs, and then once more for as long.
func (c *Core) tickBallot() (stands bool) {
	b := &c.ballot
	if b.abstains > 0 {
		b.abstains--
		return true
	}
	if c.awaitsDisk() {
		if b.patience > 0 {
			b.patience = min(b.patience+1, maxPatience)
		}
		return true
	}
	stands = b.patience > electionTicks && c.awaitsVotes()
	b.patience = max(0, b.patience-1)
	return stands
}
