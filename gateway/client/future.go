package client

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Future is the outcome of a message that is being published. It is safe for concurrent use.
//
// A failure that Wait, Result or Then has handed to the program is the program's to deal with: no Flush or Close returns it afterwards,
// and it keeps no handler's message from being committed.
type Future struct {
	mu        sync.Mutex
	done      chan struct{} // created by the first call of Done; nil before that
	completed bool
	// shared is set if the future stands for any number of messages. It never completes, and only passes their outcomes to hook.
	shared bool
	// adopted is set if it belongs to a handler's call without having its context.
	adopted bool
	// waiters counts the calls of Wait that will return the outcome.
	waiters int32
	// offset, millis and partition are the Ack, in half of its memory.
	offset, millis int64
	partition      int32
	// handed is set when the program has got the outcome.
	handed atomic.Bool
	err    error
	then   func(Ack, error)
	hook   func(Ack, error) // of Hooks.Publish

	// The fields below are for messages of Publisher.PublishAsync.
	publisher *publisher
	scope     *publishScope // or nil
	// stored is set before hook and then are called, so that a Commit there does not wait for itself.
	stored atomic.Bool
	// settled is set when hook and then have returned, and onSettled is closed then, unless it is nil.
	settled   atomic.Bool
	onSettled chan struct{}
}

// Done returns a channel that is closed when the message is acknowledged or has failed.
func (f *Future) Done() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.doneLocked()
}

func (f *Future) doneLocked() <-chan struct{} {
	if f.done == nil {
		f.done = make(chan struct{})
		if f.completed {
			close(f.done)
		}
	}
	return f.done
}

// Wait waits until the message is acknowledged or has failed. If ctx ends first, Wait returns its error, and
// publishing continues.
func (f *Future) Wait(ctx context.Context) (Ack, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.completed {
		done := f.doneLocked()
		f.waiters++
		f.mu.Unlock()
		select {
		case <-done:
		case <-ctx.Done():
		}
		f.mu.Lock()
		f.waiters--
	}
	if !f.completed {
		return Ack{}, ctx.Err()
	}
	f.handed.Store(true)
	return f.ack(), f.err
}

// Result returns the outcome without waiting for it. decided is false while the message is neither acknowledged nor
// failed.
func (f *Future) Result() (ack Ack, err error, decided bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.completed {
		f.handed.Store(true)
	}
	return f.ack(), f.err, f.completed
}

// Then sets a function that is called with the outcome, at once if it is already known. The function must not block,
// as it delays other messages. A future has only one such function.
func (f *Future) Then(call func(Ack, error)) {
	f.mu.Lock()
	completed := f.completed
	if completed {
		f.handed.Store(true)
	} else {
		f.then = call
	}
	f.mu.Unlock()
	if completed {
		call(f.ack(), f.err)
	}
}

func (f *Future) ack() Ack {
	if !f.completed || f.err != nil {
		return Ack{}
	}
	return Ack{Partition: f.partition, Offset: f.offset, Time: time.UnixMilli(f.millis)}
}

func (f *Future) resolve(ack Ack, err error) {
	if f.shared {
		f.hook(ack, err)
		return
	}
	f.mu.Lock()
	if f.completed {
		f.mu.Unlock()
		return
	}
	f.partition, f.offset, f.millis, f.err, f.completed = ack.Partition, ack.Offset, ack.Time.UnixMilli(), err, true
	then, hook := f.then, f.hook
	if err == nil {
		f.stored.Store(true)
	} else if then != nil || f.waiters > 0 {
		f.handed.Store(true)
	}
	if f.done != nil {
		close(f.done)
	}
	f.mu.Unlock()
	if hook != nil {
		hook(ack, err)
	}
	if then != nil {
		then(ack, err)
	}
	if f.publisher != nil {
		f.settle()
	}
}

// settle shows the outcome to the message's scopes and its publisher.
func (f *Future) settle() {
	f.mu.Lock()
	f.settled.Store(true)
	onSettled := f.onSettled
	f.mu.Unlock()
	if f.err != nil {
		f.publisher.failures.add(f)
	}
	if onSettled != nil {
		close(onSettled)
	}
}

// awaitSettled waits like Wait, but hands the outcome to nobody.
func (f *Future) awaitSettled(ctx context.Context) error {
	f.mu.Lock()
	if f.settled.Load() {
		f.mu.Unlock()
		return nil
	}
	if f.onSettled == nil {
		f.onSettled = make(chan struct{})
	}
	settled := f.onSettled
	f.mu.Unlock()
	return awaitClosed(ctx, settled)
}

// isOpenFailure reports whether the message has failed, and the program has neither heard of that nor given up the work that it is for.
func (f *Future) isOpenFailure() bool { return f.settled.Load() && f.isPending() }

// isPending reports whether the message is incomplete or an open failure.
func (f *Future) isPending() bool {
	return !f.stored.Load() && !(f.settled.Load() && f.handed.Load()) && !f.isGivenUp()
}

// isGivenUp reports whether the handler of the message has failed.
func (f *Future) isGivenUp() bool {
	for s := f.scope; s != nil; s = s.parent {
		if s.failed.Load() {
			return true
		}
	}
	return false
}
