package brokersim

import (
	"iter"
	"math/rand/v2"
	"time"
)

// script is a client whose program is one function, in which calls like sleep wait for the cluster. It runs as a
// coroutine on the simulation's goroutine, so it is as deterministic as everything else.
type script struct {
	cluster *Cluster
	random  *rand.Rand
	name    string
	// resume continues the function until it waits again or returns. yield pauses it.
	resume func() (struct{}, bool)
	yield  func(struct{}) bool
	stop   func()
	done   bool
	// background is set if it need not finish, and continues while clients are held.
	background bool
}

// script starts a client that runs f.
func (c *Cluster) script(name string, random *rand.Rand, f func(*script)) *script {
	s := &script{cluster: c, random: random, name: name}
	s.resume, s.stop = iter.Pull(func(yield func(struct{}) bool) {
		defer recoverAbandoned()
		s.yield = yield
		f(s)
		s.done = true
	})
	c.scripts = append(c.scripts, s)
	c.clock.AfterFunc(0, func() { s.resume() })
	return s
}

// wait calls begin and returns once the function that begin got was called.
func (s *script) wait(begin func(wake func())) {
	woken, waits := false, false
	begin(func() {
		if woken {
			return
		}
		if woken = true; waits {
			s.proceed()
		}
	})
	if woken {
		return
	}
	waits = true
	if !s.yield(struct{}{}) {
		panic(abandoned{})
	}
}

func (s *script) proceed() {
	if s.background || !s.cluster.clients.postpone(s.proceed) {
		s.resume()
	}
}

// sleep waits for a while.
func (s *script) sleep(d time.Duration) {
	s.wait(func(wake func()) { s.cluster.clock.AfterFunc(d, wake) })
}

// pause sleeps for d on average.
func (s *script) pause(d time.Duration) { s.sleep(time.Duration(s.random.ExpFloat64() * float64(d))) }

// linger sleeps for up to d, but not longer than there are faults.
func (s *script) linger(d time.Duration) {
	for until := s.cluster.Now() + time.Duration(s.random.Int64N(int64(d))); !s.cluster.healed && s.cluster.Now() < until; {
		s.sleep(min(until-s.cluster.Now(), 500*time.Millisecond))
	}
}

// oneIn returns true once in n calls on average.
func (s *script) oneIn(n int) bool { return s.random.IntN(n) == 0 }

func (s *script) trace(format string, args ...any) {
	s.cluster.trace.line(s.cluster.Now(), "%s: "+format, append([]any{s.name}, args...)...)
}
