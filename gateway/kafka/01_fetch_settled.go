package kafka

import (
	"slices"
	"sync/atomic"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
)

// Most partitions of a large session have no traffic. Once the client has read such a partition to its end and knows its
// offsets, the partition is settled: until it changes, fetches only compare its offsets, and wait for it with the waiter of an
// earlier fetch. So a fetch costs what the partitions with traffic cost, and little for each of the others.

// sessionTerms are what the answer for a partition depends on, apart from the partition and its request. When they change, no
// partition is settled any more.
type sessionTerms struct {
	metadata       int64 // the offset of the metadata
	rights         uint64
	client         *auth.Client
	isolation      msg.Isolation
	allowFollowers bool
	rack           string
}

// unsettledParts appends the partitions to read to parts, in order.
func (s *session) unsettledParts(f *fetch, parts []fetchPart) []fetchPart {
	s.mu.Lock()
	defer s.mu.Unlock()
	same := s.terms == f.terms
	s.terms = f.terms
	parts = slices.Grow(parts, min(s.unsettled, fewParts)) // more would need a reservation while the fetch waits
	for p := s.root.next; p != &s.root; p = p.next {
		if same && (f.waiter != nil && p.isAwaited() || p.isSettled(f)) {
			continue
		}
		p.unsettle()
		parts = append(parts, fetchPart{index: len(parts), topic: p.topic, id: p.id, partition: p.partition, request: p.request, member: p})
	}
	s.unsettled = len(parts)
	return parts
}

// isSettled reports whether an earlier fetch has settled the partition, and nothing has changed since.
func (p *sessionPart) isSettled(f *fetch) bool {
	if p.replica == nil {
		return false
	}
	s := p.replica.View().State()
	return s.Epoch == p.epoch && s.HighWatermark == p.highWatermark && s.LastStable == p.lastStable && s.LogStart == p.logStart &&
		s.Err == nil && s.LostEnd == nil && f.canRead(s)
}

// isAwaited reports whether the partition has not woken its waiter since it was settled. This is cheaper than isSettled, but says
// nothing of changes for which nobody is woken. So only fetches that were woken themselves rely on it.
func (p *sessionPart) isAwaited() bool {
	return p.replica != nil && p.waiter != nil && !p.waiter.woken.Load()
}

// settles reports whether there is nothing to read of a partition without an error. Which replica a client should read from
// depends on more than the partition's state, so where that is selected, partitions are never settled.
func (f *fetch) settles(p *fetchPart) bool {
	isPending := p.diverges || p.isAhead || p.leaderless != nil
	return p.read.Bytes == 0 && !isPending && p.request.offset >= p.readable(f.isolation) && !f.selectsReplicas()
}

func (p *sessionPart) unsettle() {
	p.replica = nil
	if p.waiter != nil {
		p.waiter.woken.Store(true) // so that the partition removes it
		p.waiter = nil
	}
}

// sessionWaiter waits for one partition of a session, and wakes the fetch that waits in the session by then.
type sessionWaiter struct {
	msg.Wait
	woken  atomic.Bool
	shared *sessionWaiters
}

// sessionWaiters is what a session's waiters know of it. It is separate because partitions may keep them for longer than the
// session exists.
type sessionWaiters struct {
	closed atomic.Bool
	fetch  atomic.Pointer[fetchWaiter] // that of the waiting fetch, or nil
}

// Wake implements msg.Waiter.
func (w *sessionWaiter) Wake() {
	if w.woken.Swap(true) {
		return
	}
	if f := w.shared.fetch.Load(); f != nil {
		f.Wake()
	}
}

// Expired implements msg.Waiter.
func (w *sessionWaiter) Expired() bool { return w.woken.Load() || w.shared.closed.Load() }

// await makes a fetch wait for all partitions. It registers a waiter with each one that has none.
func (s *session) await(f *fetch, w *fetchWaiter) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiters.fetch.Store(w) // before the waiters are checked, so that each one that is woken later wakes the fetch
	for i := 0; i < len(f.parts) && !w.woken.Load(); i++ {
		p := &f.parts[i]
		p.member.await(s.waiters, p.replica, p.wait(f.isolation))
	}
	for p := s.root.next; p != &s.root && !w.woken.Load(); p = p.next {
		if p.replica != nil && !p.isAwaited() {
			p.await(s.waiters, p.replica, msg.Wait{Offset: p.readable(f.isolation), Isolation: f.isolation, Epoch: p.epoch})
		}
	}
}

func (p *sessionPart) await(shared *sessionWaiters, replica msg.Partition, wait msg.Wait) {
	w := &sessionWaiter{Wait: wait, shared: shared}
	w.Waiter = w
	p.waiter = w
	if err := replica.Post(&w.Wait); err != nil {
		w.Wake() // the partition has stopped: reading it again returns the error
	}
}

// readable returns the offset up to which the isolation level may read, as last reported.
func (p *sessionPart) readable(isolation msg.Isolation) int64 {
	if isolation == msg.ReadCommitted {
		return p.lastStable
	}
	return p.highWatermark
}
