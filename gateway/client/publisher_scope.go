package client

import (
	"context"
	"errors"
	"fmt"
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

	mu     sync.Mutex
	shares []*publisherShare
}

// publisherShare counts the incomplete messages that a scope has in a publisher. The scope's mutex guards it.
type publisherShare struct {
	publisher  *publisher
	incomplete int
	// endWait is set from the beginning of a flush until no message is incomplete.
	endWait context.CancelFunc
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

// addMessage counts a message until completeMessage is called.
func (s *publishScope) addMessage(p *publisher) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shareOf(p).incomplete++
}

// shareOf finds or adds the share of a publisher. The caller holds mu.
func (s *publishScope) shareOf(p *publisher) *publisherShare {
	for _, share := range s.shares {
		if share.publisher == p {
			return share
		}
	}
	share := &publisherShare{publisher: p}
	s.shares = append(s.shares, share)
	return share
}

func (s *publishScope) completeMessage(p *publisher) {
	s.mu.Lock()
	defer s.mu.Unlock()
	share := s.shareOf(p)
	share.incomplete--
	if share.incomplete == 0 && share.endWait != nil {
		share.endWait()
		share.endWait = nil
	}
}

// settle returns the outcome of the scope's handler, which has returned err. With safe defaults, it succeeds only if its messages are
// stored.
//
// A handler that Close has not waited for fails if that has cost it a message. Without strict errors, it could not tell, and its input
// would be committed.
func (s *publishScope) settle(cfg *config, err error) error {
	if err == nil && cfg.safe {
		err = s.awaitMessages()
	}
	if err == nil && s.cutOff.Load() {
		err = fmt.Errorf("a handler has published after Close had stopped waiting for it (WithTimeout is %v): %w", cfg.timeout, ErrClosed)
	}
	if err != nil {
		s.failed.Store(true)
	}
	return err
}

// awaitMessages waits for the messages of the scope, and returns their failures that no Flush has returned to it.
func (s *publishScope) awaitMessages() (err error) {
	s.mu.Lock()
	shares := s.shares
	s.mu.Unlock()
	for _, share := range shares {
		err = errors.Join(err, s.flush(share))
		err = share.publisher.failures.takeScope(s).join(err)
	}
	return err
}

// flush flushes a publisher, so that nothing lingers, but only until the scope's own messages are complete.
func (s *publishScope) flush(share *publisherShare) error {
	s.mu.Lock()
	if share.incomplete == 0 || share.publisher.err != nil {
		s.mu.Unlock()
		return nil
	}
	ctx, cancel := context.WithCancel(s)
	defer cancel()
	share.endWait = cancel
	s.mu.Unlock()
	err := share.publisher.sender.flush(ctx)
	s.mu.Lock()
	defer s.mu.Unlock()
	if share.endWait == nil {
		return nil
	}
	return err
}
