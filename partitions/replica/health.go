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
