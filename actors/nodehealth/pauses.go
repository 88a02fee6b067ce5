package nodehealth

import (
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

const (
	// A node keeps pausing after repeatedPauses within pausesWithin, until it has had none for pauseMemory.
	repeatedPauses = 4
	pausesWithin   = 2 * time.Minute
	pauseMemory    = 45 * time.Second
)

// pauses has the times at which this process has last resumed, the oldest first.
type pauses [repeatedPauses]time.Time

func (p *pauses) add(now time.Time) {
	copy(p[:], p[1:])
	p[len(p)-1] = now
}

// KeepsPausing reports whether this process keeps standing still, while another node that runs has not once. Each pause erases the
// history of its paths, so that overload causes no election. No other check can therefore find such a node.
func (m *Monitor) KeepsPausing() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	first, last := m.network.pauses[0], m.network.pauses[repeatedPauses-1]
	if first.IsZero() || last.Sub(first) > pausesWithin || m.clocks.Clock.Now().Sub(last) > pauseMemory {
		return false
	}
	return slices.ContainsFunc(m.others, func(node msg.NodeID) bool {
		_, runs := m.statusOf(node)
		return runs && m.network.path(node).resumed.Before(first)
	})
}
