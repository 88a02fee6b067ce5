package auth

import (
	"context"
	"fmt"
	"hash/maphash"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

const (
	// maxFreeFailures is how many wrong passwords a queue checks without a pause. It counts anew after forgetFailuresAfter without any.
	maxFreeFailures     = 10
	forgetFailuresAfter = time.Minute
	// maxGuessesPerSecond limits the wrong passwords that a node checks for an address, and for a user name. Other attempts wait.
	maxGuessesPerSecond = 20
	// maxSharedGuessesPerSecond is the same for a user name at an address from which that user has authenticated. It is higher, so
	// that guessers who wait for their responses queue up behind the other limit, and not in front of the user.
	maxSharedGuessesPerSecond = 50
	// An address pauses for longestPause, or less if its queue would then take longer than drainTime.
	longestPause = 500 * time.Millisecond
	drainTime    = 5 * time.Second
	// queuesPerKind bounds the memory. Keys share a queue by a hash that clients can't compute.
	queuesPerKind = 4096
)

// throttle slows down password guessing, in all protocols. It never rejects a password unchecked, so there is no lockout.
//
// Delaying the response to a wrong password is not enough: a guesser opens more connections, or takes silence for a no. So attempts
// wait before their check, right ones too, in queues that check one at a time and pause after a failure:
//
//	user has authenticated ──yes──▶ queue of this user ──right──▶ done
//	from this address?              at this address
//	      │ no                            │ wrong, or not cached
//	      ▼                               ▼
//	queue of the address ──▶ queue of the user name ──▶ done
//
// A user who has authenticated from an address passes those who guess from it. The exception is a guesser of the same name that
// abandons its attempts: nothing tells the two apart, so both wait.
//
// An address has one password hashed at a time, so addresses take turns at the hasher. The connections that wait are bounded by
// their listeners (actors/network/unverified), which end an attempt's context when they close its connection.
type throttle struct {
	clock                    clock.Clock
	shared, addresses, users queues
	// authenticated has the users that have authenticated, each with the address.
	authenticated recent[userAt]
}

// userAt is a user name, as a hash, at an address.
type userAt struct {
	user    uint64
	network netip.Prefix
}

var queueSeed = maphash.MakeSeed()

// networkOf returns what counts as one address. An IPv6 client chooses the last 64 bits of its own.
func networkOf(from netip.Addr) netip.Prefix {
	from = from.Unmap()
	network, _ := from.Prefix(min(from.BitLen(), 64)) // fails only for more bits than the address has
	return network
}

// attempt is a password, or the proof of one, to be checked.
type attempt struct {
	from netip.Addr
	user string
	// cached is verify without expensive hashing. It may miss a right password.
	cached, verify func() (right bool, err error)
}

// check reports whether an attempt is right, once it is its turn. An error means that it was not checked.
func (t *throttle) check(ctx context.Context, a attempt) (right bool, err error) {
	at := userAt{maphash.String(queueSeed, a.user), networkOf(a.from)}
	if t.authenticated.has(at) {
		shared := t.shared.find(maphash.Comparable(queueSeed, at))
		if right, err := shared.run(ctx, t.clock, sharedPause, a.cached); right || err != nil {
			return right, err
		}
	}
	right, err = t.addresses.find(maphash.Comparable(queueSeed, at.network)).run(ctx, t.clock, addressPause, func() (bool, error) {
		return t.users.find(at.user).run(ctx, t.clock, userPause, a.verify)
	})
	if right {
		t.authenticated.add(at)
	}
	return right, err
}

func sharedPause(int) time.Duration { return time.Second / maxSharedGuessesPerSecond }
func userPause(int) time.Duration   { return time.Second / maxGuessesPerSecond }

func addressPause(waiting int) time.Duration {
	return max(time.Second/maxGuessesPerSecond, min(longestPause, drainTime/time.Duration(waiting+1)))
}

// queues are made when they are first needed.
type queues struct {
	mu  sync.Mutex
	all map[uint64]*queue
}

func (s *queues) find(hash uint64) *queue {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all == nil {
		s.all = map[uint64]*queue{}
	}
	index := hash % queuesPerKind
	if s.all[index] == nil {
		s.all[index] = &queue{turn: newSlots(1)}
	}
	return s.all[index]
}

// queue runs checks one at a time, in the order of their arrival.
type queue struct {
	turn    slots
	waiting atomic.Int32

	// Guarded by turn.
	failures int
	failedAt time.Time
}

// run runs a check in its turn. After a failure it returns at once, and the next check waits for the pause.
func (q *queue) run(ctx context.Context, k clock.Clock, pause func(waiting int) time.Duration, check func() (bool, error)) (bool, error) {
	q.waiting.Add(1)
	err := q.turn.acquire(ctx)
	q.waiting.Add(-1)
	if err != nil {
		return false, fmt.Errorf("waiting behind wrong passwords from the same address or for the same user: %w", err)
	}
	right, err := check()
	if !right && err == nil && q.countFailure(k.Now()) > maxFreeFailures {
		k.AfterFunc(pause(int(q.waiting.Load())), q.turn.release)
	} else {
		q.turn.release()
	}
	return right, err
}

func (q *queue) countFailure(now time.Time) int {
	if now.Sub(q.failedAt) >= forgetFailuresAfter {
		q.failures = 0
	}
	q.failures, q.failedAt = q.failures+1, now
	return q.failures
}
