package client

import (
	"context"
	"sync"
)

// Future is the outcome of a message that is being published. It is safe for concurrent use.
type Future struct {
	mu        sync.Mutex
	done      chan struct{} // created by the first call of Done; nil before that
	completed bool
	// shared is set if the future stands for any number of messages. It never completes, and only passes their outcomes to hook.
	shared bool
	ack    Ack
	err    error
	then   func(Ack, error)
	hook   func(Ack, error) // of Hooks.Publish
	// publisher, if set, is told if the message fails.
	publisher *publisher
	scope     *publishScope // or nil
}

// NewFuture creates a future, and the function that completes it; further calls of the function have no effect. It is
// meant for fakes of Publisher.
func NewFuture() (f *Future, resolve func(Ack, error)) {
	f = &Future{}
	return f, f.resolve
}

// Done returns a channel that is closed when the message is acknowledged or has failed.
func (f *Future) Done() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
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
	select {
	case <-f.Done():
		return f.ack, f.err
	default:
	}
	select {
	case <-f.Done():
		return f.ack, f.err
	case <-ctx.Done():
		return Ack{}, ctx.Err()
	}
}

// Result returns the outcome without waiting for it. decided is false while the message is neither acknowledged nor
// failed.
func (f *Future) Result() (ack Ack, err error, decided bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.ack, f.err, f.completed
}

// Then sets a function that is called with the outcome, at once if it is already known. The function must not block,
// as it delays other messages. A future has only one such function.
func (f *Future) Then(call func(Ack, error)) {
	f.mu.Lock()
	completed := f.completed
	if !completed {
		f.then = call
	}
	f.mu.Unlock()
	if completed {
		call(f.ack, f.err)
	}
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
	f.ack, f.err, f.completed = ack, err, true
	then, hook := f.then, f.hook
	if f.done != nil {
		close(f.done)
	}
	f.mu.Unlock()
	if err != nil && f.publisher != nil {
		f.publisher.failures.add(f.scope, err)
	}
	if hook != nil {
		hook(ack, err)
	}
	if then != nil {
		then(ack, err)
	}
	if f.scope != nil { // last, so that the scope finds the failure
		f.scope.completeMessage(f.publisher)
	}
}
