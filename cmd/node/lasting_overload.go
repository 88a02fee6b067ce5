package node

import "time"

// longestBurst is how long a node may be overloaded before operators are told.
const longestBurst = time.Minute

// overloadPeriod tells a lasting overload from a burst. Only the monitor's calls of Node.defects use it, one at a time.
type overloadPeriod struct{ since time.Time }

// observe reports whether the node has been overloaded at every call for longestBurst.
func (p *overloadPeriod) observe(overloaded bool, now time.Time) bool {
	if !overloaded {
		p.since = time.Time{}
		return false
	}
	if p.since.IsZero() {
		p.since = now
	}
	return now.Sub(p.since) >= longestBurst
}
