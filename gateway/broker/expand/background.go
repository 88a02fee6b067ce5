package expand

import (
	"context"
	"errors"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/fetch"
	"github.com/troupe/troupe/gateway/budget"
)

// Background pays for what a node decodes without a client's request. It is one principal, so that clients keep their shares however
// many topics have such work.
var Background = auth.Principal{Type: "Node", Name: "background"}

// Task is the record.Memory of a goroutine that may block.
type Task struct {
	ctx    context.Context
	clock  clock.Clock
	memory budget.Reservation
	held   int
}

// NewTask returns an empty Task whose waits end with ctx.
func NewTask(ctx context.Context, memory *budget.Budget, of auth.Principal, c clock.Clock) *Task {
	return &Task{ctx: ctx, clock: c, memory: memory.For(of)}
}

// Reserve implements record.Reserve. It gives up after maxMemoryWait, since a request that holds the memory may be waiting for this task.
func (t *Task) Reserve(total int) error {
	if total <= t.held {
		return nil
	}
	if !t.memory.GrowAtOnce(total - t.held) {
		ctx, cancel := context.WithCancelCause(t.ctx)
		defer cancel(nil)
		defer t.clock.AfterFunc(maxMemoryWait, func() { cancel(fetch.ErrNoMemory) }).Stop()
		if !t.memory.Grow(ctx.Done(), total-t.held) {
			return context.Cause(ctx)
		}
	}
	t.held = total
	return nil
}

// Release returns the memory. The task can be used again.
func (t *Task) Release() {
	if t.held > 0 {
		t.held = 0
		t.memory.Release()
	}
}

// ErrQueued means that a Turn waits for the budget.
var ErrQueued = errors.New("waiting for memory")

// Turn is the memory of an actor, which must not block. After ErrQueued the actor drops what it was decoding, and begins again when it
// has got the memory. Turns are served in the order in which they were queued.
type Turn struct {
	memory budget.Reservation
	post   func(func())
	// held includes what is queued for.
	held   int
	queued bool
}

// NewTurn returns an empty Turn. post is called on any goroutine at the end of a wait, and must have the actor run its argument. The
// actor then has to use the memory or release it.
func NewTurn(memory *budget.Budget, of auth.Principal, post func(func())) *Turn {
	return &Turn{memory: memory.For(of), post: post}
}

// Reserve implements record.Reserve.
func (t *Turn) Reserve(total int) error {
	if !t.queued && total > t.held {
		if !t.memory.GrowAtOnce(total - t.held) {
			t.memory.Release()
			t.queued = !t.memory.GrowThen(total, func() { t.post(func() { t.queued = false }) })
		}
		t.held = total
	}
	if t.queued {
		return ErrQueued
	}
	return nil
}

// Queued reports whether the turn waits.
func (t *Turn) Queued() bool { return t.queued }

// Release returns the memory. A turn that waits keeps its place.
func (t *Turn) Release() {
	if t.held > 0 && !t.queued {
		t.held = 0
		t.memory.Release()
	}
}

// Close returns the memory, or ends the wait, of an actor that has stopped.
func (t *Turn) Close() { t.memory.Release() }
