package nodehealth

import (
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// namedFor is how long operators are told after the last symptom. A node without leaders has none, so it outlasts their first return.
const namedFor = 2 * msg.StallProbation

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
	m.stalls.until = clock.Later(m.stalls.until, m.clocks.Clock.Now().Add(lasts))
}

// NoteResignation sets Status.Stalled for msg.StallProbation, and LeadersStall for longer.
func (m *Monitor) NoteResignation() {
	m.NoteStall(msg.StallProbation)
	m.mu.Lock()
	defer m.mu.Unlock()
	s, now, lasts := &m.stalls, m.clocks.Clock.Now(), namedFor
	if since := now.Sub(s.resigned); since >= msg.StallProbation && since < msg.RelapseWithin {
		lasts = msg.RelapseWithin // leaders return later after a relapse
	}
	s.resigned, s.namedUntil = now, clock.Later(s.namedUntil, now.Add(lasts))
}

// NoteBacklog sets LeadersStall for a while. Unlike a stall, it has no effect on who leads.
func (m *Monitor) NoteBacklog() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.stalls.namedUntil = clock.Later(m.stalls.namedUntil, m.clocks.Clock.Now().Add(namedFor))
}

// LeadersStall reports whether leaders of this node have lately resigned, or waited many seconds for their commits.
func (m *Monitor) LeadersStall() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.clocks.Clock.Now().Before(m.stalls.namedUntil)
}

// Stalled returns Status.Stalled of a node.
func (m *Monitor) Stalled(node msg.NodeID) bool {
	s, _ := m.Status(node)
	return s.Stalled
}
