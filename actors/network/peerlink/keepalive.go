package peerlink

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// keepalive detects dead links. Every PingInterval each side pings on both lanes, so that no lane is silent for long,
// and the other side answers the pings of the urgent lane. The link is dead if
//   - a reader has waited on a lane for DeadAfter without receiving a byte: the other side or the path from it is down;
//   - no ping has been answered for msg.PongTimeouts times DeadAfter: the path to the other side is down, or it no longer reads.
//
// Options.Patience extends the first limit, and pongsPatience times the second.
type keepalive struct {
	mu sync.Mutex
	// sent holds the times of the last pings, indexed by ping number modulo its length. last is the number of the
	// last ping; the first ping is 1. It covers the longest wait for a pong with 100,000 replicas.
	sent [600]time.Time
	last uint64
	// echo is when the latest answered ping was sent, zero before the first answer. replied is the number of that ping.
	echo      time.Time
	replied   uint64
	roundTrip time.Duration
	// trips are the round trips of the last answered pings, indexed by answers modulo its length.
	trips   [32]time.Duration
	answers int
	// lastAlive is the latest time at which the other side is known to have been reading: the value of echo, or the
	// start of the session before the first answer.
	lastAlive time.Time
	// reads holds, for each lane, the reader's steps at the last check that found them changed or the reader busy, and
	// the time of that check.
	reads [lanes]struct {
		steps uint64
		at    time.Time
	}
	// busy has a bit for each of the last checks, which is set if the urgent lane's reader was handling frames.
	busy uint8
}

func (p *keepalive) start(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lastAlive = now
	for i := range p.reads {
		p.reads[i].at = now
	}
}

// next returns the number of a ping that is about to be sent.
func (p *keepalive) next(now time.Time) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.last++
	p.sent[p.last%uint64(len(p.sent))] = now
	return p.last
}

// pongReceived handles the answer to a ping. Answers to unknown or very old pings are ignored.
func (p *keepalive) pongReceived(number uint64, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if number > p.last || number <= p.replied || p.last-number >= uint64(len(p.sent)) {
		return
	}
	at := p.sent[number%uint64(len(p.sent))]
	p.replied, p.echo, p.lastAlive, p.roundTrip = number, at, at, now.Sub(at)
	p.trips[p.answers%len(p.trips)] = p.roundTrip
	p.answers++
}

// pongsPatience is high because a side that still sends is alive. Its pongs are late when a reader is far behind, and the work that
// follows a broken link would put it further behind. If the path to it is down, it hears nothing, and ends the link itself.
const pongsPatience = 12

// check returns an error if the link is dead. steps are the current values of the lanes' readers.
func (p *keepalive) check(now time.Time, steps [lanes]uint64, deadAfter, patience time.Duration) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.busy = p.busy<<1 | uint8(1-steps[Urgent]%2)
	for l, n := range steps {
		h := &p.reads[l]
		if n != h.steps || n%2 == 0 {
			h.steps, h.at = n, now
		} else if silent := now.Sub(h.at); silent >= deadAfter+patience {
			return fmt.Errorf("nothing was heard on the %s lane for %v", Lane(l), silent.Round(time.Millisecond))
		}
	}
	if unanswered := now.Sub(p.lastAlive); unanswered >= msg.PongTimeouts*deadAfter+pongsPatience*patience {
		return fmt.Errorf("no ping got a response for %v", unanswered.Round(time.Millisecond))
	}
	return nil
}

// deadline returns when check fails unless the other side is heard.
func (p *keepalive) deadline(deadAfter, patience time.Duration) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	first := p.lastAlive.Add(msg.PongTimeouts*deadAfter + pongsPatience*patience)
	for _, h := range p.reads {
		if silent := h.at.Add(deadAfter + patience); silent.Before(first) {
			first = silent
		}
	}
	return first
}

// isBehind reports whether the urgent lane's reader has hardly waited for bytes lately.
func (p *keepalive) isBehind() bool {
	const busyChecks = 6
	p.mu.Lock()
	defer p.mu.Unlock()
	return bits.OnesCount8(p.busy) >= busyChecks
}

// latest returns when the latest answered ping was sent, and its round-trip time.
func (p *keepalive) latest() (echo time.Time, trip time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.echo, p.roundTrip
}

// shortestTrip returns the shortest of the recent round trips, or 0 before the first.
func (p *keepalive) shortestTrip() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Min(p.trips[:max(1, min(p.answers, len(p.trips)))])
}

// checkAndPing checks the link, sends pings, and schedules the next beat.
func (s *session) checkAndPing() {
	var patience time.Duration
	if s.o.Patience != nil {
		patience = s.o.Patience()
	}
	if err := s.keepalive.check(s.o.Clock.Now(), s.steps(), s.o.DeadAfter, patience); err != nil {
		s.fail(err)
		return
	}
	s.ping()
	// A beat may come a moment before the deadline, which must not add a whole interval to a failover.
	left := s.keepalive.deadline(s.o.DeadAfter, patience).Sub(s.o.Clock.Now())
	s.setTimer(min(clock.Period(s.o.Clock, s.o.PingInterval), left), s.checkAndPing)
}

func (s *session) ping() {
	now := s.o.Clock.Now()
	s.lastPing.Store(int64(now.Sub(s.begun)))
	number := s.keepalive.next(now)
	for _, st := range s.lanes {
		st.queue.setControl(ping, number)
	}
}

// pingIfOverdue lets the readers stand in for the timer. While all processors are busy, Go runs no timers of the one that marks for the
// garbage collector, which can take longer than a lease lasts.
func (s *session) pingIfOverdue(age time.Duration) {
	if last := s.lastPing.Load(); age-time.Duration(last) >= s.o.PingInterval*3/2 && s.lastPing.CompareAndSwap(last, int64(age)) {
		s.ping()
	}
}

func (s *session) steps() (steps [lanes]uint64) {
	for i, st := range s.lanes {
		steps[i] = st.reader.steps.Load()
	}
	return steps
}

// pingNumber decodes the payload of a ping or pong.
func pingNumber(payload []byte) (uint64, error) {
	if len(payload) != 8 {
		return 0, fmt.Errorf("a ping of %d bytes is none", len(payload))
	}
	return binary.BigEndian.Uint64(payload), nil
}
