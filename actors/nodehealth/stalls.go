package nodehealth

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// leaderStalls is what the node's leaders have said of commits that did not come.
type leaderStalls struct {
	// until is when Status.Stalled ends.
	until time.Time
	// resigned is when a leader has last resigned. Operators are told until namedUntil.
	resigned, namedUntil time.Time
}

// NoteStall sets Status.Stalled for at least that long.
func (m *Monitor) NoteStall(lasts time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stalls.until = later(m.stalls.until, m.clocks.Clock.Now().Add(lasts))
}

// NoteResignation sets Status.Stalled for msg.StallProbation, and Resigned for longer.
func (m *Monitor) NoteResignation() {
	m.NoteStall(msg.StallProbation)
	m.mu.Lock()
	defer m.mu.Unlock()
	// A node without leaders shows no symptom. So the fault lasts until they have returned, which takes longer after a relapse.
	s, now, lasts := &m.stalls, m.clocks.Clock.Now(), 2*msg.StallProbation
	if since := now.Sub(s.resigned); since >= msg.StallProbation && since < msg.RelapseWithin {
		lasts = msg.RelapseWithin
	}
	s.resigned, s.namedUntil = now, later(s.namedUntil, now.Add(lasts))
}

// Resigned returns how long ago a leader of this node has last resigned, and whether that is still a fault.
func (m *Monitor) Resigned() (ago time.Duration, lately bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := m.clocks.Clock.Now()
	return now.Sub(m.stalls.resigned), now.Before(m.stalls.namedUntil)
}

// Stalled returns Status.Stalled of a node.
func (m *Monitor) Stalled(node msg.NodeID) bool {
	s, _ := m.Status(node)
	return s.Stalled
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
