package nodehealth

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// overloadMemory is how long Status.Overloaded outlasts an overload. No verdict here depends on that flag. It is for operators, and the
// pacing of producers.
const overloadMemory = msg.HealthHistory

// NoteOverload sets Status.Overloaded for a while, from the next check on.
func (m *Monitor) NoteOverload() {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.clocks.Clock.Now()
	if !m.status.Overloaded {
		m.overloadedSince = now
	}
	m.overloadedUntil = now.Add(overloadMemory)
}

// OverloadedFor returns how long this node has had Status.Overloaded without a pause, or 0.
func (m *Monitor) OverloadedFor() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.status.Overloaded {
		return 0
	}
	return m.clocks.Clock.Now().Sub(m.overloadedSince)
}

// Overloaded returns Status.Overloaded of a node.
func (m *Monitor) Overloaded(node msg.NodeID) bool {
	s, _ := m.Status(node)
	return s.Overloaded
}
