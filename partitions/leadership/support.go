package leadership

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// support is the part of a lease that rests on promises. Its methods may be called without the Core, which may be stuck.
type support struct {
	backers atomic.Pointer[backers]

	mu sync.Mutex
	// number is that of the round whose promises count.
	number uint64
	// asked has a release for each member that may have promised in this term, which announce sends.
	asked    []Notice
	announce func(Notice)
}

// backers are the sessions of the voters that have promised. They are never modified.
type backers struct {
	sessions []Session
	needed   int // for a majority with the leader; from 1 to len(sessions)
	lasts    time.Duration
	// cutoff, unless it is zero, is the time after which pings don't count.
	cutoff time.Time
}

// supportedUntil returns until when pings allow the leader to serve, or zero.
func (s *support) supportedUntil() time.Time {
	for {
		b := s.backers.Load()
		if b == nil {
			return time.Time{}
		}
		if until := b.until(); s.backers.Load() == b { // else a ping may be from after a release
			return until
		}
	}
}

func (b *backers) until() time.Time {
	echoes := make([]time.Time, 0, 8)
	for _, s := range b.sessions {
		echoes = append(echoes, s.Echo())
	}
	slices.SortFunc(echoes, time.Time.Compare)
	heard := echoes[len(echoes)-b.needed]
	if heard.IsZero() {
		return heard
	}
	if !b.cutoff.IsZero() && heard.After(b.cutoff) {
		heard = b.cutoff
	}
	return heard.Add(b.lasts)
}

// noteAsked keeps the release for a member, before that is asked for a promise.
func (s *support) noteAsked(release Notice) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asked = append(slices.DeleteFunc(s.asked, func(n Notice) bool { return n.To == release.To }), release)
}

// setBackers has pings count, unless the promises with that number were released.
func (s *support) setBackers(b *backers, number uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.number == number {
		s.backers.Store(b)
	}
}

func (s *support) currentNumber() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.number
}

// nextRound stops counting pings, and returns the number with which heartbeats end the promises.
func (s *support) nextRound() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.backers.Store(nil)
	s.number++
	return s.number
}

// releaseStuck stops counting further pings, and then releases the members.
func (s *support) releaseStuck(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if b := s.backers.Load(); b != nil && b.cutoff.IsZero() {
		s.backers.Store(&backers{b.sessions, b.needed, b.lasts, now})
	}
	s.sendReleases(s.number)
	s.number++
}

// releaseForGood tells the members that the lease is over. The rest of it must have ended.
func (s *support) releaseForGood() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.backers.Store(nil)
	s.sendReleases(lastNumber)
	s.asked = nil
}

func (s *support) sendReleases(number uint64) {
	for _, n := range s.asked {
		n.Number = number
		s.announce(n)
	}
}
