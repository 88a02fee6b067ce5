package replica

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// Health is what a replica knows of the health of nodes. The methods are those of nodehealth.Monitor.
type Health interface {
	Sickness(node msg.NodeID) (sick msg.Sickness, known bool)
	Fit(node msg.NodeID) bool
	Shared() bool
	TrustsClock() bool
}

// Unmonitored is the Health of nodes that report nothing, and trust their clocks.
type Unmonitored struct{}

func (Unmonitored) Sickness(msg.NodeID) (msg.Sickness, bool) { return 0, false }
func (Unmonitored) Fit(msg.NodeID) bool                      { return false }
func (Unmonitored) Shared() bool                             { return false }
func (Unmonitored) TrustsClock() bool                        { return true }

// isSick reports whether the node of a member is sick.
func (c *Core) isSick(id uint64) bool {
	sick, _ := c.Health.Sickness(c.members.node(id))
	return sick != 0
}

// StepAside has the leader on a sick node transfer its leadership to a fit one, if there is one that is caught up. The leader need not
// have settled: with a disk that hangs it never does.
func (c *Core) StepAside(now time.Time) {
	if c.damage != nil || c.role != msg.Leader || c.transfer.to != 0 {
		return
	}
	var best *peer
	for i := range c.peers {
		p := &c.peers[(i+int(c.ID.Partition)/len(c.members.places))%len(c.peers)] // equal ones share a topic's partitions
		if c.members.votes(p.id) && c.caughtUpRecently(p.id, now) && !p.full && c.Health.Fit(p.node) &&
			(best == nil || p.match > best.match) {
			best = p
		}
	}
	if best != nil {
		c.transferLeadership(best.id, now)
	}
}

// SuspectLeader wakes a follower whose leader may be stuck in a write. Its node still answers pings, so a quiesced group would never
// notice. Unless the leader responds, the election timeout passes as usual. A fortified follower waits for its release instead.
func (c *Core) SuspectLeader(now time.Time) {
	if c.damage == nil && c.role != msg.Leader {
		c.wake(now)
	}
}
