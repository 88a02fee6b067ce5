package msg

import "time"

// This file has the times that decide who leads. Only the controller's session is a config (broker.session.timeout.ms), and no election
// waits for that.

// Tick is the unit of all times on which leases depend. It must be the same on all nodes of a cluster, of any release: a node votes for
// a new leader when a lease has expired by its own count. So it is no setting. Links send a ping in every Tick.
const Tick = 100 * time.Millisecond

// Safety rests on these four times. A wrong value of any other one costs an election or a delay.
const (
	// ElectionTicks is raft's election timeout.
	ElectionTicks = 10
	// LeaseTicks is how long a lease lasts, from when the message was sent that a majority has responded to. It is two ticks shorter: one
	// because a follower's first tick may come right after the message from which it counts, and one for clocks at different rates.
	LeaseTicks = ElectionTicks - 2
	// WithholdTicks is how long a replica that may have responded to a leader withholds its vote where no election timeout ensures that.
	// Monotonic clocks are adjusted, too: chrony may run one up to a twelfth faster or slower for a while.
	WithholdTicks = LeaseTicks + 1
	// LinkTimeout is how long a link may be silent. A node takes that silence as proof that the leases of the other one have expired, and
	// votes at once. If it were shorter than a lease, two nodes could respond as leaders.
	LinkTimeout = ElectionTicks * Tick
)

// FailoverGoal is how soon a partition takes writes beside one broken node or link.
const FailoverGoal = 10 * time.Second

// Links and relays (actors/network).
const (
	// PongTimeouts is for how many times LinkTimeout a node that still sends may respond to no ping. A broken link causes elections even if
	// all nodes are that late, so the comparison of paths comes first.
	PongTimeouts = 4
	// Each open replica beyond ImpatientReplicas extends LinkTimeout by PatiencePerReplica, about a tenth of its failover.
	ImpatientReplicas  = 10_000
	PatiencePerReplica = 50 * time.Microsecond
	// Two nodes without a link send each other a beat in every RelayBeat, over a route that is valid for RelayTimeout after the last one.
	RelayBeat    = 250 * time.Millisecond
	RelayTimeout = time.Second
)

// A node's checks of itself (actors/nodehealth). They count checks, so the time in which a process did not run counts against nobody.
const (
	HealthCheck = 250 * time.Millisecond
	// HealthHistory is how far back disks and paths are judged. Each check has a bit of a uint32.
	HealthHistory = 32 * HealthCheck
	// HealthReport is the time between two reports without news, and HealthReportLifetime how long one counts.
	HealthReport         = time.Second
	HealthReportLifetime = 5 * time.Second
	// A path is sound if its responses were too late for a lease during at most SoundLateness of the history, and faulty from
	// FaultyLateness on. So a cause that strikes all paths within two seconds never shows one as faulty beside a sound one.
	SoundLateness, FaultyLateness = time.Second, 3 * time.Second
	// FaultyRelinks within twice the history make a path faulty too. One new link is a restart.
	FaultyRelinks = 3
	// A disk stalls while an operation has taken more than DiskStall. It is slow after SlowStalling within the history, and no better
	// than a slow one after StrainedStalling, since disks that become slow together don't reach the limit together.
	DiskStall                      = 500 * time.Millisecond
	StrainedStalling, SlowStalling = time.Second, 4 * time.Second
	// StoreLost is how long probes of the object store may fail at one node alone.
	StoreLost = 6 * time.Second
	// HandoverDelay is how long a sick node keeps its leaderships. If the cause has struck the others too, they have reported it by then.
	HandoverDelay = time.Second
	// A node stays sick for FirstProbation after the last symptom. Each relapse within RelapseWithin doubles that, up to LongestProbation:
	// a disk that is slow only under the load of leaders would otherwise get them back again and again.
	FirstProbation   = 10 * time.Second
	LongestProbation = 5 * time.Minute
	RelapseWithin    = 10 * time.Minute
)

