package nodehealth

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

const (
	checkInterval = msg.HealthCheck
	// checkJitter is by how much a number of checks may take less than their intervals, because the first one was late (clock.Period).
	checkJitter = 50 * time.Millisecond
	// actInterval is the least time between two calls of Hooks.Act.
	actInterval = 2 * checkInterval
	// warnAfter is how long a clock may be unconfirmed before that is logged. It is at every start.
	warnAfter = 10 * time.Second
)

// Hooks connect a Monitor to its node.
type Hooks struct {
	// Send sends a frame to the Receive of another node. SendBulk does so on the lane of records. They must not block.
	Send, SendBulk func(to msg.NodeID, frame []byte)
	// Echo returns when the latest ping was sent that a node has responded to, or zero without a link. It must not block.
	Echo func(msg.NodeID) time.Time
	// DiskFull reports whether a data directory is full. It may hang with the disk.
	DiskFull func() bool
	// Corrupt returns Status.Corrupt. It must not block, and may be nil.
	Corrupt func() bool
	// Defects returns those fields of Status. It may wait for locks, and may be nil.
	Defects func() (Defects, DefectPeers, NamedDefects)
	// Overloaded reports whether the work of clients queues for the processors. It must not block, and may be nil.
	Overloaded func() bool
	// Act is called again and again while this node has to hand over its leaderships or is strained, or another one has a slow disk.
	Act func(Handover)
}

// Handover says which leaders of a node should leave it.
type Handover struct {
	// Causes are the reasons to transfer leaderships. A broken network is none, as transfers need the network.
	Causes msg.Sickness
	// CutOff are the nodes whose paths are faulty or down, if one is faulty and they are enough to be a partition's majority.
	CutOff []msg.NodeID
}

// Monitor knows the health of a node, and what the others report of theirs. It is safe for concurrent use.
type Monitor struct {
	// Operations are those of all disks of the node.
	Operations

	node                 msg.NodeID
	log                  zerolog.Logger
	clocks               clocks
	started              time.Time
	shared, full, closed atomic.Bool

	mu    sync.Mutex
	hooks Hooks
	// others are the nodes with which this one compares itself. They are known once hasCluster is set.
	others     []msg.NodeID
	hasCluster bool
	// othersSince is when they last changed.
	othersSince time.Time
	heard       map[msg.NodeID]heardStatus
	status      Status
	recovery    recovery
	stalls      leaderStalls
	network     network
	store       storeAccess
	// The last overload lasts from overloadedSince to overloadedUntil.
	overloadedSince, overloadedUntil time.Time
	// The times of the last report, of the last call of Act, and when the clock was last confirmed; zero after a warning.
	reported, acted, confirmed time.Time
}

type heardStatus struct {
	report
	at time.Time
}

// New returns the monitor of a node. Two clocks agree if they are at most tolerance apart.
func New(node msg.NodeID, machine clock.Clock, tolerance time.Duration, log zerolog.Logger) *Monitor {
	now := machine.Now()
	m := &Monitor{node: node, log: log, started: now, confirmed: now, heard: map[msg.NodeID]heardStatus{},
		clocks: clocks{Clock: machine, tolerance: tolerance, samples: map[msg.NodeID]sample{}}}
	m.network.paths = map[msg.NodeID]*path{}
	m.clocks.verdict.Store(&verdict{})
	return m
}

// Start begins the checks. It must be called before SetCluster.
func (m *Monitor) Start(h Hooks) {
	m.checkDefects(h) // no report may be without them
	m.mu.Lock()
	defer m.mu.Unlock()
	m.hooks = h
	m.repeat(func() {
		if h.Overloaded != nil && h.Overloaded() {
			m.NoteOverload()
		}
		m.check()
	})
	m.repeat(func() {
		m.checkDefects(h)
		defer m.End(m.Begin())
		m.full.Store(h.DiskFull())
	})
}

// Close ends the checks, and reports that the node is stopping. Its responses to the other nodes repeat that.
func (m *Monitor) Close() {
	m.closed.Store(true)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.status.Stopping = true
	if m.hooks.Send != nil {
		m.report(m.clocks.Clock.Now())
	}
}

