package nodehealth

import "github.com/troupe/troupe/actors/msg"

// overloadMemory is how long Status.Overloaded outlasts an overload. No verdict here depends on that flag. It is for operators, the pacing
// of producers, and nodes of 0.5.0, which need it for as long as the history by which they judge disks and paths.
const overloadMemory = msg.HealthHistory

// NoteOverload sets Status.Overloaded for a while, from the next check on.
func (m *Monitor) NoteOverload() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.overloadedUntil = m.clocks.Clock.Now().Add(overloadMemory)
}

// Overloaded returns Status.Overloaded of a node.
func (m *Monitor) Overloaded(node msg.NodeID) bool {
	s, _ := m.Status(node)
	return s.Overloaded
}