// A leader's view of its followers (partitions/leadership).
const (
	// OverdueTicks and a round trip are how long a fortified member may acknowledge nothing of what it lacks, before it gets heartbeats.
	OverdueTicks = 2
	// ProbeTicks is the pause between an idle leader's heartbeats to a member that has not responded yet. A node that starts needs a
	// while to open all its replicas.
	ProbeTicks = 5
	// UnlinkedProbeTicks is how long after a write a member without a link gets a heartbeat. A third node may relay it.
	UnlinkedProbeTicks = 50
	// AwayTicks is how long such a member has for its response, before an idle group does without it.
	AwayTicks = 3
	// SilentTicks is the time within which reachable members have heard their leader, and the leader has heard them.
	SilentTicks = 5
	// FreshInterval is how recently a member must have been caught up to be given a vote or the leadership.
	FreshInterval = 2 * time.Second
	// InSyncLag is replica.lag.time.max.ms: a member of the ISR was caught up no longer ago than that.
	InSyncLag = 30 * time.Second
)

// When a leader gives way (partitions/leadership, and partitions/sweep.go).
const (
	// StuckTicks is how long a leader's step may run until its followers are released. On a node whose own work queues for the processors,
	// a step may just be waiting for one, and has QueuedStuckTicks.
	StuckTicks, QueuedStuckTicks = 5, 40
	// After StalledTicks without an acknowledgement a leader tells the other nodes, and after ResignTicks it resigns if they do better.
	StalledTicks = 2 * ElectionTicks
	ResignTicks  = 5 * ElectionTicks
	// StallProbation is how long no leadership returns to a node after that. No probe can show that the unknown cause has gone.
	StallProbation = time.Minute
	// AbstainTicks is how long a leader that has resigned does not campaign. It has the longest log, and would win.
	AbstainTicks = 4 * ElectionTicks
	// TransferTicks is how long a leadership transfer may take. Raft gives it up after an election timeout.
	TransferTicks = ElectionTicks + 2
	// DrainHold is how long producers may wait for a transfer from a draining node, whose successor has to catch up first. After that,
	// they are not held for DrainPause.
	DrainHold, DrainPause = 10 * time.Second, time.Minute
)

// longestElection is raft's longest randomized timeout.
const longestElection = 2 * ElectionTicks * Tick

// The relations between the times. A negative difference does not compile.
const (
	// A voter has outwaited the lease, also by a clock that runs a tenth faster.
	_ = uint64(10*WithholdTicks - 11*LeaseTicks)
	_ = uint64(ElectionTicks - 1 - WithholdTicks)
	_ = uint64(LinkTimeout - WithholdTicks*Tick)

	// A common cause is reported by all nodes before one of them acts on it.
	_ = uint64(FaultyLateness - SoundLateness - 2*HealthReport)
	_ = uint64(SlowStalling - StrainedStalling - 2*HealthReport)
	_ = uint64((ResignTicks-StalledTicks)*Tick - 2*HealthReport)
	_ = uint64(HandoverDelay - HealthReport)

	// A late path is judged before its link breaks.
	_ = uint64(PongTimeouts*LinkTimeout - (LeaseTicks*Tick + FaultyLateness))

	// Each detector leaves time for an election.
	_ = uint64(FailoverGoal - longestElection - PongTimeouts*LinkTimeout)
	_ = uint64(FailoverGoal - longestElection - (LeaseTicks*Tick + FaultyLateness))
	_ = uint64(FailoverGoal - longestElection - FaultyRelinks*2*LinkTimeout)
	_ = uint64(FailoverGoal - longestElection - (DiskStall + SlowStalling + HandoverDelay))
	_ = uint64(FailoverGoal - longestElection - (QueuedStuckTicks+WithholdTicks)*Tick)
	_ = uint64(FailoverGoal - longestElection - (OverdueTicks+ResignTicks)*Tick)

	// A leader that has left stays out of the election, and its node's probation outlasts the evidence against it.
	_ = uint64(AbstainTicks*Tick - longestElection)
	_ = uint64(FirstProbation - HealthHistory)

	// A few lost messages change nothing.
	_ = uint64(RelayTimeout - 4*RelayBeat)
	_ = uint64(HealthReportLifetime - 4*HealthReport)
)