// checkDefects sets those fields of the status, and reports a change at once.
func (m *Monitor) checkDefects(h Hooks) {
	if h.Defects == nil {
		return
	}
	defects, peers, named := h.Defects()
	m.mu.Lock()
	defer m.mu.Unlock()
	if defects != m.status.Defects || peers != m.status.DefectPeers || named != m.status.NamedDefects {
		m.status.Defects, m.status.DefectPeers, m.status.NamedDefects = defects, peers, named
		m.report(m.clocks.Clock.Now())
	}
}

// Stopping reports whether a node has begun a clean stop.
func (m *Monitor) Stopping(node msg.NodeID) bool {
	s, _ := m.Status(node)
	return s.Stopping
}

func (m *Monitor) repeat(f func()) {
	m.clocks.AfterFunc(clock.Period(&m.clocks, checkInterval), func() {
		if !m.closed.Load() {
			f()
			m.repeat(f)
		}
	})
}

// SetCluster sets the other nodes of the cluster. Nothing is sent or compared before the first call.
func (m *Monitor) SetCluster(others []msg.NodeID) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.hasCluster && slices.Equal(others, m.others) {
		return
	}
	m.others, m.hasCluster = others, true
	m.shared.Store(len(others) > 0)
	now := m.clocks.Clock.Now()
	m.othersSince = now
	m.compareClocks(now)
	m.report(now)
}

// Receive handles a frame from the monitor of another node.
func (m *Monitor) Receive(from msg.NodeID, frame []byte) {
	r, ok := decodeReport(frame)
	m.mu.Lock()
	defer m.mu.Unlock()
	if !ok || m.hooks.Send == nil {
		return
	}
	now := m.clocks.Clock.Now()
	m.heard[from] = heardStatus{r, now}
	if r.resuming {
		m.network.path(from).resumed = now
	}
	if !r.response {
		own := m.request(now)
		own.response, own.asked = true, r.asked
		m.hooks.Send(from, own.encode())
	} else if trip := now.Sub(m.started) - r.asked; trip >= 0 && trip <= longestTrip {
		m.network.path(from).answered = now.Add(-trip)
		m.clocks.samples[from] = sample{r.wall.Add(trip / 2), now}
		if !m.KnowsTime() {
			m.compareClocks(now)
		}
	}
}

func (m *Monitor) compareClocks(now time.Time) *verdict {
	m.clocks.noticeJump(now)
	if m.hasCluster {
		m.clocks.compare(m.others, now)
	}
	m.status.ClockUnconfirmed = !m.KnowsTime() && !m.awaitsFirstTimes(now)
	return m.clocks.verdict.Load()
}

// report sends this node's status to all others, which respond with their time.
func (m *Monitor) report(now time.Time) {
	m.reported = now
	frame := m.request(now).encode()
	for _, node := range m.others {
		m.hooks.Send(node, frame)
	}
}

func (m *Monitor) request(now time.Time) report {
	return report{Status: m.status, asked: now.Sub(m.started), wall: now, resuming: m.network.resuming > 0, paths: m.network.states}
}

func (m *Monitor) check() {
	m.mu.Lock()
	now, before, paths := m.clocks.Clock.Now(), m.status, m.network.states
	symptoms := m.examine(now)
	m.status.Corrupt = m.hooks.Corrupt != nil && m.hooks.Corrupt()
	if m.status != before || m.network.states != paths || !m.KnowsTime() || now.Sub(m.reported) >= msg.HealthReport-checkJitter {
		m.report(now)
	}
	handover := Handover{CutOff: m.network.cutOff()}
	// A node on probation keeps what it has. Otherwise the first to recover from a common cause would get all leaders.
	if now.Sub(m.recovery.changed) >= msg.HandoverDelay-checkJitter {
		handover.Causes = symptoms &^ msg.BrokenNetwork
	}
	acts := now.Sub(m.acted) >= actInterval-checkJitter && m.anyOther(func(s Status) bool {
		return handover.Causes != 0 || handover.CutOff != nil || m.status.Strained || s.Sick&msg.SlowDisk != 0
	})
	if acts {
		m.acted = now
	}
	sick, warns := m.status.Sick, m.warnsOfClock(now)
	m.mu.Unlock()
	if acts {
		m.hooks.Act(handover)
	}
	if sick != before.Sick || warns {
		m.clocks.AfterFunc(0, func() { m.logStatus(sick, before.Sick, warns) }) // the log may be on the disk that hangs
	}
}

