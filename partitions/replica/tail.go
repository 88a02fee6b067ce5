package replica

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// A tail is a reader on the leader's node whose subscribers have no position (gateway/nats/consume). The next leader's tail begins at
// the last stable offset with which its term begins. So a transfer first waits, with the proposals held and the lease intact, until all
// entries are applied and this leader's tail has sent what they have made stable. So does a leader that closes. A partition without
// a tail does not wait.

// maxTailWait limits that wait, so that a slow subscriber can't keep a leader in place.
const maxTailWait = 5 * msg.Tick

// waitsForTail reports whether the leader has to wait for the tail. The first call that says so sets the deadline, which is zero before.
func (c *Core) waitsForTail(deadline *time.Time, now time.Time) bool {
	if c.TailPosition == nil {
		return false
	}
	next, tailed := c.TailPosition()
	if !tailed || len(c.proposals.all()) == 0 && c.applied == c.last && next >= c.lastStable() {
		return false
	}
	if deadline.IsZero() {
		*deadline = now.Add(maxTailWait)
	}
	return now.Before(*deadline)
}

// CloseWaitsForTail reports whether a replica that is no longer Busy has to stay open for its tail. Then it has to be asked again soon.
func (c *Core) CloseWaitsForTail(now time.Time) bool {
	return c.Leads() && c.waitsForTail(&c.closeDeadline, now)
}

// AwaitsTail reports whether CheckTail has to be called soon, since no event reports the progress of a tail.
func (c *Core) AwaitsTail() bool {
	return c.transfer.waits && c.role == msg.Leader && !c.transfer.tailDeadline.IsZero()
}

// CheckTail begins a transfer that no longer has to wait for the tail.
func (c *Core) CheckTail(now time.Time) { c.beginTransfer(now) }
