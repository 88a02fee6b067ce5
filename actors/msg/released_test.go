package msg

import (
	"testing"
	"time"
)

// In a rolling upgrade, a node with other times would vote while the lease of a node of the previous release lasts, or the other way round.
//
//troupe:norace
func TestReleasedTimesOfLeasesStay(t *testing.T) {
	got := [...]time.Duration{Tick, ElectionTicks * Tick, LeaseTicks * Tick, WithholdTicks * Tick, LinkTimeout}
	want := [...]time.Duration{100 * time.Millisecond, time.Second, 800 * time.Millisecond, 900 * time.Millisecond, time.Second}
	if got != want {
		t.Errorf("tick, election timeout, lease, withheld vote and link timeout: got %v, want %v", got, want)
	}
}
