package replica

import (
	"sync/atomic"
	"time"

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
	// quiescedUntil takes the place of until while the group is quiesced. Members then send no answers, and the pings
	// between nodes count.
	quiescedUntil atomic.Pointer[func() time.Time]
	// limit is when a quiesced leader's lease ends whatever the pings say, in nanoseconds since base; 0: they alone count. It
	// is negative until the leader has handled all messages that came before it quiesced (settle).
	limit atomic.Int64
	// moves is set from before a leadership transfer until the new leader is known or the transfer has failed, and at
	// the new leader until it can serve.
	moves atomic.Bool
	support
}

var _ msg.Lease = (*lease)(nil)

// Until returns when the lease expires.
func (l *lease) Until() time.Time {
	if f := l.quiescedUntil.Load(); f != nil {
		until := (*f)()
		if limit := l.limit.Load(); limit != 0 {
			return l.base.Add(min(time.Duration(max(limit, -limit)), until.Sub(l.base)))
		}
		return until
	}
	supported := l.supportedUntil() // first, as until is renewed before the support ends
	return later(supported, l.base.Add(time.Duration(l.until.Load())))
}

// Moves implements msg.Lease.
func (l *lease) Moves() bool { return l.moves.Load() }

// HoldQuiesced keeps the lease of a quiesced leader from being renewed by further pings. It is called as soon as a message
// from another member arrives, which will wake the leader, on any goroutine: a member may send that because it does not
// hear its leader, and vote for another one before a busy leader has handled the message.
func (l *lease) HoldQuiesced() {
	f := l.quiescedUntil.Load()
	if f == nil {
		return
	}
	if limit := l.limit.Load(); limit < 0 && l.limit.CompareAndSwap(limit, -limit) {
		return
	}
	l.limit.CompareAndSwap(0, max(1, int64((*f)().Sub(l.base))))
}

// quiesce has the lease depend on pings. They renew it only after settle, as a message may already wait that will wake the
// leader. Until then it ends as given.
func (l *lease) quiesce(byPings func() time.Time, until time.Time) {
	l.limit.Store(min(-1, -int64(until.Sub(l.base))))
	l.quiescedUntil.Store(&byPings)
}

// settle is called when the leader has handled all messages that came before it quiesced.
func (l *lease) settle() {
	if limit := l.limit.Load(); limit < 0 {
		l.limit.CompareAndSwap(limit, 0)
	}
}

// renew sets a new end of the lease, which may be earlier.
func (l *lease) renew(until time.Time) { l.until.Store(int64(until.Sub(l.base))) }

// end ends the lease for good, as the term is over.
func (l *lease) end() {
	l.until.Store(0)
	l.quiescedUntil.Store(nil)
	l.releaseForGood()
}
