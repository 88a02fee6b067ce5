package replica

import (
	"cmp"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
)

// electionSpan returns how long after the start of a campaign its requests for votes have reached all voters, if nobody is busy: a round
// trip for the pre-vote, and half of one. A voter that campaigns earlier can split the vote. One that is too far away to hold a lease
// is not waited for.
func (c *Core) electionSpan() time.Duration {
	var farthest time.Duration
	if c.RoundTrip != nil {
		for _, node := range c.members.nodes {
			if trip := c.RoundTrip(node); trip < msg.LeaseTicks*c.TickInterval {
				farthest = max(farthest, trip)
			}
		}
	}
	return farthest * 3 / 2
}

// yields reports whether a message is to be dropped, so that this replica does not become a candidate beside a better one.
//
// Voters take turns from the moment at which each notices that the leader is gone, and for a silent one these moments differ. If two
// pre-votes cross, raft grants both. So the worse of the two voters ignores its grants until the other's request for votes has had the
// time to arrive. Like any lost message, that can delay an election and do nothing else.
func (c *Core) yields(m *raftpb.Message, now time.Time) bool {
	if m.GetType() == raftpb.MsgPreVote && m.GetTerm() > c.term && c.isBetterCandidate(m) {
		c.ballot.yieldsUntil = now.Add(c.electionSpan())
	}
	return m.GetType() == raftpb.MsgPreVoteResp && !m.GetReject() && now.Before(c.ballot.yieldsUntil)
}

// isBetterCandidate reports whether the sender of a pre-vote has a later log than this replica, or the same and an earlier turn.
func (c *Core) isBetterCandidate(m *raftpb.Message) bool {
	return cmp.Or(cmp.Compare(m.GetLogTerm(), c.termAt(c.last)), cmp.Compare(m.GetIndex(), c.last),
		cmp.Compare(c.members.voterIndex(c.Self), c.members.voterIndex(m.GetFrom()))) > 0
}
