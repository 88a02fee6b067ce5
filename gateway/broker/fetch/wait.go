package fetch

import (
	"cmp"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/budget"
)

const (
	// maxWaitingOnNode limits a principal's reads that wait for records at the leaders of this node. Another one gets its response
	// at once, so that its client polls. All may wait at one partition, as the event streams of all nodes do for a popular topic.
	maxWaitingOnNode = 100_000
	// checkInterval is the interval of checkLeaders, and leaseGrace how long a lease may have lapsed there: it is often renewed late.
	checkInterval = 250 * time.Millisecond
	leaseGrace    = 500 * time.Millisecond
	// LoadWait is how long a read waits for object storage at least. It is less than lookupTimeout.
	LoadWait = 4 * time.Second
)

// watchKey is a partition, and the node at which reads wait for it. That is NoNode if it was not known.
type watchKey struct {
	id     msg.TopicPartition
	leader msg.NodeID
	// follows means that the node is no leader, but the follower in the client's rack.
	follows bool
}

// watched holds the waits with one key.
type watched map[*Wait]struct{}

// Wait is a read that waits for records, or for a leader on another node.
type Wait struct {
	reader   *Reader
	key      watchKey
	client   *auth.Client
	topic    string
	rule     *rights.Rule
	admitted Admission
	wake     func(error)
	waiter   *waiter

	// Guarded by reader.mu.
	number uint64
	timer  clock.Timer
	slot   budget.Reservation
}

// waiter implements msg.Waiter. It points to nothing once its wait has ended, as a partition without traffic may keep it.
type waiter struct{ atomic.Pointer[Wait] }

// Wake checks access, too: a record that was appended after a withdrawal may come before rightsChanged.
func (of *waiter) Wake() {
	if w := of.Load(); w != nil {
		w.end(w.denial())
	}
}

func (of *waiter) Expired() bool { return of.Load() == nil }

// Await is for a result of Here that is AtEnd or Loading, and prepares q for the next attempt. It calls wake once, on any goroutine and
// possibly before it returns: with nil when that attempt is due, and otherwise with the reason why the read has failed. wake must not
// block. Await returns nil, and never calls wake, if the read's time is over or too many of the principal's reads wait.
func (r *Reader) Await(c *auth.Client, q *Request, seen *Result, wake func(error)) *Wait {
	if seen.Loading() {
		return r.awaitLoad(c, q, msg.MissOf(seen.Err), wake)
	}
	if q.Wait <= 0 {
		return nil
	}
	s := &seen.Status
	q.Start = model.Start{Offset: new(s.Offset)} // for "latest", the records from now on
	w := r.watch(c, q, r.o.Node, q.Wait, wake)
	if w == nil {
		return nil
	}
	p, here := r.o.Directory.Partition(q.id())
	if !here || p.Post(&msg.Wait{Offset: s.End, Isolation: q.Isolation, Epoch: s.LeaderEpoch, Waiter: w.waiter}) != nil {
		w.end(ErrLeaderMoves)
	}
	return w
}

// awaitLoad waits for object storage, also without q.Wait: the records exist, and clients don't know where they are.
func (r *Reader) awaitLoad(c *auth.Client, q *Request, miss *msg.Miss, wake func(error)) *Wait {
	now := r.o.Clock.Now()
	if q.loadUntil.IsZero() {
		q.loadUntil = now.Add(max(q.Wait, LoadWait))
	}
	if !now.Before(q.loadUntil) {
		return nil
	}
	w := r.watch(c, q, r.o.Node, q.loadUntil.Sub(now), wake)
	if w != nil {
		miss.Notify(w.waiter)
	}
	return w
}

// watch begins a wait at a leader. One at this node takes a slot, and has a timer.
func (r *Reader) watch(c *auth.Client, q *Request, leader msg.NodeID, limit time.Duration, wake func(error)) *Wait {
	w := &Wait{reader: r, key: watchKey{q.id(), leader, q.atFollower}, client: c, topic: q.Topic, rule: q.rule(),
		admitted: q.Admitted, wake: wake, waiter: &waiter{}}
	w.waiter.Store(w)
	r.mu.Lock()
	closed, added := r.closed, r.add(w, limit)
	r.mu.Unlock()
	switch {
	case !added:
		return nil
	case closed:
		w.end(errStopping)
	default:
		w.endIfDenied()
	}
	return w
}

