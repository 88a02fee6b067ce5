package client

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// maxKeptFailures bounds the memory of a program that never looks at its failures. Further ones are only counted, so they remain errors
// even if the program waits for their futures later.
const maxKeptFailures = 100_000

// futureList has the messages of PublishAsync that somebody still has to answer for: those that are incomplete, and those whose failure
// has not been handed to the program. It drops the others whenever it would have to grow.
type futureList struct {
	futures []*Future
	// beyond counts the failures beyond maxKeptFailures, or is nil.
	beyond *failureCount
}

func (l *futureList) add(f *Future) {
	if len(l.futures) == cap(l.futures) {
		l.prune()
		l.futures = slices.Grow(l.futures, len(l.futures)) // so that pruning takes a constant time for each message
	}
	l.futures = append(l.futures, f)
}

func (l *futureList) prune() {
	failures := 0
	l.futures = slices.DeleteFunc(l.futures, func(f *Future) bool {
		if !f.isOpenFailure() {
			return !f.isPending()
		}
		failures++
		if failures > maxKeptFailures {
			l.beyond = cmp.Or(l.beyond, new(failureCount))
			l.beyond.add(failureCount{1, f.err})
		}
		return failures > maxKeptFailures
	})
}

func (l *futureList) pending() bool {
	return l.beyond != nil || slices.ContainsFunc(l.futures, (*Future).isPending)
}

func (l *futureList) failures() (failed failureCount) {
	for _, f := range l.futures {
		if f.isOpenFailure() {
			failed.add(failureCount{1, f.err})
		}
	}
	if l.beyond != nil {
		failed.add(*l.beyond)
	}
	return failed
}

// takeFailures removes and counts the failures for which take returns true, and those that were only counted.
func (l *futureList) takeFailures(take func(*Future) bool) (failed failureCount) {
	l.futures = slices.DeleteFunc(l.futures, func(f *Future) bool {
		if f.isOpenFailure() && take(f) {
			failed.add(failureCount{1, f.err})
			return true
		}
		return !f.isPending()
	})
	if l.beyond != nil {
		failed.add(*l.beyond)
		l.beyond = nil
	}
	return failed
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
