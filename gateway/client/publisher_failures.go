package client

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

func isTooLarge(err error) bool {
	return errors.Is(err, kerr.MessageTooLarge) || errors.Is(err, kerr.RecordListTooLarge)
}

// isSplittable reports whether a batch was rejected for its size or for one of its records, so that a part of it may be accepted.
func isSplittable(err error) bool {
	return isTooLarge(err) || errors.Is(err, kerr.InvalidRecord) || errors.Is(err, kerr.InvalidTimestamp)
}

// failureLogInterval is the time for which further failures of a publisher are counted, and then logged in one line.
const failureLogInterval = 10 * time.Second

// publishFailures reports the failed messages of PublishAsync, whose futures nobody may look at.
type publishFailures struct {
	client *client
	// borrows means that the client does not keep the publisher: see senderPool.
	borrows bool

	mu                   sync.Mutex
	unlogged, unreturned failureCount
	// scoped has the failures of scopes, which join unreturned when those have ended.
	scoped []scopeFailures
	// stopTimer is set during the interval after a line.
	stopTimer func() bool
}

type failureCount struct {
	messages int
	first    error
}

func (c *failureCount) add(more failureCount) {
	if c.messages == 0 {
		c.first = more.first
	}
	c.messages += more.messages
}

// join adds the failures, if there are any, to err.
func (c failureCount) join(err error) error {
	if c.messages == 0 {
		return err
	}
	return errors.Join(err, fmt.Errorf("%d of the published messages failed, the first with: %w", c.messages, c.first))
}

type scopeFailures struct {
	scope *publishScope
	// own are those that were not returned to the scope, and unreturned those that were returned to nobody.
	own, unreturned failureCount
}

// add notes the failure of a message. scope may be nil.
func (f *publishFailures) add(scope *publishScope, err error) {
	if scope != nil && errors.Is(err, ErrClosed) && f.client.calls.ended() {
		scope.cutOff.Store(true)
	}
	if f.borrows {
		f.client.pool.keepFailures(f)
	}
	one := failureCount{1, err}
	f.mu.Lock()
	f.unlogged.add(one)
	f.collectEnded()
	switch i := f.indexOf(scope); {
	case scope == nil:
		f.unreturned.add(one)
	case i < 0:
		f.scoped = append(f.scoped, scopeFailures{scope, one, one})
	default:
		f.scoped[i].own.add(one)
		f.scoped[i].unreturned.add(one)
	}
	quiet := f.stopTimer != nil
	f.mu.Unlock()
	if !quiet {
		f.log()
	}
}

// log writes a line if there are new failures, and begins an interval.
func (f *publishFailures) log() {
	f.mu.Lock()
	failed := f.unlogged
	if f.stopTimer != nil {
		f.stopTimer()
	}
	f.unlogged, f.stopTimer = failureCount{}, nil
	if failed.messages > 0 {
		f.stopTimer = f.client.cfg.clock.AfterFunc(failureLogInterval, f.log)
	}
	f.mu.Unlock()
	if failed.messages > 0 { // without the lock, as a log handler may publish
		f.client.cfg.lossLog().Error("publishing has failed", "messages", failed.messages, "error", failed.first)
	}
}

// close logs the last failures.
func (f *publishFailures) close() {
	f.log()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.stopTimer != nil {
		f.stopTimer()
		f.stopTimer = nil
	}
}

func (f *publishFailures) indexOf(scope *publishScope) int {
	return slices.IndexFunc(f.scoped, func(s scopeFailures) bool { return s.scope == scope })
}

// collectEnded leaves the failures of ended scopes to the next flush. The caller holds mu.
func (f *publishFailures) collectEnded() {
	f.scoped = slices.DeleteFunc(f.scoped, func(s scopeFailures) bool {
		ended := s.scope.ended.Load()
		if ended && !s.scope.failed.Load() {
			f.unreturned.add(s.unreturned)
		}
		return ended
	})
}

// takeScope returns the failures of a scope since the last call for it.
func (f *publishFailures) takeScope(scope *publishScope) (failed failureCount) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if i := f.indexOf(scope); i >= 0 {
		failed = f.scoped[i].own
		f.scoped = slices.Delete(f.scoped, i, i+1)
	}
	return failed
}

// join adds failures to the result of a flush, if errors are strict: those of its scope, and those of no open scope. A flush without a
// scope may be that of any handler, so it gets all, but takes none away from their scopes.
func (f *publishFailures) join(scope *publishScope, err error) error {
	if !f.client.cfg.strict {
		return err
	}
	failed := f.takeScope(scope)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.collectEnded()
	failed.add(f.unreturned)
	f.unreturned = failureCount{}
	if scope == nil {
		for i := range f.scoped {
			failed.add(f.scoped[i].unreturned)
			f.scoped[i].unreturned = failureCount{}
		}
	}
	return failed.join(err)
}
