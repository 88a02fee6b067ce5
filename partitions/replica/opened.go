package replica

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

// nextFounderDelay is the delay between two founders of a new group. It gives the first one, the preferred leader, time
// until the others have started.
const nextFounderDelay = 150 * time.Millisecond

// Opened returns the delay before a replica that was just opened should call TryCampaign, or 0 if it should not. A new
// group elects its first founder, and the members of a group that was stopped as a whole need not wait for an election
// timeout. If there is a leader, the replica hears it before that.
func (c *Core) Opened() time.Duration {
	if c.damage != nil || c.onlyMember || c.promised() {
		return 0
	}
	place := c.members.voterIndex(c.Self)
	switch {
	case place < 0:
		return 0
	case c.last == 0 && c.term == c.FirstTerm, c.neverVoted():
		return firstCampaignDelay + time.Duration(place)*nextFounderDelay
	}
	return RetryCampaignDelay + time.Duration(place)*nextCampaignDelay
}

// wakeUnknownLeader has a replica that was opened again wake the leader of a group that may have quiesced. The pings that this node
// answers renew that leader's lease, and this replica may soon vote for another one.
func (c *Core) wakeUnknownLeader() {
	if !c.Reopened || c.priorLeaseEnd.IsZero() {
		return
	}
	for _, p := range c.members.places {
		if p.RaftID != c.Self {
			c.outbox = append(c.outbox, c.newHeartbeat(raftpb.MsgHeartbeatResp, p.RaftID, heartbeatAwake, 0))
		}
	}
}
