package replica

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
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

// hasLateMajority reports whether a majority has promised, and is still in the ISR.
func (c *Core) hasLateMajority(now time.Time) bool {
	return c.Fortifying() && c.steady() && c.isMajority(func(p *peer) bool { return p.fortified() && c.inSync(p.id, now) })
}
