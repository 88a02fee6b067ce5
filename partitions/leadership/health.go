package leadership

import (
	"time"

	"go.etcd.io/raft/v3"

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
	Stopping(node msg.NodeID) bool
	NoteStall(lasts time.Duration)
	NoteResignation()
	NoteBacklog()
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
func (Unmonitored) Stopping(msg.NodeID) bool                 { return false }
func (Unmonitored) NoteStall(time.Duration)                  {}
func (Unmonitored) NoteResignation()                         {}
func (Unmonitored) NoteBacklog()                             {}

// isSick reports whether the node of a member is sick in a way that concerns this partition, or cut off from its majority.
func (c *Core) isSick(id uint64) bool {
	sick, _ := c.Health.Sickness(c.replica.NodeOf(id))
	return sick.For(c.replica.NeedsStore()) != 0 || c.isCutOff(id)
}

// isHealthier reports whether a follower would lead better than this replica.
func (c *Core) isHealthier(p *Follower) bool {
	if p.full || !c.Health.Fit(p.node) || c.Health.Stopping(p.node) || c.isCutOff(p.id) {
		return false
	}
	if !c.Health.Fit(c.replica.NodeOf(c.Self)) {
		return true
	}
	return c.isSick(c.Self) && !c.isSick(p.id) && c.Health.ReachesStore(p.node)
}

// ComesLast reports whether this replica should lead only if no other one can.
func (c *Core) ComesLast() bool {
	return c.isSick(c.Self) || c.Health.Stalled(c.replica.NodeOf(c.Self))
}

// IsWorse reports whether a member is sick, or leaders have lately stalled on the node that was asked for, and this replica does better.
// A member on a stopping node is always worse.
func (c *Core) IsWorse(id uint64, wanted msg.NodeID) bool {
	stallsAlone := c.Health.Stalled(wanted) && !c.Health.Stalled(c.replica.NodeOf(c.Self))
	return (c.isSick(id) || stallsAlone) && !c.isSick(c.Self) || c.Health.Stopping(c.replica.NodeOf(id))
}

// HealthierFollower returns the caught-up voter to which a leader on a sick node should transfer its leadership, or raft.None.
func (c *Core) HealthierFollower(now time.Time) uint64 {
	var best *Follower
	for i := range c.followers {
		p := c.followers[(i+int(c.ID.Partition)/(len(c.followers)+1))%len(c.followers)] // equal ones share a topic's partitions
		if c.replica.Voters().Has(p.id) && c.CaughtUpRecently(p.id, now) && c.isHealthier(p) && (best == nil || p.match > best.match) {
			best = p
		}
	}
	if best == nil {
		return raft.None
	}
	return best.id
}
