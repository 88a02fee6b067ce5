package partitions

import (
	"sync"

	"github.com/troupe/troupe/actors/msg"
)

// waiters are the readers that wait for more records. Those that have expired are dropped when the list has doubled since the
// last check. So a partition that is polled for days and never written keeps no more than twice its readers.
type waiters struct {
	mu         sync.Mutex
	list       []*msg.Wait
	lastLength int // length of list after the last check
}

// smallWaiters is the length from which on a check is worth it.
const smallWaiters = 32

// add queues a waiter, or wakes it at once if what it waits for has happened.
func (q *waiters) add(w *msg.Wait, s *msg.State) {
	if !mustWait(w, s) {
		w.Waiter.Wake()
		return
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	q.queue(w)
}

func mustWait(w *msg.Wait, s *msg.State) bool {
	return s.Readable(w.Isolation) <= w.Offset && s.Epoch == w.Epoch && s.Err == nil
}

// queue is called under mu.
func (q *waiters) queue(w *msg.Wait) {
	if len(q.list) >= 2*q.lastLength+smallWaiters {
		q.filter(func(w *msg.Wait) bool { return !w.Waiter.Expired() })
	}
	q.list = append(q.list, w)
}

// any reports whether readers wait, or did until they expired.
func (q *waiters) any() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.list) > 0
}

// wakeReadable wakes the readers that wait for records that they may read now.
func (q *waiters) wakeReadable(s *msg.State) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.filter(func(w *msg.Wait) bool {
		if s.Readable(w.Isolation) > w.Offset {
			w.Waiter.Wake()
			return false
		}
		return !w.Waiter.Expired()
	})
}

// wakeAll wakes all waiters.
func (q *waiters) wakeAll() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.filter(func(w *msg.Wait) bool {
		w.Waiter.Wake()
		return false
	})
}

// filter is called under mu.
func (q *waiters) filter(keep func(*msg.Wait) bool) {
	kept := q.list[:0]
	for _, w := range q.list {
		if keep(w) {
			kept = append(kept, w)
		}
	}
	clear(q.list[len(kept):])
	q.list, q.lastLength = kept, len(kept)
}
