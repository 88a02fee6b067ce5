package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
)

// PublishScope returns a context for a unit of work that shares a Publisher with others, such as an HTTP request. With strict errors, a
// Flush with this context returns the failures of the calls of PublishAsync with it, even if others flush, and none of another open
// scope. After end, the failures that are left go to the publisher's next Flush or Close.
//
// Each call of a group's or a worker's handler has a scope already.
func PublishScope(ctx context.Context) (_ context.Context, end func()) {
	s := &publishScope{Context: ctx}
	return s, s.end
}

// publishScope is the context of PublishScope.
type publishScope struct {
	context.Context
	ended atomic.Bool
	// cutOff is set if a message has failed because the client was closed.
	cutOff atomic.Bool
	// failed is set if its handler has failed. Its input is not done then, so the failures of its messages concern nobody else.
	failed atomic.Bool

	mu         sync.Mutex
	publishers []*publisher // those that have got messages
}

type publishScopeKey struct{}

func (s *publishScope) Value(key any) any {
	if key == (publishScopeKey{}) {
		return s
	}
	return s.Context.Value(key)
}

func (s *publishScope) end() { s.ended.Store(true) }

// openScope returns the scope of a context, or nil if there is none, or it has ended.
func openScope(ctx context.Context) *publishScope {
	if s, ok := ctx.Value(publishScopeKey{}).(*publishScope); ok && !s.ended.Load() {
		return s
	}
	return nil
}

func (s *publishScope) addPublisher(p *publisher) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Contains(s.publishers, p) {
		s.publishers = append(s.publishers, p)
	}
}

// inPublishScope calls a handler in a scope of its own. With await, the handler succeeds only if its messages are stored.
//
// A handler that Close has not waited for fails if that has cost it a message. Without strict errors, it could not tell, and its input
// would be committed.
func (c *config) inPublishScope(ctx context.Context, await bool, handle func(context.Context) error) error {
	s := &publishScope{Context: ctx}
	defer s.end()
	err := handle(s)
	if err == nil && await {
		err = awaitPublished(s)
	}
	if err == nil && s.cutOff.Load() {
		err = fmt.Errorf("a handler has published after Close had stopped waiting for it (WithTimeout is %v): %w", c.timeout, ErrClosed)
	}
	s.failed.Store(err != nil)
	return err
}

// awaitPublished waits for the messages of a context's scope, and returns their failures that no Flush has returned to it.
func awaitPublished(ctx context.Context) (err error) {
	s := openScope(ctx)
	if s == nil {
		return nil
	}
	s.mu.Lock()
	publishers := s.publishers
	s.mu.Unlock()
	for _, p := range publishers {
		if p.err == nil {
			err = errors.Join(err, p.sender.flush(ctx))
		}
		err = p.failures.takeScope(s).join(err)
	}
	return err
}
