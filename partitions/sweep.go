package partitions

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/leadership"
)

const (
	// wakeupsPerSweep limits the leaders that resume their ticks for overdue members, and separately those that probe members. On an
	// overloaded node all are overdue, and their heartbeats would add to the load. They tick until their members catch up, so the replicas
	// that tick already count against the limit, down to leastWakeups.
	wakeupsPerSweep = 256
	leastWakeups    = 8
)

// sweeper does for all fortified leaders of a node what their ticks would. Once in a tick interval it visits those with something
// outstanding, without their actors, and sends their notices. While there are none it has no timer.
type sweeper struct {
	host  *Host
	links SessionTransport
	base  time.Time

	mu        sync.Mutex
	scheduled bool
	watched   []*watch
	queues    []*noticeQueue
	frames    uint64 // numbers those of notices
}

// watch is what a replica shows to the sweeper. It outlasts the replica's actors.
type watch struct {
	partition *hosted
	promises  leadership.Promises
	// step is the number of the leader's step that runs, or 0. steps counts them, and belongs to the actor.
	step  atomic.Uint64
	steps uint64
	// These are Core.Outstanding and Core.WrittenAt, as sweeper.stamp returns them.
	waitsSince, probeAt, writtenAt atomic.Int64
	listed                         atomic.Bool

	// seenStep has run in the last seenFor sweeps, and in excused ones during an overload. They belong to the sweeper.
	seenStep         uint64
	seenFor, excused int32
}

// stamp converts a time so that it can be stored atomically and stays monotonic. Only the zero time becomes 0.
func (s *sweeper) stamp(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return max(1, int64(t.Sub(s.base)))
}

// add has the next sweep visit a replica. Call it after changing the watch.
func (s *sweeper) add(w *watch) {
	if w.listed.Load() || w.listed.Swap(true) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watched = append(s.watched, w)
	s.schedule()
}

// schedule schedules a sweep, unless one is scheduled or runs. The caller holds mu.
func (s *sweeper) schedule() {
	if !s.scheduled {
		s.scheduled = true
		s.host.o.System.Clock().AfterFunc(s.host.o.TickInterval, s.sweep)
	}
}

func (s *sweeper) sweep() {
	s.mu.Lock()
	watched := s.watched
	s.watched = nil
	s.mu.Unlock()

	now := s.host.o.System.Clock().Now()
	patience := leadership.OverdueAfter(s.host.o.TickInterval, s.host.o.Farthest())
	excused := s.excusedSweeps()
	limit := max(leastWakeups, wakeupsPerSweep-s.host.tickers.Load())
	overdue, probes := wakeups{before: s.stamp(now) - int64(patience), left: limit}, wakeups{before: s.stamp(now), left: limit}
	watched = slices.DeleteFunc(watched, func(w *watch) bool {
		w.checkStuck(now, excused)
		if overdue.take(&w.waitsSince) || probes.take(&w.probeAt) {
			_ = w.partition.postRunning(membersDue{}) // a stopped partition does not lead
		}
		return w.unlist()
	})
	s.sendNotices(now, patience)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.watched, s.scheduled = append(watched, s.watched...), false
	if len(s.watched) > 0 || slices.ContainsFunc(s.queues, (*noticeQueue).busy) {
		s.schedule()
	} else {
		s.watched, s.queues = nil, nil
	}
}

// excusedSweeps returns for how many more sweeps a step may run, because it may be waiting for one of this node's processors.
func (s *sweeper) excusedSweeps() int32 {
	if s.host.o.System.Overloaded() {
		return msg.QueuedStuckTicks - msg.StuckTicks
	}
	return 0
}

// wakeups are those of one sweep for one reason.
type wakeups struct {
	before int64
	left   int64
}

// take clears a stamp that is due, within the limit, and reports whether it did. The actor sets it again.
func (u *wakeups) take(stamp *atomic.Int64) bool {
	at := stamp.Load()
	if at == 0 || at > u.before || u.left == 0 || !stamp.CompareAndSwap(at, 0) {
		return false
	}
	u.left--
	return true
}

// checkStuck releases the followers of a leader whose step does not end. It counts sweeps and not time, so that a pause of the whole
// process releases nobody.
func (w *watch) checkStuck(now time.Time, excused int32) {
	step := w.step.Load()
	if step == 0 || step != w.seenStep {
		w.seenStep, w.seenFor, w.excused = step, 1, 0
		return
	}
	if w.excused < excused {
		w.excused++
		return
	}
	w.seenFor++
	if w.seenFor%msg.StuckTicks == 0 { // again, since the step may still ask for promises
		w.promises.ReleaseFollowers(now)
		if w.step.Load() != step || w.seenFor == msg.StuckTicks {
			_ = w.partition.postRunning(promiseNews{}) // a stopped partition does not lead
		}
	}
}

// unlist reports whether the sweep can forget the watch: nothing is outstanding, or it has just been added again.
func (w *watch) unlist() bool {
	w.listed.Store(false)
	return w.step.Load() == 0 && w.waitsSince.Load() == 0 && w.probeAt.Load() == 0 || w.listed.Swap(true)
}
