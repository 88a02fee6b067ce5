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
	ReachesStore(node msg.NodeID) bool
	Path(from, to msg.NodeID) msg.PathState
	Stalled(node msg.NodeID) bool
	Overloaded(node msg.NodeID) bool
	NoteStall(lasts time.Duration)
}

// Unmonitored is the Health of nodes that report nothing, and trust their clocks.
type Unmonitored struct{}

func (Unmonitored) Sickness(msg.NodeID) (msg.Sickness, bool) { return 0, false }
func (Unmonitored) Fit(msg.NodeID) bool                      { return false }
func (Unmonitored) Shared() bool                             { return false }
func (Unmonitored) TrustsClock() bool                        { return true }
func (Unmonitored) ReachesStore(msg.NodeID) bool             { return false }
func (Unmonitored) Path(_, _ msg.NodeID) msg.PathState       { return msg.PathUncertain }
func (Unmonitored) Stalled(msg.NodeID) bool                  { return false }
func (Unmonitored) Overloaded(msg.NodeID) bool               { return false }
func (Unmonitored) NoteStall(time.Duration)                  {}

// isSick reports whether the node of a member is sick in a way that concerns this partition, or cut off from its majority.
func (c *Core) isSick(id uint64) bool {
	sick, _ := c.Health.Sickness(c.members.node(id))
	return sick.For(c.TopicConfig.Tiering.Enabled) != 0 || c.isCutOff(id)
}

// isHealthier reports whether a follower would lead better than this replica.
func (c *Core) isHealthier(p *peer) bool {
	if p.full || !c.Health.Fit(p.node) || c.isCutOff(p.id) {
		return false
	}
	if !c.Health.Fit(c.members.node(c.Self)) {
		return true
	}
	return c.isSick(c.Self) && !c.isSick(p.id) && c.Health.ReachesStore(p.node)
}

// comesLast reports whether this replica should lead only if no other one can.
func (c *Core) comesLast() bool { return c.isSick(c.Self) || c.Health.Stalled(c.members.node(c.Self)) }

// stallsAlone reports whether leaders have lately stalled on a node, and not on this one.
func (c *Core) stallsAlone(node msg.NodeID) bool {
	return c.Health.Stalled(node) && !c.Health.Stalled(c.members.node(c.Self))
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
		if c.members.votes(p.id) && c.caughtUpRecently(p.id, now) && c.isHealthier(p) && (best == nil || p.match > best.match) {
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
