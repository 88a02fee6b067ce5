package route

import (
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

// Gather completes a response whose parts come from several actors: when all parts have arrived, or at a timeout.
type Gather struct {
	mu       sync.Mutex
	waiting  int // parts expected and not yet received, plus one until Seal
	sealed   bool
	timedOut bool // the timeout passed before Seal
	finished bool
	done     func(missing int)
	timer    clock.Timer
}

// NewGather returns a Gather that calls done once: when Seal was called and every expected part has arrived, or when
// the timeout has passed and Seal was called. missing is the number of parts that have not arrived.
func NewGather(c clock.Clock, timeout time.Duration, done func(missing int)) *Gather {
	g := &Gather{waiting: 1, done: done}
	g.timer = c.AfterFunc(timeout, g.expire)
	return g
}

// Expect announces one more part. The returned function delivers that part: it runs set, unless done was called
// already.
func (g *Gather) Expect() func(set func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.waiting++
	return g.deliver
}

// Seal declares that no more parts will be announced. Until then the answer is still being built, and done is not
// called even if the timeout has passed.
func (g *Gather) Seal() {
	timedOut := false
	g.deliver(func() { g.sealed, timedOut = true, g.timedOut })
	if timedOut {
		g.expire()
	}
}

func (g *Gather) deliver(set func()) {
	g.mu.Lock()
	if g.finished {
		g.mu.Unlock()
		return
	}
	set()
	g.waiting--
	complete := g.waiting == 0
	g.finished = complete
	g.mu.Unlock()
	if complete {
		g.timer.Stop()
		g.done(0)
	}
}

func (g *Gather) expire() {
	g.mu.Lock()
	g.timedOut = true
	expires := g.sealed && !g.finished
	g.finished = g.finished || expires
	missing := g.waiting
	g.mu.Unlock()
	if expires {
		g.done(missing)
	}
}
