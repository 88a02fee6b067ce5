package leaders

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// checkInterval is the interval at which a Watch checks all partitions that are waited for, as some changes, such as the
// renewal of a lease or a failure, come without an event. With many partitions the interval is checkPerPartition for
// each, as the checks take time from their elections.
const (
	checkInterval     = 100 * time.Millisecond
	checkPerPartition = 100 * time.Microsecond
)

// Watch waits until partitions have leaders, as far as this node knows. The node reports each event that may have changed
// what it knows. Watch is safe for concurrent use.
type Watch struct {
	clock clock.Clock

	mu      sync.Mutex
	waiting map[msg.TopicPartition][]*wait
}

// wait is a call of Await. The Watch's mu guards remaining and done.
type wait struct {
	remaining map[msg.TopicPartition]bool
	deadline  time.Time
	led       func(msg.TopicPartition) bool
	done      bool
	f         func()
}

// NewWatch returns a Watch that nobody waits for.
func NewWatch(c clock.Clock) *Watch {
	return &Watch{clock: c, waiting: map[msg.TopicPartition][]*wait{}}
}

// Await runs f once, as soon as led has returned true for every partition, or at the deadline. If all are led already, it
// does so at once, and otherwise on an unspecified goroutine. led must not block, and may be called on any goroutine.
func (w *Watch) Await(ids []msg.TopicPartition, deadline time.Time, led func(msg.TopicPartition) bool, f func()) {
	x := &wait{remaining: map[msg.TopicPartition]bool{}, deadline: deadline, led: led, f: f}
	w.mu.Lock()
	for _, id := range ids {
		if !x.remaining[id] {
			x.remaining[id] = true
			w.waiting[id] = append(w.waiting[id], x)
		}
	}
	w.mu.Unlock()
	if w.check(x, ids) || !w.clock.Now().Before(deadline) && w.finish(x) {
		f()
		return
	}
	w.scheduleCheck(x)
}

// Changed reports that this node may know a new leader of a partition.
func (w *Watch) Changed(id msg.TopicPartition) {
	w.mu.Lock()
	waiting := slices.Clone(w.waiting[id])
	w.mu.Unlock()
	for _, x := range waiting {
		if w.check(x, []msg.TopicPartition{id}) {
			w.clock.AfterFunc(0, x.f) // the caller may be a partition, which must not be held up
		}
	}
}

// ChangedAll reports that this node may know new leaders of any partitions.
func (w *Watch) ChangedAll() {
	w.mu.Lock()
	ids := slices.SortedFunc(maps.Keys(w.waiting), msg.TopicPartition.Compare)
	w.mu.Unlock()
	for _, id := range ids {
		w.Changed(id)
	}
}

// check removes those of the partitions that are led. It reports whether the wait is over by that.
func (w *Watch) check(x *wait, ids []msg.TopicPartition) bool {
	for _, id := range ids {
		if x.led(id) {
			w.mu.Lock()
			w.remove(x, id)
			w.mu.Unlock()
		}
	}
	w.mu.Lock()
	over := len(x.remaining) == 0
	w.mu.Unlock()
	return over && w.finish(x)
}

// finish ends a wait. It returns false if that has happened before.
func (w *Watch) finish(x *wait) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if x.done {
		return false
	}
	x.done = true
	for id := range x.remaining {
		w.remove(x, id)
	}
	return true
}

// remove removes a partition from a wait. The caller holds mu.
func (w *Watch) remove(x *wait, id msg.TopicPartition) {
	if !x.remaining[id] {
		return
	}
	delete(x.remaining, id)
	w.waiting[id] = slices.DeleteFunc(w.waiting[id], func(o *wait) bool { return o == x })
	if len(w.waiting[id]) == 0 {
		delete(w.waiting, id)
	}
}

// scheduleCheck checks the remaining partitions of a wait at intervals, and ends the wait at its deadline.
func (w *Watch) scheduleCheck(x *wait) {
	w.mu.Lock()
	interval := max(checkInterval, time.Duration(len(x.remaining))*checkPerPartition)
	w.mu.Unlock()
	w.clock.AfterFunc(min(interval, x.deadline.Sub(w.clock.Now())), func() {
		w.mu.Lock()
		over := x.done
		remaining := slices.Collect(maps.Keys(x.remaining))
		w.mu.Unlock()
		switch {
		case over:
		case w.check(x, remaining), !w.clock.Now().Before(x.deadline) && w.finish(x):
			x.f()
		default:
			w.scheduleCheck(x)
		}
	})
}
