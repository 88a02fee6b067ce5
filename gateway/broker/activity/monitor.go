package activity

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

const (
	// Window is how many samples a report covers. A sample is taken each second.
	Window = 5
	// lingerSamples is for how long a measurement continues after the last report.
	lingerSamples = 60
	// Slow is the duration from which a request counts as slow.
	Slow = 100 * time.Millisecond
)

// Options configure a Monitor.
type Options struct {
	Clock clock.Clock
	// Partitions returns the traffic of the node's partitions since its last call.
	Partitions func() []msg.PartitionTraffic
	// Rejected counts writes to a topic that have failed. The topic may not exist.
	Rejected func(topic string, writes int)
}

// Monitor measures the activity of one node. It is safe for concurrent use.
type Monitor struct {
	o Options
	// current is nil while nobody asks for reports.
	current atomic.Pointer[measurement]

	// mu is held for samples and reports, never for requests.
	mu      sync.Mutex
	sources []func()
}

// measurement is all that a Monitor holds while it measures.
type measurement struct {
	clients table[Client]
	inboxes table[Inbox]
	commits commits
	// newInboxes have asked for a place in a crowded table since the last sample.
	newInboxes atomic.Int64
	// node has the slow requests.
	node Counters

	// Guarded by the Monitor's mu.
	samples    int
	sampled    time.Time
	lengths    [Window]time.Duration
	partitions [Window][]msg.PartitionTraffic
	unasked    int    // samples since the last report
	encoded    []byte // the report of this sample, once it was requested
}

// New returns a Monitor that does not measure yet.
func New(o Options) *Monitor { return &Monitor{o: o} }

// BeforeSample has f called when a measurement begins and before each sample, for counts that have to be polled.
func (m *Monitor) BeforeSample(f func()) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sources = append(m.sources, f)
}

func (m *Monitor) measurement() *measurement {
	if m == nil {
		return nil
	}
	return m.current.Load()
}

// Measuring reports whether requests are counted at the moment.
func (m *Monitor) Measuring() bool { return m.measurement() != nil }

// Report returns an encoded Report, which must not be changed. It begins a measurement if none runs, and is empty then.
func (m *Monitor) Report() []byte {
	m.mu.Lock()
	defer m.mu.Unlock()
	s := m.current.Load()
	if s == nil {
		// What the sources have counted until now belongs to no sample.
		m.poll()
		s = &measurement{sampled: m.o.Clock.Now()}
		m.current.Store(s)
		m.o.Clock.AfterFunc(time.Second, m.sample)
	}
	s.unasked = 0
	if s.encoded == nil {
		s.encoded = s.report().encode()
	}
	return s.encoded
}

func (m *Monitor) poll() []msg.PartitionTraffic {
	for _, f := range m.sources {
		f()
	}
	return m.o.Partitions()
}

func (m *Monitor) sample() {
	m.mu.Lock()
	defer m.mu.Unlock()
	s, now := m.current.Load(), m.o.Clock.Now()
	s.unasked++
	if s.unasked > lingerSamples {
		m.current.Store(nil)
		s.clients.clear() // idle connections still refer to their counters, and so to s
		s.inboxes.clear()
		s.partitions, s.encoded = [Window][]msg.PartitionTraffic{}, nil
		return
	}
	s.newInboxes.Store(0)
	push(&s.partitions, m.poll())
	push(&s.lengths, now.Sub(s.sampled))
	s.clients.sample()
	s.inboxes.sample()
	s.node.sample()
	s.samples++
	s.sampled, s.encoded = now, nil
	m.o.Clock.AfterFunc(time.Second, m.sample)
}

// push adds the latest value to the front of a window.
func push[T any](window *[Window]T, latest T) {
	copy(window[1:], window[:])
	window[0] = latest
}

// Rejected counts writes to a topic whose client gets an error, also while nothing is measured. Clients retry after a change of leader
// as a matter of course, so that does not count.
func (m *Monitor) Rejected(topic string, writes int, err error) {
	if m != nil && !errors.Is(err, kerr.NotLeaderForPartition) && !errors.Is(err, kerr.LeaderNotAvailable) {
		m.o.Rejected(topic, writes)
	}
}

// Appended counts where an append has spent its time since it arrived, if it was slow. It must have its outcome.
func (m *Monitor) Appended(a *msg.Append, arrived time.Time) {
	s := m.measurement()
	if s == nil {
		return
	}
	now := m.o.Clock.Now()
	took := now.Sub(arrived)
	if took < Slow {
		return
	}
	// The stamps are times of day, so they are kept within the duration, in case the clock was set.
	since := func(stamp int64, limit time.Duration) time.Duration {
		if stamp == 0 {
			return 0
		}
		return min(max(now.Sub(time.UnixMilli(stamp)), 0), limit)
	}
	proposed := since(a.ProposedAt, took)
	synced := since(a.SyncedAt, proposed)
	s.node.Add(SlowRequests, 1)
	s.node.addTime(QueueTime, took-proposed)
	s.node.addTime(DiskTime, proposed-synced)
	s.node.addTime(ReplicationTime, synced)
}

// Read counts a read of logs that has just ended, if it was slow. Waiting for new records must not be part of it.
func (m *Monitor) Read(began time.Time) {
	s := m.measurement()
	if s == nil {
		return
	}
	if took := m.o.Clock.Now().Sub(began); took >= Slow {
		s.node.Add(SlowRequests, 1)
		s.node.addTime(DiskTime, took)
	}
}