// add registers a wait, unless it finds no slot. The caller holds mu.
func (r *Reader) add(w *Wait, limit time.Duration) bool {
	if w.key.leader == r.o.Node {
		w.slot = r.waiting.For(auth.PrincipalOf(w.client))
		if !w.slot.TryGrow(1) {
			return false
		}
		w.timer = r.o.Clock.AfterFunc(limit, w.waiter.Wake)
	}
	r.lastWait++
	if r.watched[w.key] == nil {
		r.watched[w.key] = watched{}
	}
	r.watched[w.key][w], w.number = struct{}{}, r.lastWait
	if !r.checking {
		r.checking = true
		r.o.Clock.AfterFunc(checkInterval, r.checkLeaders)
	}
	return true
}

// Waiting returns the number of reads that wait for records at this node.
func (r *Reader) Waiting() int { return r.waiting.InUse() }

// Stop ends the wait without a call of wake. It returns false if the wait has ended before.
func (w *Wait) Stop() bool {
	if w.waiter.Swap(nil) == nil {
		return false
	}
	r := w.reader
	r.mu.Lock()
	defer r.mu.Unlock()
	if w.timer != nil {
		w.timer.Stop()
	}
	w.slot.Release()
	at := r.watched[w.key]
	delete(at, w)
	if len(at) == 0 {
		delete(r.watched, w.key)
	}
	return true
}

func (w *Wait) end(err error) {
	if w.Stop() {
		w.wake(err)
	}
}

// denial returns an error if the client has lost access since the read was admitted.
func (w *Wait) denial() error {
	if w.admitted == w.reader.Admit() {
		return nil
	}
	return w.rule.Recheck(w.reader.o.Authority, w.client, w.topic)
}

func (w *Wait) endIfDenied() {
	if err := w.denial(); err != nil {
		w.end(err)
	}
}

// rightsChanged ends the waits of clients that have lost access.
func (r *Reader) rightsChanged() {
	r.rightsChanges.Add(1)
	r.o.Clock.AfterFunc(0, func() {
		for _, w := range r.waits(func(watchKey) bool { return true }) {
			w.endIfDenied()
		}
	})
}

// checkLeaders ends the waits at nodes that no longer lead. Neither a node that is cut off nor a lease that runs out sends a message.
func (r *Reader) checkLeaders() {
	for _, w := range r.waits(r.hasMoved) {
		w.end(ErrLeaderMoves)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.checking = len(r.watched) > 0; r.checking {
		r.o.Clock.AfterFunc(checkInterval, r.checkLeaders)
	}
}

func (r *Reader) hasMoved(key watchKey) bool {
	if key.follows {
		return !r.follows(key.id, key.leader)
	}
	if key.leader == r.o.Node {
		p, here := r.o.Directory.Partition(key.id)
		return !here || !p.View().State().ServesAsLeader(r.o.Node, r.o.Clock.Now().Add(-leaseGrace))
	}
	led, known := r.o.Directory.Leadership(key.id)
	return known && led.Leader != msg.NoNode && led.Leader != key.leader
}

// waits returns the waits whose keys match, oldest first. match is called without the mutex, which partitions take when they wake.
func (r *Reader) waits(match func(watchKey) bool) (all []*Wait) {
	r.mu.Lock()
	keys := slices.Collect(maps.Keys(r.watched))
	r.mu.Unlock()
	keys = slices.DeleteFunc(keys, func(key watchKey) bool { return !match(key) })
	r.mu.Lock()
	for _, key := range keys {
		all = slices.AppendSeq(all, maps.Keys(r.watched[key]))
	}
	r.mu.Unlock()
	slices.SortFunc(all, func(a, b *Wait) int { return cmp.Compare(a.number, b.number) })
	return all
}
