package leadership

import (
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// lease is a leader's right to answer as one, in one term. Its followers don't vote for another candidate before an
// election timeout has passed since they last heard the leader. So what a majority of them has answered determines
// until when there can be no other leader. The package documentation says what that assumes.
//
// Views hold the lease, and see it renewed without being published again.
type lease struct {
	base  time.Time    // when the term began here
	until atomic.Int64 // nanoseconds since base; 0: expired
	// moves is set from before a leadership transfer until the new leader is known or the transfer has failed, and at
	// the new leader until it can serve.
	moves atomic.Bool
	support
}

var _ msg.Lease = (*lease)(nil)

// Until returns when the lease expires.
func (l *lease) Until() time.Time {
	supported := l.supportedUntil() // first, as until is renewed before the support ends
	return clock.Later(supported, l.base.Add(time.Duration(l.until.Load())))
}

// Moves implements msg.Lease.
func (l *lease) Moves() bool { return l.moves.Load() }

// renew sets a new end of the lease, which may be earlier.
func (l *lease) renew(until time.Time) { l.until.Store(int64(until.Sub(l.base))) }

// end ends the lease for good, as the term is over.
func (l *lease) end() {
	l.until.Store(0)
	l.releaseForGood()
}
