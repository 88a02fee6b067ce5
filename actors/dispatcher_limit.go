package actors

import (
	"runtime"
	"runtime/metrics"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

// stepLimit limits how many steps run at the same time. Steps may block, on a disk that hangs for example, and must not keep
// others from running. So while steps wait, the limit grows by the number of those that are blocked. It grows by twice that if
// hardly any step ends and the processors have little to do: thousands of steps may wait for some that are behind them, as reads
// of idle partitions do until these are open.
//
// Steps that only wait for a processor don't count as blocked. With more of them at the same time, each would end later, and
// so would everything else that the node does.
//
// Beyond manySteps, the limit grows only if the steps have hardly moved for a while. A burst of appends to thousands of logs queues for
// a disk that works. With a goroutine for each, every step would take seconds, and leaders and disk would count as stuck.
type stepLimit struct {
	// together is the limit while no steps block.
	together int64
	running  atomic.Int64
	limit    atomic.Int64
	// ended counts the steps that have ended, and checked is its value at the last check. For the last stalled checks it has
	// been the same.
	ended            atomic.Int64
	checked, stalled int64
	checking         atomic.Bool // a check is scheduled
	// Since ended was flowedTo, there have been slow checks in which fewer than manySteps have ended in all.
	flowedTo, slow int64
}

const (
	// limitCheckInterval is how often the limit is checked while steps wait.
	limitCheckInterval = 50 * time.Millisecond
	// stalledChecks is after how many checks without the end of a step all of them count as blocked.
	stalledChecks = 4
	// manySteps is the limit beyond which it grows only after slowChecks checks.
	manySteps  = 512
	slowChecks = 16
)

func (l *stepLimit) init(together int) {
	l.together = int64(together)
	l.limit.Store(l.together)
}

// begin counts a step, and reports whether it may run now.
func (l *stepLimit) begin() bool { return l.running.Add(1) <= l.limit.Load() }

// release takes back what begin has counted, and reports whether another step may run.
func (l *stepLimit) release() bool { return l.running.Add(-1) < l.limit.Load() }

// exceeded reports whether more steps run than are allowed by now.
func (l *stepLimit) exceeded() bool { return l.running.Load() > l.limit.Load() }

// adjust sets the limit. ready is the number of goroutines that run or wait for a processor. It reports whether there has to
// be another check.
func (l *stepLimit) adjust(waiting, ready int) (again bool) {
	ended, running := l.ended.Load(), l.running.Load()
	stuck := 4*(ended-l.checked) < running && int64(ready) <= l.together/2
	if l.stalled++; ended != l.checked {
		l.stalled, l.checked = 0, ended
	}
	blocked := max(0, running-int64(ready))
	if l.stalled >= stalledChecks {
		blocked = running
	}
	limit := l.together + blocked
	if stuck {
		limit += blocked
	}
	l.slow++
	if ended-l.flowedTo >= manySteps || waiting == 0 {
		l.flowedTo, l.slow = ended, 0
	}
	if l.slow < slowChecks {
		limit = min(limit, max(manySteps, l.limit.Load()))
	}
	l.limit.Store(limit)
	return waiting > 0 || running >= l.together
}

// scheduleCheck schedules a check of the limit unless there is one.
func (g *goroutines) scheduleCheck() {
	if !g.checking.Load() && g.checking.CompareAndSwap(false, true) {
		clock.System().AfterFunc(limitCheckInterval, g.check)
	}
}

func (g *goroutines) check() {
	again := g.adjust(g.queued(), readyGoroutines())
	for g.queued() > 0 && g.running.Load() < g.limit.Load() {
		g.begin()
		g.end()
	}
	g.checking.Store(false)
	if again || g.queued() > 0 {
		g.scheduleCheck()
	}
}

// readyGoroutines returns about how many goroutines of the process run or wait for a processor.
func readyGoroutines() int {
	s := []metrics.Sample{{Name: "/sched/goroutines/runnable:goroutines"}}
	metrics.Read(s)
	return int(s[0].Value.Uint64()) + runtime.GOMAXPROCS(0)
}
