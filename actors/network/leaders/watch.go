package leaders

import (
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

	// mu is held for one partition at a time. The readers of links take it, and respond to no ping while they wait.
	mu      sync.Mutex
	waiting map[msg.TopicPartition][]*wait
	// waits are those that are not done, the oldest first.
	waits []*wait
}

// wait is a call of Await. The Watch's mu guards candidates, remaining and done.
type wait struct {
	// candidates include all partitions that it waits for. The slice is replaced, and never changed.
	candidates []msg.TopicPartition
	remaining  int
	deadline   time.Time
	led        func(msg.TopicPartition) bool
	done       bool
	f          func()
}

// NewWatch returns a Watch that nobody waits for.
func NewWatch(c clock.Clock) *Watch {
	return &Watch{clock: c, waiting: map[msg.TopicPartition][]*wait{}}
}

// Await runs f once, as soon as led has returned true for every partition, or at the deadline. If all are led already, it
// does so at once, and otherwise on an unspecified goroutine. led must not block, and may be called on any goroutine.
func (w *Watch) Await(ids []msg.TopicPartition, deadline time.Time, led func(msg.TopicPartition) bool, f func()) {
	x := &wait{candidates: slices.DeleteFunc(slices.Clone(ids), led), deadline: deadline, led: led, f: f}
	if len(x.candidates) == 0 {
		f()
		return
	}
	x.remaining = len(x.candidates)
	for _, id := range x.candidates {
		w.mu.Lock()
		w.waiting[id] = append(w.waiting[id], x)
		w.mu.Unlock()
	}
	w.mu.Lock()
	if !x.done {
		w.waits = append(w.waits, x)
	}
	w.mu.Unlock()
	w.checkOrSchedule(x)
}

// Changed reports that this node may know a new leader of a partition.
func (w *Watch) Changed(id msg.TopicPartition) {
	w.mu.Lock()
	waiting := slices.Clone(w.waiting[id])
	w.mu.Unlock()
	for _, x := range waiting {
		if x.led(id) && w.remove(x, id) == 0 && w.finish(x) {
			w.clock.AfterFunc(0, x.f) // the caller may be a partition, which must not be held up
		}
	}
}

// ChangedAll reports that this node may know new leaders of any partitions.
func (w *Watch) ChangedAll() {
	w.mu.Lock()
	waits := slices.Clone(w.waits)
	w.mu.Unlock()
	for _, x := range waits {
		if w.check(x) == 0 && w.finish(x) {
			w.clock.AfterFunc(0, x.f)
		}
	}
}

// check removes the partitions that are led from a wait, and returns how many remain.
func (w *Watch) check(x *wait) (remaining int) {
	w.mu.Lock()
	candidates := x.candidates
	w.mu.Unlock()
	candidates = slices.DeleteFunc(slices.Clone(candidates), func(id msg.TopicPartition) bool {
		led := x.led(id)
		if led {
			w.remove(x, id)
		}
		return led
	})
	w.mu.Lock()
	defer w.mu.Unlock()
	x.candidates = candidates
	return x.remaining
}

// finish ends a wait. It returns false if that has happened before.
func (w *Watch) finish(x *wait) bool {
	w.mu.Lock()
	first, candidates, remaining := !x.done, x.candidates, x.remaining
	x.done = true
	w.waits = slices.DeleteFunc(w.waits, x.is)
	w.mu.Unlock()
	for i := 0; first && remaining > 0 && i < len(candidates); i++ {
		remaining = w.remove(x, candidates[i])
	}
	return first
}

func (x *wait) is(other *wait) bool { return x == other }

// remove removes a partition from a wait, and returns how many remain.
func (w *Watch) remove(x *wait, id msg.TopicPartition) (remaining int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	before := w.waiting[id]
	others := slices.DeleteFunc(before, x.is)
	if len(others) == 0 {
		delete(w.waiting, id)
	} else {
		w.waiting[id] = others
	}
	x.remaining -= len(before) - len(others)
	return x.remaining
}

// checkOrSchedule ends a wait if all its partitions are led or its deadline has come, and otherwise schedules another check.
func (w *Watch) checkOrSchedule(x *wait) {
	w.mu.Lock()
	over := x.done
	w.mu.Unlock()
	if over {
		return
	}
	remaining, left := w.check(x), x.deadline.Sub(w.clock.Now())
	if remaining > 0 && left > 0 {
		w.clock.AfterFunc(min(left, max(checkInterval, time.Duration(remaining)*checkPerPartition)), func() { w.checkOrSchedule(x) })
	} else if w.finish(x) {
		x.f()
	}
}
