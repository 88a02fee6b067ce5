package leadership

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// A leader that gets a little more than it can send keeps committing, later and later. That is no stall, and the same producers might
// swamp the next leader too. A resignation would also drop its queued records with acks=0 or 1. So it only tells the operator,
// who can drain the node (partitions/replica/drain.go).

// longBacklog is the time for a commit from which on a leader is behind.
const longBacklog = msg.ResignTicks * msg.Tick

// backlog times the commit of one entry after another.
type backlog struct {
	index uint64
	// waited is how long that entry has waited for no known reason, as of checked.
	waited  time.Duration
	checked time.Time
}

// checkBacklog is called for ticks and acknowledgements, since a leader that gets enough of those does not tick.
func (c *Core) checkBacklog(now time.Time) {
	b := &c.backlog
	if now.Sub(b.checked) < msg.Tick/2 {
		return
	}
	switch commit, last := c.replica.Commit(), c.replica.Last(); {
	case !c.replica.Elected() || commit == last || now.Sub(b.checked) >= msg.LeaseTicks*msg.Tick: // it was idle, or paused
		*b = backlog{}
	case commit >= b.index:
		*b = backlog{index: last}
	case c.hasCalmSuccessor(now):
		if b.waited += now.Sub(b.checked); b.waited >= longBacklog {
			c.Health.NoteBacklog()
		}
	}
	b.checked = now
}

// hasCalmSuccessor reports whether a follower could lead, and overload explains no delay.
func (c *Core) hasCalmSuccessor(now time.Time) bool {
	calm := func(p *Follower) bool { return !c.Health.Overloaded(p.node) && c.isReady(p, now) }
	return !c.Health.Overloaded(c.replica.NodeOf(c.Self)) &&
		slices.ContainsFunc(c.followers, func(p *Follower) bool { return c.couldLead(p, calm) })
}
