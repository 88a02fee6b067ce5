package kafka

import (
	"sync/atomic"

	"github.com/troupe/troupe/actors/msg"
)

// wait registers a waiter with every partition. If the budget was used up, it only retries after budgetRetryInterval.
// If there is some data already, but less than min bytes, it waits for minBytesRetryInterval before it registers.
func (f *fetch) wait(starved, hasData bool) {
	if f.deadline == nil {
		longest := max(f.maxWait, budgetRetryInterval)
		if f.maxWait <= 0 && !starved {
			longest = openingWait
		}
		f.deadline = f.server.Clock.AfterFunc(longest, func() { f.call.Resume(f.expire) })
		f.call.Interrupt(f.expire)
	}
	switch {
	case starved:
		f.server.Clock.AfterFunc(budgetRetryInterval, func() { f.call.Resume(f.step) })
	case hasData:
		f.server.Clock.AfterFunc(minBytesRetryInterval, func() { f.call.Resume(f.register) })
	default:
		f.register()
	}
}

// register asks each partition to wake the fetch when it has more to read than was seen, or its leader epoch changes.
func (f *fetch) register() {
	if f.answered {
		return
	}
	w := &fetchWaiter{fetch: f}
	f.waiter = w
	stateOf(f.call.Connection()).waiter.Store(w)
	if f.server.rightsVersion.Load() != f.terms.rights {
		w.Wake() // wakeFetches may have come before the waiter was there
		return
	}
	defer f.wakeForNewLeaders(w)
	f.awaitLoads(w)
	if f.session != nil {
		f.session.await(f, w)
		return
	}
	for i := range f.parts {
		p := &f.parts[i]
		if w.woken.Load() {
			return
		}
		wait := p.wait(f.isolation)
		wait.Waiter = w
		if err := p.replica.Post(&wait); err != nil {
			w.Wake() // the partition has stopped: reading it again returns the error
		}
	}
}

// wait returns what to wait for at the partition.
func (p *fetchPart) wait(isolation msg.Isolation) msg.Wait {
	w := msg.Wait{Offset: p.readable(isolation), Isolation: isolation, Epoch: p.epoch}
	if p.opening {
		w.Offset = p.request.offset
	}
	return w
}

// expire answers with the data available now, or drops the call if its connection is closed.
func (f *fetch) expire() {
	if f.call.Abandoned() {
		f.answered = true
		f.deadline.Stop()
		f.stopWaiting()
		f.large.release()
		f.call.Drop()
		return
	}
	f.timedOut = true
	f.step()
}

// stopWaiting makes partitions and the session forget the fetch.
func (f *fetch) stopWaiting() {
	if f.waiter == nil {
		return
	}
	f.waiter.woken.Store(true)
	stateOf(f.call.Connection()).waiter.Store(nil)
	if f.session != nil {
		f.session.waiters.fetch.CompareAndSwap(f.waiter, nil)
	}
}

// fetchWaiter implements msg.Waiter. It wakes its fetch at most once.
type fetchWaiter struct {
	fetch *fetch
	woken atomic.Bool
}

// Wake makes the fetch read again.
func (w *fetchWaiter) Wake() {
	if !w.woken.Swap(true) {
		w.fetch.call.Resume(w.fetch.step)
	}
}

// Expired reports whether the waiter is no longer needed: it was woken, the fetch is answered, or the connection is
// closed.
func (w *fetchWaiter) Expired() bool { return w.woken.Load() || w.fetch.call.Abandoned() }

// wakeFetches makes all waiting fetches read again, because the rights of clients have changed.
func (s *Server) wakeFetches() {
	s.rightsVersion.Add(1)
	for _, c := range s.connections.Connections() {
		if w := stateOf(c).waiter.Load(); w != nil {
			w.Wake()
		}
	}
}