// examine updates the status, and returns what is wrong at this moment.
func (m *Monitor) examine(now time.Time) (symptoms msg.Sickness) {
	if m.compareClocks(now).wrong {
		symptoms |= msg.WrongClock
	}
	if m.full.Load() {
		symptoms |= msg.FullDisk
	}
	m.status.Overloaded = now.Before(m.overloadedUntil)
	stalls := m.Operations.check()
	if stalls >= slowStalls {
		symptoms |= msg.SlowDisk
	}
	symptoms |= m.examineAccess(now)
	m.recovery.observe(symptoms, now)
	m.status.Sick, m.status.Strained = m.recovery.sick, stalls >= strainedStalls
	return symptoms
}

// examineAccess is the part of examine that compares this node's network and object store with those of the others.
func (m *Monitor) examineAccess(now time.Time) (symptoms msg.Sickness) {
	if !m.hasCluster {
		return 0
	}
	m.checkPaths(now)
	if m.hasBrokenNetwork() {
		symptoms |= msg.BrokenNetwork
	}
	if m.lacksStore(now) {
		symptoms |= msg.NoObjectStore
	}
	return symptoms
}

// warnsOfClock reports true once for each time that the clock stays unconfirmed.
func (m *Monitor) warnsOfClock(now time.Time) bool {
	if m.KnowsTime() || !m.hasCluster {
		m.confirmed = now
	}
	if m.confirmed.IsZero() || now.Sub(m.confirmed) < warnAfter {
		return false
	}
	m.confirmed = time.Time{}
	return true
}

func (m *Monitor) logStatus(sick, before msg.Sickness, unconfirmed bool) {
	if unconfirmed {
		m.log.Warn().Msg("no majority of the nodes agrees on the time, so this node deletes nothing by age and delivers no delayed " +
			"records: synchronize the clocks, or start the nodes that are down")
	}
	switch sick {
	case before:
	case 0:
		m.log.Info().Msg("this node is healthy again")
	case msg.NoObjectStore:
		m.log.Warn().Stringer("cause", sick).Msg("this node is sick: others reach the object store, and lead its tiered partitions " +
			"until it does; run `troupe storage check` on its machine")
	default:
		m.log.Warn().Stringer("cause", sick).Stringer("clock_ahead", m.ClockAhead().Round(time.Second)).
			Msg("this node is sick: healthy replicas, if there are any, lead its partitions until the cause is removed")
	}
}

// Status returns the status of this or another node. known is false if that has not reported lately.
func (m *Monitor) Status(node msg.NodeID) (s Status, known bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.statusOf(node)
}

func (m *Monitor) statusOf(node msg.NodeID) (s Status, known bool) {
	if node == m.node {
		return m.status, true
	}
	if h, ok := m.heard[node]; ok && m.clocks.Clock.Now().Sub(h.at) < msg.HealthReportLifetime {
		return h.Status, true
	}
	return Status{}, false
}

// Sickness is Status for those that need only Sick.
func (m *Monitor) Sickness(node msg.NodeID) (sick msg.Sickness, known bool) {
	s, known := m.Status(node)
	return s.Sick, known
}

// Fit reports whether a node is known to be a better leader than a sick one, leaving the object store aside.
func (m *Monitor) Fit(node msg.NodeID) bool {
	s, known := m.Status(node)
	return known && s.Sick.For(false) == 0 && !s.Strained
}

// Shared reports whether there are other nodes, and all of them report their health.
func (m *Monitor) Shared() bool { return m.shared.Load() }

// Clock returns the clock for the rest of the node. While the machine's time of day is wrong, it has that of the majority.
func (m *Monitor) Clock() clock.Clock { return &m.clocks }

// TrustsClock reports whether the node may delete by age and deliver delayed records.
func (m *Monitor) TrustsClock() bool { return m.clocks.trusted() }

// ClockAhead returns how far the machine's clock is ahead of the median of the nodes.
func (m *Monitor) ClockAhead() time.Duration { return m.clocks.verdict.Load().ahead }
