package replica

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/troupe/troupe/actors/msg"
)

// tickRaft advances raft's clock, except at a leader whose majority is only late. Raft would step down after an election timeout without
// responses. That leader just sends its heartbeats: no other one can be elected while promises hold, and none would do better.
func (c *Core) tickRaft(now time.Time) {
	if !c.hasLateMajority(now) {
		c.rn.Tick()
		return
	}
	if err := c.rn.Step(&raftpb.Message{Type: raftpb.MsgBeat.Enum(), From: new(raft.LocalAppendThread)}); err != nil {
		c.Logger.Error().Err(err).Msg("the leader can't send heartbeats")
	}
}

// hasLateMajority reports whether a majority has promised, and overload explains why it may not respond. Pongs may be late as well.
// Then the lease lapses until they come, which costs less than an election.
func (c *Core) hasLateMajority(now time.Time) bool {
	if !c.Fortifying() || !c.steady() {
		return false
	}
	return c.isMajority(func(p *peer) bool {
		return p.fortified() && c.isOverloaded(p) && (p.complete() || now.Sub(p.heard) < c.Health.LongestExcuse())
	})
}

// appendsWithoutLease reports whether a leader whose lease has lapsed in an overload may take a request. With acks=all, only the commit
// makes it succeed, which needs no lease. NOT_LEADER_OR_FOLLOWER would make its client add to the load.
func (c *Core) appendsWithoutLease(a *msg.Append, now time.Time) bool {
	return a.Acks == -1 && a.Conditions == nil && c.hasLateMajority(now) && c.checkLeads(a.LeaderEpoch, "appending") == nil
}

// isOverloaded reports whether a member's node or this one is overloaded, so that responses are late.
func (c *Core) isOverloaded(p *peer) bool {
	return c.Health.Overloaded(p.node) || c.Health.Overloaded(c.members.node(c.Self))
}
