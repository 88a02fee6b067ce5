//troupe:norace

package detour

import (
	"testing"
	"time"
)

// timeUntil returns the time of the first check after which holds is true, or 0 if there is none in two hours.
func timeUntil(s *routeState, heard bool, patience time.Duration, holds func(detour, probe bool) bool) time.Duration {
	for passed := checkInterval; passed < 2*time.Hour; passed += checkInterval {
		if holds(s.check(heard, patience)) {
			return passed
		}
	}
	return 0
}

func opensDetour(detour, _ bool) bool { return detour }
func probes(_, probe bool) bool       { return probe }

func TestLostRouteGetsDetoursAndIsThenMissing(t *testing.T) {
	for _, patience := range []time.Duration{0, 20 * time.Second} {
		s := &routeState{}
		for range 2 {
			if got, want := timeUntil(s, false, patience, opensDetour), bypassAfter+patience; got != want || s.missing(patience) {
				t.Errorf("got a detour after %s (missing: %v), want one after %s, before it is missing", got, s.missing(patience), want)
			}
		}
		if got := timeUntil(s, false, patience, func(_, _ bool) bool { return s.missing(patience) }); got != missingAfter-2*bypassAfter {
			t.Errorf("got a missing route %s after the second detour, want %s", got, missingAfter-2*bypassAfter)
		}
		if got := timeUntil(s, true, patience, func(detour, probe bool) bool { return detour || probe || s.missing(patience) }); got != 0 {
			t.Errorf("got an action or a fault after %s of a working route, want none", got)
		}
	}
}

func TestListenerThatOnlyPassesProbesIsTriedLessAndLess(t *testing.T) {
	s := &routeState{}
	bypass := func(want time.Duration) {
		t.Helper()
		s.bypassed = true
		for _, responds := range []bool{false, true} {
			got := timeUntil(s, true, 0, probes)
			ended := s.probed(responds)
			if got != want || ended != responds {
				t.Errorf("got a probe after %s that ended the bypass: %v, want %s and %v", got, ended, want, responds)
			}
		}
	}
	bypass(minProbePause)
	bypass(2 * minProbePause)
	bypass(4 * minProbePause)
	timeUntil(s, true, 0, probes) // the direct route lasts
	bypass(minProbePause)
}
