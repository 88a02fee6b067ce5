package share

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// Locks are not saved while a partition is served, as each fetch would have to wait for that. They are saved when it is closed. The next
// owner must not load the state before then, so the coordinator names the node that has it, and the next owner asks that node to yield.
// This is only an effort to avoid repeated deliveries: safety rests on the fencing by the load.

const (
	// handoverTime is how long a closed partition tries to save its state, and an acknowledgement to find the leader.
	handoverTime = 3 * time.Second
	// yieldTimeout is how long a node that hangs delays the next owner.
	yieldTimeout = time.Second
)

// handover is a partition's part in one.
type handover struct {
	// awaited is set while the previous owner is asked. yielded is the node that was.
	awaited bool
	yielded msg.NodeID
	// deadline is when a closed partition gives up.
	deadline time.Time
}

// askToYield has partitions wait until a node has saved their states, or has failed to respond.
func (a *actor) askToYield(node msg.NodeID, all []*partition) {
	q, post := &Request{Group: a.group, Principal: all[0].principal}, a.poster()
	for _, p := range all {
		if !p.closed {
			p.handover.awaited, q.Yield = true, append(q.Yield, p.id)
		}
	}
	if q.Yield == nil {
		return
	}
	a.send(node, q, func(r *Response) {
		if r.Yielding {
			a.o.Clock.AfterFunc(tickSpacing, func() { post(func(a *actor) { a.askToYield(node, all) }) })
			return
		}
		post(func(*actor) {
			for _, p := range all {
				p.handover.awaited, p.handover.yielded = false, node
			}
		})
	})
}

// yield responds at once, so that the sender can tell a slow coordinator from a node that hangs.
func (a *actor) yield(c *call) {
	r := &Response{}
	for _, id := range c.Yield {
		if p := a.partitions[id]; p != nil {
			a.close(p, errNotLed)
		}
		r.Yielding = r.Yielding || a.leaving[id] != nil
	}
	c.responded = true
	c.done(r)
}

func (a *actor) closeAll() {
	for _, p := range a.list {
		a.close(p, errStopping)
	}
}

// beginHandover has a closed partition saved once more, unless the coordinator has all of it.
func (a *actor) beginHandover(p *partition) {
	q := p.queue
	if !q.Restoring() && (q.Changed() || q.HoldsAny(isWorker) || len(p.unsaved) > 0 || p.saving || p.resave || p.letters.inFlight) {
		a.leaving[p.id], p.handover.deadline = p, a.now.Add(handoverTime)
		a.markDirty(p)
		a.wake(p.handover.deadline)
	}
}

func (a *actor) isLeaving(p *partition) bool { return p.closed && a.leaving[p.id] == p }

// continueHandover saves again when dead letters are written, which the next owner would repeat.
func (a *actor) continueHandover(p *partition) {
	if !a.now.Before(p.handover.deadline) {
		a.endHandover(p)
	} else if !p.letters.inFlight && !p.saving {
		a.markDirty(p)
	}
}

func (a *actor) endHandover(p *partition) {
	if a.isLeaving(p) {
		delete(a.leaving, p.id)
	}
	a.count(p.queue.TakeTally())
	a.settle(p.unsaved, errNotLed)
	p.unsaved = nil
}

// AwaitHandovers returns when the states that were open at Close are saved, and other nodes have responded to this node's workers, or that
// was given up. A record that one of them has locked for a take must be returned, or it would wait for its lock's end and lose an attempt.
func (s *Shares) AwaitHandovers(ctx context.Context) {
	defer s.awaitRemoteCalls(ctx, s.o.Clock.Now().Add(handoverTime))
	s.mu.Lock()
	all := slices.Collect(maps.Values(s.groups))
	s.mu.Unlock()
	for _, r := range all {
		select {
		case <-r.handedOver:
		case <-ctx.Done():
		}
	}
}

func (s *Shares) awaitRemoteCalls(ctx context.Context, deadline time.Time) {
	for s.remoteCalls.Load() > 0 && ctx.Err() == nil && s.o.Clock.Now().Before(deadline) {
		clock.Sleep(ctx, s.o.Clock, tickSpacing)
	}
}
