package nodehealth

import "time"

const (
	// A node keeps pausing after repeatedPauses within pausesWithin, until it has had none for pauseMemory.
	repeatedPauses = 4
	pausesWithin   = 90 * time.Second
	pauseMemory    = 30 * time.Second
)

// pauses has the times at which this process has last resumed, the oldest first.
type pauses [repeatedPauses]time.Time

func (p *pauses) add(now time.Time) {
	copy(p[:], p[1:])
	p[len(p)-1] = now
}

// PausesAlone reports whether this process keeps standing still, while most other nodes that run have not once. Each pause erases the
// history of its paths, so that overload causes no election. No other check can therefore find such a node.
func (m *Monitor) PausesAlone() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	first, last := m.network.pauses[0], m.network.pauses[repeatedPauses-1]
	if first.IsZero() || last.Sub(first) > pausesWithin || m.clocks.Clock.Now().Sub(last) > pauseMemory {
		return false
	}
	calm, paused := 0, 0
	for _, node := range m.others {
		switch _, runs := m.statusOf(node); {
		case !runs:
		case m.network.path(node).resumed.Before(first):
			calm++
		default:
			paused++
		}
	}
	return calm > paused
}
