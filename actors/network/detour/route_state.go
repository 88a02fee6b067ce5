package detour

import "time"

const (
	checkInterval = 500 * time.Millisecond
	// bypassAfter is how long a node that can be reached may be without a route until a detour is opened. The servers redial every second.
	bypassAfter = 4 * time.Second
	// missingAfter is how long until that is a fault.
	missingAfter = 10 * time.Second
	// The pause between the probes of a bypassed listener begins at minProbePause. A listener may pass probes and still carry no route,
	// and each attempt interrupts clients. So the pause doubles with each return, until a direct route has lasted for stableAfter.
	minProbePause = 5 * time.Second
	maxProbePause = time.Hour
	stableAfter   = time.Minute
)

// routeState decides about the route to one node. It is a pure state machine. Its durations add up the intervals of the checks, so a
// stall of this node does not count.
type routeState struct {
	// unheard is how long there has been no route, and direct how long there has been one without a bypass.
	unheard, direct time.Duration
	// sinceDetour is the part of unheard since a detour was last called for.
	sinceDetour time.Duration
	// bypassed means that the route takes a detour only because the node's route listener can't be reached.
	bypassed bool
	probing  bool
	// sinceProbe is the time since the last probe or the start of the bypass. backoff is added to minProbePause.
	sinceProbe, backoff time.Duration
}

// check advances by checkInterval. It returns whether to open a detour, and whether to probe the listener and then call probed.
func (s *routeState) check(heard bool, patience time.Duration) (detour, probe bool) {
	if heard {
		s.resetUnheard()
	} else {
		s.unheard += checkInterval
		s.sinceDetour += checkInterval
	}
	s.direct += checkInterval
	if !heard || s.bypassed {
		s.direct = 0
	}
	if s.direct >= stableAfter {
		s.backoff = 0
	}
	if s.sinceDetour >= bypassAfter+patience {
		s.sinceDetour, detour = 0, true
	}
	if s.bypassed && !s.probing {
		s.sinceProbe += checkInterval
		probe = s.sinceProbe >= minProbePause+s.backoff
		s.probing = probe
	}
	return detour, probe
}

// resetUnheard gives the servers their full time to establish a route.
func (s *routeState) resetUnheard() { s.unheard, s.sinceDetour = 0, 0 }

// probed takes the result of a probe, and reports whether the bypass ends.
func (s *routeState) probed(responds bool) bool {
	s.probing, s.sinceProbe = false, 0
	if !responds || !s.bypassed {
		return false
	}
	s.bypassed, s.backoff = false, min(2*(minProbePause+s.backoff), maxProbePause)-minProbePause
	return true
}

// missing reports whether neither the servers nor a detour have brought a route about in their time.
func (s *routeState) missing(patience time.Duration) bool {
	return s.unheard >= missingAfter+2*patience
}
