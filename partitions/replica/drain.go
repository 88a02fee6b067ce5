package replica

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// A transfer fails unless the successor gets all entries within msg.TransferTicks. A leader that is further behind than that would never
// leave a draining node while its producers run. So there, a transfer first holds the proposals until the successor has caught up:
//
//   - It gives up when the successor stops advancing, and in any case before producers have waited for msg.DrainHold.
//   - After a long hold in vain, the producers get msg.DrainPause, in which transfers keep their usual limit. Meanwhile no more
//     is in flight than the hold has left. So the lag does not return, and each hold begins where the last one has ended.
//   - The held requests then leave in one burst, behind which the node's links may bring no acknowledgement for seconds. A resignation
//     would lose records with acks=0 or 1, so for that pause no leader on the node resigns for such a silence.
//   - Held requests are rejected once the successor leads, and nobody would repeat those with acks=0, or plain NATS publishes with
//     any acks. So a partition is not held within msg.DrainPause of such a request, and one that arrives ends the hold.
//
// A stop does not hold, since its time is limited, and neither does a leader whose node stays in service.

// Drain is what the replicas of a node share about its drain.
type Drain interface {
	// Active reports whether the node is drained or decommissioned, so that its leaders have to leave.
	Active() bool
	// Released returns the time of the last NoteRelease, which is called when a long hold has released its requests.
	Released() time.Time
	NoteRelease(time.Time)
}

// hold is the part of a transfer in which the successor catches up. It is zero if the transfer has none.
type hold struct {
	began time.Time
	// match is what the successor has had since advanced.
	match    uint64
	advanced time.Time
}

const (
	transferTime = msg.TransferTicks * msg.Tick
	holdSilence  = msg.StalledTicks * msg.Tick
)

// newHold returns the hold of a transfer that begins now.
func (c *Core) newHold(now time.Time) hold {
	if now.Before(c.holdsFrom) || !c.mayHold() {
		return hold{}
	}
	return hold{began: now, advanced: now}
}

func (c *Core) mayHold() bool {
	return c.Drain != nil && c.Drain.Active() && (c.Stopping == nil || !c.Stopping()) &&
		!slices.ContainsFunc(c.queue.waiting(), isNeverRepeated)
}

func isNeverRepeated(a *msg.Append) bool { return a.Acks == 0 || a.Unheard }

// holds reports whether a transfer waits for its successor to catch up.
func (c *Core) holds() bool { return c.transfer.waits && !c.transfer.hold.began.IsZero() }

// successorMatch returns the last entry that the successor of a transfer is known to have.
func (c *Core) successorMatch() uint64 {
	if p := c.peers.find(c.transfer.to); p != nil {
		return p.Match()
	}
	return 0
}

// checkHold gives up a transfer whose hold must not continue.
func (c *Core) checkHold(now time.Time) {
	if !c.holds() {
		return
	}
	h := &c.transfer.hold
	if match := c.successorMatch(); match > h.match {
		h.match, h.advanced = match, now
	}
	if !c.mayHold() || now.Sub(h.advanced) >= holdSilence || now.Sub(h.began) >= msg.DrainHold-transferTime-2*msg.Tick {
		c.endTransfer(now)
	}
}

// endHold is called when a transfer ends.
func (c *Core) endHold(now time.Time) {
	h := &c.transfer.hold
	if h.began.IsZero() || now.Sub(h.began) <= transferTime || c.role != msg.Leader {
		return
	}
	c.pauseHolds(now)
	if h.advanced.Sub(h.began) <= transferTime { // the successor is stalled, and not merely behind
		return
	}
	c.drainLimit = c.proposals.bytes
	if c.queue.bytes > 0 {
		c.Drain.NoteRelease(now)
	}
}

// keepsLagDown reports whether requests have to wait, so that the next hold has no more to catch up than the last one has left.
func (c *Core) keepsLagDown() bool {
	return c.drainLimit > 0 && c.proposals.bytes >= c.drainLimit && c.mayHold()
}

// followsBurst reports whether the node's links may still be carrying the requests that a hold has released.
func (c *Core) followsBurst(now time.Time) bool {
	return c.Drain != nil && now.Sub(c.Drain.Released()) < msg.DrainPause
}

func (c *Core) pauseHolds(now time.Time) { c.holdsFrom = now.Add(msg.DrainPause) }
