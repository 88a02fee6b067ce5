package nodehealth

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// An overloaded node is late with everything, and moving its leaders would only add to the load. So for a while neither its paths are
// blamed nor a disk whose operations end, and leaders wait for its replicas.
const (
	// overloadMemory is how long Status.Overloaded outlasts an overload: as long as the history by which disks and paths are judged.
	overloadMemory = 32 * checkInterval
	// A lasting overload must not hide a fault, which may even be its cause. So an excuse ends after leastExcuse, or on a node with more
	// than 10,000 replicas after a few times what one write to each of them takes.
	leastExcuse      = time.Minute
	excusePerReplica = 6 * time.Millisecond
)

// excuse is the time in which overload has explained a symptom.
type excuse struct{ since, last time.Time }

// holds notes the symptom of an overloaded node, and reports whether it is still excused.
func (e *excuse) holds(now time.Time, longest time.Duration) bool {
	if now.Sub(e.last) > overloadMemory {
		e.since = now
	}
	e.last = now
	return now.Sub(e.since) < longest
}

// LongestExcuse returns for how long overload may explain a symptom on this node.
func (m *Monitor) LongestExcuse() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.longestExcuse()
}

func (m *Monitor) longestExcuse() time.Duration {
	if m.hooks.Replicas == nil {
		return leastExcuse
	}
	return max(leastExcuse, time.Duration(m.hooks.Replicas())*excusePerReplica)
}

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
