package leadership

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// A leader that gets a little more than it can send keeps committing, later and later. That is no stall, and the same producers might
// swamp the next leader too. So it only tells the operator, and resigns only if it is asked to leave: no transfer ends behind such a queue.

// longBacklog is the time for a commit from which on a leader is behind.
const longBacklog = msg.ResignTicks * msg.Tick

// backlog times the commit of one entry after another.
type backlog struct {
	index uint64
	// waited is how long that entry has waited for no known reason, as of checked. before is how long the previous one did.
	waited, before time.Duration
	checked        time.Time
}

// isCurrent is false after the partition was idle, or the process paused.
func (b *backlog) isCurrent(now time.Time) bool { return now.Sub(b.checked) < msg.LeaseTicks*msg.Tick }

// checkBacklog is called for ticks and acknowledgements, since a leader that gets enough of those does not tick.
func (c *Core) checkBacklog(now time.Time) {
	b := &c.backlog
	if now.Sub(b.checked) < msg.Tick/2 {
		return
	}
	switch commit, last := c.replica.Commit(), c.replica.Last(); {
	case !c.replica.Elected() || commit == last || !b.isCurrent(now):
		*b = backlog{}
	case commit >= b.index:
		*b = backlog{index: last, before: b.waited}
	case c.hasCalmSuccessor(msg.NoNode, now):
		if b.waited += now.Sub(b.checked); b.waited >= longBacklog {
			c.Health.NoteBacklog()
		}
	}
	b.checked = now
}

// hasCalmSuccessor reports whether a follower on that node, or with msg.NoNode on any, could lead, and overload explains no delay.
func (c *Core) hasCalmSuccessor(node msg.NodeID, now time.Time) bool {
	calm := func(p *Follower) bool { return !c.Health.Overloaded(p.node) && c.isReady(p, now) }
	return !c.Health.Overloaded(c.replica.NodeOf(c.Self)) && slices.ContainsFunc(c.followers, func(p *Follower) bool {
		return (node == msg.NoNode || p.node == node && !c.IsWorse(p.id, node)) && c.couldLead(p, calm)
	})
}

// ResignFor has a leader resign in place of a transfer to a node, or with msg.NoNode to any, if its commits take many seconds.
func (c *Core) ResignFor(node msg.NodeID, now time.Time) (resigned bool) {
	behind := c.backlog.isCurrent(now) && max(c.backlog.waited, c.backlog.before) >= longBacklog && c.replica.Commit() < c.replica.Last()
	if !behind || !c.replica.Elected() || !c.hasCalmSuccessor(node, now) {
		return false
	}
	c.Logger.Warn().Msg("the followers are too far behind for a transfer, so this leader resigns: check this node's bandwidth")
	c.backlog = backlog{}
	c.resign()
	return true
}
