package nodehealth

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

const (
	// After doubtChecks without a successful probe of the object store, the other nodes probe it too. After lostChecks, this node is sick
	// if one of them succeeds.
	doubtChecks, lostChecks = 8, int(msg.StoreLost / checkInterval)
	// proofLifetime is how long a probe counts from its beginning. It is shorter than lostChecks, so one from before an outage never does.
	proofLifetime = 4 * time.Second
)

// storeAccess is what a node's probes have shown of the object store.
type storeAccess struct {
	// unproven is set from the beginning of a probe until one succeeds, so that hanging counts like failing. checks have passed since.
	unproven bool
	checks   int
	// proven is when the last successful probe began, and doubted when Status.StoreFails was last set.
	proven, doubted time.Time
}

// ProbeStore runs a probe of the object store, and returns its error. Calls must not overlap.
func (m *Monitor) ProbeStore(probe func() error) error {
	began := m.clocks.Clock.Now()
	m.mu.Lock()
	m.store.unproven = true
	m.mu.Unlock()
	if err := probe(); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.store = storeAccess{proven: began, doubted: m.store.doubted}
	return nil
}

// SetStoreMissing takes the place of ProbeStore on a node without an object store. missing means that it needs one.
func (m *Monitor) SetStoreMissing(missing bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if missing != m.store.unproven {
		m.store = storeAccess{unproven: missing}
	}
}

// lacksStore updates the status, and reports whether this node can't reach the object store while another one can.
func (m *Monitor) lacksStore(now time.Time) bool {
	s := &m.store
	if s.unproven {
		s.checks++
	}
	m.status.StoreFails = s.checks >= doubtChecks
	if m.status.StoreFails {
		s.doubted = now
	}
	// Without the probation, the first node to notice the end of an outage would get all leaders.
	m.status.StoreWorks = now.Sub(s.proven) < proofLifetime && now.Sub(s.doubted) >= msg.FirstProbation
	return s.checks >= lostChecks && m.anyOther(func(s Status) bool { return s.StoreWorks })
}

// anyOther reports whether another node has lately reported such a status.
func (m *Monitor) anyOther(has func(Status) bool) bool {
	return slices.ContainsFunc(m.others, func(node msg.NodeID) bool {
		s, known := m.statusOf(node)
		return known && has(s)
	})
}

// StoreInDoubt reports whether another node can't reach the object store. This one should then probe it every second.
func (m *Monitor) StoreInDoubt() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.anyOther(func(s Status) bool { return s.StoreFails })
}

// ReachesStore returns Status.StoreWorks of a node.
func (m *Monitor) ReachesStore(node msg.NodeID) bool {
	s, _ := m.Status(node)
	return s.StoreWorks
}
