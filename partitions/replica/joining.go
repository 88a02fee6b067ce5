package replica

import (
	"slices"
	"time"
)

// Operators and their tools stop the next node as soon as the ISR is full. But a leader applies a change of members before its followers
// know that it is committed. If it failed then, they would count votes by the previous configuration, whose majority may need that leader.
// So a voter that would enlarge the ISR is joining, and is not listed, until the members know of its vote. It has the records, so it counts
// for min.insync.replicas at once.

// markJoining is called after a change of members, with the voters before it, and how many of these were in sync. A leader that has
// inherited the change has listed no follower yet, and does not know which ones are new.
func (c *Core) markJoining(before []uint64, inSync int) {
	grows := len(c.members.conf.Voters) > inSync
	for i := range c.peers {
		p := &c.peers[i]
		p.joining = c.members.votes(p.ID()) && (p.joining || !c.settled || grows && !slices.Contains(before, p.ID()))
	}
}

func (c *Core) hasJoining() bool {
	return slices.ContainsFunc(c.peers, func(p peer) bool { return p.joining })
}

// admitJoining lets the joining voters into the ISR once all that are caught up know their configuration. It needs ticks.
func (c *Core) admitJoining(now time.Time) {
	if !c.hasJoining() || c.members.joint() ||
		!c.changeIsKnown(now, func(p *peer) bool { return c.leadership.CaughtUpRecently(p.ID(), now) }) {
		return
	}
	for i := range c.peers {
		c.peers[i].joining = false
	}
}

func (c *Core) isJoining(id uint64) bool {
	p := c.peers.find(id)
	return p != nil && p.joining
}
