package nodehealth

import (
	"testing"
	"time"
)

func TestStartWithRightClocksReportsNoUnconfirmedClock(t *testing.T) {
	v, all := start(0, 0, 0)
	for range 2000 {
		for _, m := range all {
			if s, _ := m.Status(0); s.ClockUnconfirmed {
				t.Fatalf("node %d after %s: got an unconfirmed clock, want none", m.node, v.Passed())
			}
		}
		v.Advance(time.Millisecond)
	}
}

func TestClockIsUnconfirmedIfNoOtherNodeEverResponds(t *testing.T) {
	v, all := start(0, 0, 0)
	all[1].down, all[2].down = true, true
	v.Advance(longestTrip + checkInterval)
	if got := all[0].verdict(); got != "U" {
		t.Errorf("got the verdict %q, want U", got)
	}
}
