package client

import (
	"errors"
	"fmt"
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
	cfg *config

	mu                   sync.Mutex
	unlogged, unreturned failureCount
	// stopTimer is set during the interval after a line.
	stopTimer func() bool
}

type failureCount struct {
	messages int
	first    error
}

func (c *failureCount) add(err error) {
	if c.messages == 0 {
		c.first = err
	}
	c.messages++
}

func (f *publishFailures) add(err error) {
	f.mu.Lock()
	f.unlogged.add(err)
	f.unreturned.add(err)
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
		f.stopTimer = f.cfg.clock.AfterFunc(failureLogInterval, f.log)
	}
	f.mu.Unlock()
	if failed.messages > 0 { // without the lock, as a log handler may publish
		f.cfg.lossLog().Error("publishing has failed", "messages", failed.messages, "error", failed.first)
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

// join adds the failures since its last call to the result of a flush, if errors are strict.
func (f *publishFailures) join(err error) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	failed := f.unreturned
	f.unreturned = failureCount{}
	if !f.cfg.strict || failed.messages == 0 {
		return err
	}
	return errors.Join(err, fmt.Errorf("%d of the published messages failed, the first with: %w", failed.messages, failed.first))
}
