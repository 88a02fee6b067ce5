package wal

import "time"

// A sync costs hardly more processor time for many small records than for one. With thousands of small writers, a fast disk
// would sync all the time, one or two records at once. So the syncer may pause before a cycle, for requests that it expects.
//
// It expects as many as were in flight when the last cycle ended, and goes on as soon as they are there. So a single writer that
// waits for each answer is not delayed. Several of them fall into step, if their next requests come within cycleInterval. With
// other writers the number grows from cycle to cycle, until cycles are that far apart. With syncs of 0.3 ms, this begins at
// about 5,000 requests per second.

const (
	// cycleInterval is how long after the beginning of a cycle the pause for the next one ends at the latest. So there are no pauses
	// where syncs take this long, or where requests are this far apart. Twice as much saves a little more processor time,
	// but triples the latency of 2,000 requests per second, which a node has no trouble with.
	cycleInterval = time.Millisecond
	// minMissing is how many more requests must be expected for a pause, and must come for it to be useful.
	minMissing = 2
	// maxSkipped is the most pauses that are left out after a useless one.
	maxSkipped = 1024
)

// groupCommit decides about the syncer's pauses. It counts the requests that somebody waits for.
type groupCommit struct {
	expected int
	began    time.Time // of the last cycle
	// After a useless pause, the next skip pauses are left out. penalty is what skip was last set to, and shrinks
	// with every useful pause. Without this a single writer would be delayed whenever its request has fewer partitions than the
	// one before.
	skip, penalty int
}

// pause returns how long to wait at most for the expected requests, of which some are waiting already. 0 means not at all.
func (g *groupCommit) pause(waiting int, now time.Time) time.Duration {
	left := cycleInterval - now.Sub(g.began)
	if waiting == 0 || g.expected-waiting < minMissing || left <= 0 {
		return 0
	}
	if g.skip > 0 {
		g.skip--
		return 0
	}
	return left
}

// paused learns from the number of requests that came during a pause.
func (g *groupCommit) paused(came int) {
	if came < minMissing {
		g.penalty = min(2*g.penalty+2, maxSkipped)
		g.skip = g.penalty
	} else {
		g.penalty = g.penalty * 3 / 4
	}
}

// awaitGroup pauses before a cycle if more requests are expected. They don't wake the syncer before the last one has come.
func (y *syncer) awaitGroup() {
	y.mu.Lock()
	defer y.mu.Unlock()
	waiting := len(y.callbacks)
	if d := y.group.pause(waiting, time.Now()); d > 0 {
		y.pausing = true
		y.pauseEnd.Reset(d)
		for over := false; !over && len(y.callbacks) < y.group.expected; {
			y.mu.Unlock()
			select {
			case <-y.wake:
			case <-y.pauseEnd.C:
				over = true
			}
			y.mu.Lock()
		}
		y.pauseEnd.Stop()
		y.pausing = false
		y.group.paused(len(y.callbacks) - waiting)
		y.store.stats.pauses.Add(1)
	}
	if waiting > 0 {
		y.group.began = time.Now()
	}
}

// expectGroup notes how many requests are in flight at the end of a cycle, before any of them is answered. Fewer than
// expected count half, as they may be chance.
func (y *syncer) expectGroup(c *cycle) {
	y.mu.Lock()
	defer y.mu.Unlock()
	inFlight := len(c.callbacks) + len(y.callbacks)
	y.group.expected = max(inFlight, (y.group.expected+inFlight+1)/2)
}
