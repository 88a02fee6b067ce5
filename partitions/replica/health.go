package replica

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// StepAside has the leader on a sick node transfer its leadership to a fit one, if there is one that is caught up. The leader need not
// have settled: with a disk that hangs it never does.
func (c *Core) StepAside(now time.Time) {
	if c.damage != nil || c.role != msg.Leader || c.transfer.to != 0 {
		return
	}
	if to := c.leadership.HealthierFollower(now); to != 0 {
		c.transferLeadership(to, now)
	}
}

// GiveWay has a leader resign if its node's paths keep it from a majority, and the other voters have sound ones.
func (c *Core) GiveWay() {
	if c.damage == nil && c.leadership.GiveWay() {
		c.ballot.abstains = msg.AbstainTicks
	}
}

// SuspectLeader wakes a follower whose leader may be stuck in a write. Its node still answers pings, so a quiesced group would never
// notice. Unless the leader responds, the election timeout passes as usual. A fortified follower waits for its release instead.
func (c *Core) SuspectLeader(now time.Time) {
	if c.damage == nil && c.role != msg.Leader {
		c.leadership.Wake(now)
	}
}
