package msg

import "time"

// Tick is the unit of all times on which leases depend. It must be the same on all nodes of a cluster, of any release: a node votes for
// a new leader when a lease has expired by its own count. So it is no setting.
const Tick = 100 * time.Millisecond

const (
	// ElectionTicks is raft's election timeout. A leader's lease is shorter.
	ElectionTicks = 10
	// LeaseTicks is how long a lease lasts, from when the message was sent that a majority has responded to.
	LeaseTicks = ElectionTicks - 2
	// LinkTimeout is how long a link may be silent. A node takes that silence as proof that the leases of the other one have expired, and
	// votes at once. If it were shorter than a lease, two nodes could respond as leaders.
	LinkTimeout = ElectionTicks * Tick
)
