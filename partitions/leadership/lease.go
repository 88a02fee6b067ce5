package leadership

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
	// byPings takes the place of until while the group is quiesced. Members then send no answers, and the pings between nodes count.
	byPings atomic.Pointer[pingLease]
	// moves is set from before a leadership transfer until the new leader is known or the transfer has failed, and at
	// the new leader until it can serve.
	moves atomic.Bool
	support
}

// pingLease is the lease of a quiesced leader. It is never modified.
type pingLease struct {
	phase pingPhase
	until func() time.Time
	// limit is when the lease ends whatever the pings say, unless they renew it.
	limit time.Time
}

type pingPhase uint8

const (
	pingsPending pingPhase = iota // the leader has yet to handle the messages that came before it quiesced
	pingsRenew
	pingsHeld // a message has arrived that will wake the leader
)

func (p *pingLease) end() time.Time {
	if p.phase == pingsRenew {
		return p.until()
	}
	return earlier(p.limit, p.until())
}

var _ msg.Lease = (*lease)(nil)

// Until returns when the lease expires.
func (l *lease) Until() time.Time {
	for p := l.byPings.Load(); p != nil; p = l.byPings.Load() {
		if end := p.end(); l.byPings.Load() == p { // else a ping may be from after HoldQuiesced
			return end
		}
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
	for p := l.byPings.Load(); p != nil && p.phase != pingsHeld; p = l.byPings.Load() {
		held := pingLease{pingsHeld, p.until, p.limit}
		if p.phase == pingsRenew {
			held.limit = p.until()
		}
		l.byPings.CompareAndSwap(p, &held)
	}
}

// quiesce has the lease depend on pings. They renew it only after settle, as a message may already wait that will wake the
// leader. Until then it ends as given.
func (l *lease) quiesce(byPings func() time.Time, until time.Time) {
	l.byPings.Store(&pingLease{pingsPending, byPings, until})
}

// settle is called when the leader has handled all messages that came before it quiesced.
func (l *lease) settle() {
	if p := l.byPings.Load(); p != nil && p.phase == pingsPending {
		l.byPings.CompareAndSwap(p, &pingLease{phase: pingsRenew, until: p.until})
	}
}

// renew sets a new end of the lease, which may be earlier.
func (l *lease) renew(until time.Time) { l.until.Store(int64(until.Sub(l.base))) }

// end ends the lease for good, as the term is over.
func (l *lease) end() {
	l.until.Store(0)
	l.byPings.Store(nil)
	l.releaseForGood()
}
