package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
)

// PublishScope returns a context for a unit of work that shares a Publisher with others, such as an HTTP request. A Flush with this
// context returns the failures of the calls of PublishAsync with it, even if others flush, and none of another open scope. After end, the
// failures that are left go to the publisher's next Flush or Close.
//
// Each call of a group's or a worker's handler has a scope already. The messages of a scope within it count for the handler, too.
func PublishScope(ctx context.Context) (_ context.Context, end func()) {
	s := newPublishScope(ctx)
	return s, s.end
}

// publishScope is the context of PublishScope, of a handler's call, or of one attempt within a call.
//
// A message is in the list of the scope with whose context it was published, and in those of the scopes around that one. Calls also adopt
// messages that lack their context: see runningHandlers.
type publishScope struct {
	context.Context
	parent *publishScope // or nil
	// call is that of the handler whose scope this is, or is within. It is nil for other work.
	call  *handlerCall
	ended atomic.Bool
	// failed is set if its handler has failed. Its input is not done then, so the failures of its messages concern nobody else.
	failed atomic.Bool
	// forsaken is set if it, or the last attempt within it, has failed with messages that were not stored.
	forsaken atomic.Bool
	// first is its first message. Most handlers publish no other, and then need neither a lock nor a list.
	first atomic.Pointer[Future]
	// messages is created by withMessages, and then includes first.
	messages atomic.Pointer[scopeMessages]
}

type scopeMessages struct {
	mu sync.Mutex
	futureList
}

func newPublishScope(ctx context.Context) *publishScope {
	s := &publishScope{Context: ctx, parent: openScope(ctx)}
	if s.parent != nil {
		s.call = s.parent.call
	}
	return s
}

type publishScopeKey struct{}

func (s *publishScope) Value(key any) any {
	if key == (publishScopeKey{}) {
		return s
	}
	return s.Context.Value(key)
}

func (s *publishScope) end() { s.ended.Store(true) }

// openScope returns the innermost scope of a context that has not ended, or nil.
func openScope(ctx context.Context) *publishScope {
	s, _ := ctx.Value(publishScopeKey{}).(*publishScope)
	return s.open()
}

// open returns the scope, or the next one around it that has not ended, or nil.
func (s *publishScope) open() *publishScope {
	for s != nil && s.ended.Load() {
		s = s.parent
	}
	return s
}

func (s *publishScope) isWithin(outer *publishScope) bool {
	for s != nil && s != outer {
		s = s.parent
	}
	return s != nil
}

// add adds a message to the scope, and to those around it.
func (s *publishScope) add(f *Future) {
	for ; s != nil; s = s.parent {
		if !s.first.CompareAndSwap(nil, f) {
			s.withMessages(func(l *futureList) { l.add(f) })
		}
	}
}

// withMessages calls use with the scope's messages, if it has ever had any.
func (s *publishScope) withMessages(use func(*futureList)) {
	first := s.first.Load()
	if first == nil {
		return
	}
	if s.messages.Load() == nil {
		s.messages.CompareAndSwap(nil, &scopeMessages{futureList: futureList{futures: append(make([]*Future, 0, 4), first)}})
	}
	m := s.messages.Load()
	m.mu.Lock()
	defer m.mu.Unlock()
	use(&m.futureList)
}

// sole returns the scope's only message, or nil if it has none. ok is false if the scope has a list instead.
func (s *publishScope) sole() (f *Future, ok bool) { return s.first.Load(), s.messages.Load() == nil }

// pending reports whether a message is incomplete, or has a failure that nobody has got.
func (s *publishScope) pending() (pending bool) {
	if f, ok := s.sole(); ok {
		return f != nil && f.isPending()
	}
	s.withMessages(func(l *futureList) { pending = l.pending() })
	return pending
}

// appendIncomplete appends the messages that are neither stored nor have failed, as far as they match.
func (s *publishScope) appendIncomplete(to []*Future, matches func(*Future) bool) []*Future {
	s.withMessages(func(l *futureList) {
		for _, f := range l.futures {
			if !f.settled.Load() && !f.isGivenUp() && matches(f) {
				to = append(to, f)
			}
		}
	})
	return to
}

// failures counts the failures that nobody has got, and leaves them in the scope.
func (s *publishScope) failures() (failed failureCount) {
	s.withMessages(func(l *futureList) { failed = l.failures() })
	return failed
}

// takeFailures removes and counts the failures that match. If the program gets them, no Flush returns them again, except those that the
// scope has adopted from another scope or goroutine.
func (s *publishScope) takeFailures(matches func(*Future) bool, programGetsThem bool) (failed failureCount) {
	s.withMessages(func(l *futureList) {
		failed = l.takeFailures(func(f *Future) bool {
			taken := matches(f)
			if taken && programGetsThem && f.scope.isWithin(s) {
				f.handed.Store(true)
			}
			return taken
		})
	})
	return failed
}

func anyMessage(*Future) bool { return true }

// settle returns the outcome of the scope's handler, which has returned err. It succeeds only if the messages that match are stored.
func (s *publishScope) settle(err error, matches func(*Future) bool) error {
	f, ok := s.sole()
	if needless := ok && (f == nil || !f.settled.Load() && !matches(f)); err == nil && !needless {
		if err = awaitMessages(s, s.appendIncomplete(nil, matches)); s.failures().messages > 0 {
			s.forsake() // first, so that a Commit on another goroutine sees either this or the failures
		}
		err = s.takeFailures(matches, true).join(err)
	}
	switch {
	case err == nil && s.forsaken.Load():
		s.forsaken.Store(false)
	case err != nil && !errors.Is(err, errLoopExited):
		if s.pending() {
			s.forsake()
		}
		s.failed.Store(true)
	}
	return err
}

func (s *publishScope) forsake() {
	for ; s != nil; s = s.parent {
		s.forsaken.Store(true)
	}
}

// awaitMessages waits until messages are stored or have failed. It flushes their publishers, so that none lingers, but does not wait for
// their other messages.
func awaitMessages(ctx context.Context, messages []*Future) error {
	if len(messages) == 0 {
		return nil
	}
	var flushing sync.WaitGroup
	defer flushing.Wait()
	flushCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	var publishers []*publisher
	for _, f := range messages {
		if p := f.publisher; p.err == nil && !slices.Contains(publishers, p) {
			publishers = append(publishers, p)
			flushing.Go(func() { _ = p.sender.flush(flushCtx) }) // the futures have the outcomes
		}
	}
	for _, f := range slices.Backward(messages) { // the last one is likely to take longest
		if err := f.awaitSettled(ctx); err != nil {
			return fmt.Errorf("waiting for the messages that a handler has published: %w", err)
		}
	}
	return nil
}
