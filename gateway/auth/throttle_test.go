package auth

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

var ingress = netip.MustParseAddr("10.0.0.1")

// siege has guessers try passwords until the test ends.
type siege struct {
	throttle
	checked atomic.Int64
}

// besiege starts guessers, each of which waits for its response for at most patience.
func besiege(t *testing.T, s *siege, guessers int, patience time.Duration, target func(guesser int) (netip.Addr, string)) {
	wrong := func() (bool, error) { s.checked.Add(1); return false, nil }
	var all sync.WaitGroup
	t.Cleanup(all.Wait)
	for i := range guessers {
		from, user := target(i)
		all.Go(func() {
			for t.Context().Err() == nil {
				ctx, cancel := context.WithTimeout(t.Context(), patience)
				_, _ = s.check(ctx, attempt{from: from, user: user, cached: wrong, verify: wrong})
				cancel()
			}
		})
	}
}

// authenticate returns how long a right password waits, in the time of the bubble.
func (s *siege) authenticate(t *testing.T, from netip.Addr, user string) time.Duration {
	t.Helper()
	right, began := func() (bool, error) { return true, nil }, s.clock.Now()
	if ok, err := s.check(t.Context(), attempt{from: from, user: user, cached: right, verify: right}); !ok || err != nil {
		t.Fatalf("the right password of %s: got %v, %v, want it accepted", user, ok, err)
	}
	return s.clock.Now().Sub(began)
}

func sameUser(int) (netip.Addr, string) { return ingress, "ann" }

func TestGuessingIsSlowHoweverItIsSpread(t *testing.T) {
	for name, tt := range map[string]struct {
		guessers, perSecond int
		patience            time.Duration
		target              func(int) (netip.Addr, string)
	}{
		"one connection":     {1, 2, time.Hour, sameUser},
		"many connections":   {300, maxGuessesPerSecond, time.Hour, sameUser},
		"abandoned attempts": {100, maxGuessesPerSecond, 200 * time.Millisecond, sameUser},
		"many users": {300, maxGuessesPerSecond, time.Hour, func(i int) (netip.Addr, string) {
			return ingress, fmt.Sprint("u", i)
		}},
		"many addresses": {200, maxGuessesPerSecond, time.Hour, func(i int) (netip.Addr, string) {
			return netip.AddrFrom4([4]byte{10, 1, 0, byte(i)}), "ann"
		}},
		"one IPv6 network": {200, maxGuessesPerSecond, time.Hour, func(i int) (netip.Addr, string) {
			return netip.AddrFrom16([16]byte{0: 0xfd, 15: byte(i)}), fmt.Sprint("u", i)
		}},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &siege{throttle: throttle{clock: clock.System()}}
			besiege(t, s, tt.guessers, tt.patience, tt.target)
			time.Sleep(10 * time.Second)
			if got, want := int(s.checked.Load()), maxFreeFailures+1+10*tt.perSecond; got > want {
				t.Errorf("%s: got %d guesses checked in 10 s, want at most %d", name, got, want)
			}
		})
	}
}

// A guesser who takes silence for a no must not get to try the cache of right passwords at will.
func TestGuessingIsSlowAtTheAddressOfTheUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &siege{throttle: throttle{clock: clock.System()}}
		s.authenticate(t, ingress, "ann")
		besiege(t, s, 50, 100*time.Millisecond, sameUser)
		time.Sleep(10 * time.Second)
		if got, want := int(s.checked.Load()), 2*(maxFreeFailures+1)+10*(maxGuessesPerSecond+maxSharedGuessesPerSecond); got > want {
			t.Errorf("got %d guesses checked in 10 s, want at most %d", got, want)
		}
		if got, want := s.authenticate(t, ingress, "ann"), 50*sharedPause(0); got > want {
			t.Errorf("ann has waited %v, want at most %v", got, want)
		}
	})
}

func TestRightPasswordsPassGuessers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &siege{throttle: throttle{clock: clock.System()}}
		s.authenticate(t, ingress, "ann")
		besiege(t, s, 80, time.Hour, sameUser)
		time.Sleep(10 * time.Second)
		queueOf := func(from netip.Addr) *queue { return s.addresses.find(maphash.Comparable(queueSeed, networkOf(from))) }
		elsewhere := ingress
		for queueOf(elsewhere) == queueOf(ingress) {
			elsewhere = elsewhere.Next()
		}
		for _, tt := range []struct {
			from netip.Addr
			user string
			want time.Duration
		}{
			{ingress, "ann", sharedPause(0)},
			{elsewhere, "ann", 2 * userPause(0)},
			{ingress, "bob", drainTime + time.Second},
			{ingress, "bob", sharedPause(0)},
		} {
			if got := s.authenticate(t, tt.from, tt.user); got > tt.want {
				t.Errorf("%s at %s has waited %v, want at most %v", tt.user, tt.from, got, tt.want)
			}
		}
	})
}

// The virtual clock stands still, so the pause after the last failure does not end.
func TestAllMechanismsShareTheThrottle(t *testing.T) {
	a := scramAuthority(t, scramCluster(t))
	a.logins.throttle.clock = clock.NewVirtual(time.Unix(1e9, 0))
	for range maxFreeFailures + 1 {
		if _, err := scramClient(a, "ann", "wrong", same); err != errCredentials {
			t.Fatalf("got %v, want %v", err, errCredentials)
		}
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := a.LoginWithPassword(ended, netip.Addr{}, "ann", "secret"); !errors.Is(err, context.Canceled) {
		t.Errorf("a password after wrong SCRAM proofs: got %v, want it to wait", err)
	}
}

func TestRecentSetIsBounded(t *testing.T) {
	var set recent[int]
	for i := range recentSize + 10 {
		set.add(i)
	}
	if got := len(set.members); got != recentSize || !set.has(recentSize+9) {
		t.Errorf("got %d members, want %d with the last one", got, recentSize)
	}
}
