package msg

import (
	"testing"
	"time"
)

// In a rolling upgrade, a node with other times would vote while the lease of a node of the previous release lasts, or the other way round.
func TestReleasedTimesOfLeasesStay(t *testing.T) {
	if Tick != 100*time.Millisecond || ElectionTicks != 10 || LinkTimeout != time.Second {
		t.Errorf("got a tick of %v, %d for an election, and a link timeout of %v, want 100ms, 10 and 1s", Tick, ElectionTicks, LinkTimeout)
	}
}
