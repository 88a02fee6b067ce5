package leadership

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// BeginTransfer ends the promises and the lease before raft transfers the leadership, as the successor campaigns at once, and the others
// vote for it at once.
func (c *Core) BeginTransfer(now time.Time) {
	c.ResumeTicks()
	c.BeginRound(now)
	c.isTransferring, c.leaseFrom = true, now
	c.PublishMoves()
	for _, p := range c.followers {
		p.acked = time.Time{}
	}
	c.renewLease(now)
	c.announceTransfer(now)
}

// EndTransfer is called when a transfer has succeeded or was given up. A replica that still leads begins its lease anew.
func (c *Core) EndTransfer(now time.Time) {
	c.AbortTransfer()
	c.BeginRound(now)        // members ignore an announcement that comes late
	c.leaseFrom = now.Add(1) // heartbeats of this very moment may have announced the transfer
}

// AbortTransfer is EndTransfer at a replica that closes.
func (c *Core) AbortTransfer() {
	c.isTransferring = false
	c.PublishMoves()
}

// Moves reports whether this replica is transferring leadership, or was elected and has not committed anything in its term yet.
func (c *Core) Moves() bool { return c.isTransferring || c.replica.Elected() && !c.replica.Settled() }

// PublishMoves publishes Moves to those that hold the lease.
func (c *Core) PublishMoves() {
	if c.lease != nil {
		c.lease.moves.Store(c.Moves())
	}
}

// transferContext is the context of a vote request from a member to which its leader transfers leadership. Raft then
// grants it the votes even of members that answer a leader, as if that leader had no lease any more. But the candidate
// may have been paused, and the leader may have given up the transfer since.
const transferContext = "CampaignTransfer"

// respectLease removes this context from a vote request, unless the leader is known to be transferring leadership. Raft
// then respects the leader's lease. The leader itself needs no such protection: it gives up its lease when it grants
// its vote.
func (c *Core) respectLease(m *raftpb.Message) {
	if !c.replica.Elected() && c.leaderHasLease && string(m.GetContext()) == transferContext {
		m.Context = nil
	}
}

// announceTransfer notifies the members that leadership is being transferred, so that one may campaign and the others vote for it.
func (c *Core) announceTransfer(now time.Time) {
	for _, p := range c.followers {
		if !p.down {
			m := c.newHeartbeat(raftpb.MsgHeartbeat, p.id, heartbeatWithoutLease, now.Sub(c.lease.base))
			m.Context = c.heartbeatContext(heartbeatWithoutLease, now)
			m.Commit = new(min(p.match, c.replica.Commit()))
			m.LogTerm = new(c.replica.TermAt(m.GetCommit()))
			c.replica.Send(m)
		}
	}
}
