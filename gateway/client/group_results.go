package client

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"
)

// No message is committed before its results are stored, which are the messages that its handler has published. To wait for them in each
// call would cost a round trip for each message. So a call whose results are incomplete counts as handled, and the next one begins, but
// its partition keeps the call. A commit first waits for the calls that are kept, and then stops before the first message whose results are
// still incomplete, or have failed.
//
// The output of clientinternal.CommitAfter is a result, too: it is awaited with the others, and no commit passes its limit.
//
// A failure ends the membership. That is decided only at a commit, since until then the program may take the failure from its Future.

// results has the finished calls of a partition whose results may be incomplete, or have failed. The member's mu guards it.
type results struct {
	calls []*handlerCall
	// failure is that of the message failedAt, which is the first whose results have failed.
	failure  error
	failedAt int64
	// forsaken is the first call that has failed with results that were not stored.
	forsaken *handlerCall
}

// keepResults keeps a call that has ended with err, and with results that are not stored. The caller holds mu.
func (m *member) keepResults(a *assignment, call *handlerCall, err error) {
	r := &a.results
	if err != nil && !errors.Is(err, errLoopExited) { // the program may still commit the message at which it has left a loop
		call.forsake()
		if r.forsaken == nil || call.offset < r.forsaken.offset {
			r.forsaken = call
		}
		return
	}
	for len(r.calls) > 0 && !r.calls[0].pending() { // results are mostly stored in order, and a call takes more memory than a message
		r.calls[0], r.calls = nil, r.calls[1:]
	}
	if len(r.calls) == cap(r.calls) {
		r.prune()
		if len(r.calls) > maxKeptFailures { // a program with ManualCommit may never commit
			m.checkResults(a)
		}
		r.calls = slices.Grow(r.calls, len(r.calls))
	}
	r.calls = append(r.calls, call)
}

func (r *results) prune() {
	r.calls = slices.DeleteFunc(r.calls, func(call *handlerCall) bool { return !call.pending() })
}

// checkResults returns the first message of a partition whose results are not stored, or math.MaxInt64. If results have failed, it ends
// the membership. The caller holds mu.
func (m *member) checkResults(a *assignment) (unstored int64) {
	r := &a.results
	unstored = math.MaxInt64
	returned := m.err == nil && !m.calls.loop // a loop may be left before it gets the error
	r.calls = slices.DeleteFunc(r.calls, func(call *handlerCall) bool {
		if failed := call.takeFailures(anyMessage, returned); failed.messages > 0 && (r.failure == nil || call.offset < r.failedAt) {
			r.failure, r.failedAt = call.resultsError(failed), call.offset
		}
		pending := call.pending()
		if pending {
			unstored = min(unstored, call.offset)
		}
		return !pending
	})
	if r.failure == nil {
		return unstored
	}
	m.failLocked(r.failure)
	return min(unstored, r.failedAt)
}

// selectStored puts into next as much of an offset as the results allow, and returns their failure. The caller holds mu.
func (m *member) selectStored(next map[TopicPartition]int64, tp TopicPartition, offset int64) error {
	a := m.assignments[tp]
	if m.cfg.output != nil {
		offset = min(offset, m.cfg.output.Limit(tp))
	}
	if offset = min(offset, m.checkResults(a)); m.queue.Advances(partitionOf(tp), offset) {
		next[tp] = offset
	}
	return a.results.failure
}

func (c *handlerCall) resultsError(failed failureCount) error {
	cause := "what its handler has published is not stored"
	if c.calls.loop {
		cause = "what the client has published during the loop's body is not stored (give other goroutines a PublishScope)"
	}
	return fmt.Errorf("offset %d of %v is not committed for group %s, because %s: %w", c.offset, c.partition, c.calls.group, cause,
		failed.join(nil))
}

// awaitResults waits for the results of the calls that have finished in some partitions, or in all if they are nil.
func (m *member) awaitResults(ctx context.Context, partitions []TopicPartition) error {
	var incomplete []*Future
	m.mu.Lock()
	if partitions == nil {
		partitions = m.turns
	}
	for _, tp := range partitions {
		if a := m.assignments[tp]; a != nil {
			for _, call := range a.results.calls {
				incomplete = call.appendIncomplete(incomplete, (*Future).isPending)
			}
		}
	}
	m.mu.Unlock()
	if err := awaitMessages(ctx, incomplete); err != nil || m.cfg.output == nil {
		return err
	}
	return m.cfg.output.Await(ctx)
}

// awaitResultsOf waits for the results of messages that the program commits, and of those before them. handled has their offsets. What
// the committing handler itself has published counts, too, since that may sum up earlier messages.
func (m *member) awaitResultsOf(ctx context.Context, handled map[TopicPartition][]int64) error {
	own := callOf(ctx)
	if c := m.group.client.cfg.handlers.ownCaller(); c != nil {
		own = c.scope.call
	}
	running := m.calls.unfinishedCalls() // first, since they move on to their partitions
	calls, last := slices.Clone(running), map[TopicPartition]int64{}
	m.mu.Lock()
	for tp, offsets := range handled {
		if a := m.assignments[tp]; a != nil {
			last[tp], calls = slices.Max(offsets), append(append(calls, a.results.calls...), a.results.forsaken)
		}
	}
	m.mu.Unlock()
	calls = slices.DeleteFunc(calls, func(call *handlerCall) bool {
		if call == nil {
			return true
		}
		offset, committed := last[call.partition]
		return call != own && (!committed || call.offset > offset)
	})
	var incomplete []*Future
	for _, call := range calls {
		incomplete = call.appendIncomplete(incomplete, (*Future).isPending)
	}
	if err := awaitMessages(ctx, incomplete); err != nil {
		return fmt.Errorf("committing for group %s: %w", m.group.name, err)
	}
	for _, call := range calls {
		// The commit finds the failures of a kept call, and still stores the offsets before it.
		if failed := call.failures(); failed.messages > 0 && slices.Contains(running, call) {
			return call.resultsError(failed)
		} else if call != own && call.forsaken.Load() {
			return fmt.Errorf("committing for group %s: the handler of offset %d of %v has failed before what it has published was "+
				"stored; commit a message when its handler has succeeded", m.group.name, call.offset, call.partition)
		}
	}
	return nil
}

// awaitResultsFor waits for the results of all partitions, and reports whether they were complete in time.
func (m *member) awaitResultsFor(ctx context.Context, patience time.Duration) bool {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	return m.awaitResults(ctx, nil) == nil
}

// unstoredResults is the warning of a member that gives up partitions without waiting any longer.
const unstoredResults = "what handlers have published or printed is not stored yet; their messages will be read again"

// stopPatience is how long a member that stops waits for results. It leaves the commit a part of the time for which Client.Close waits.
func (m *member) stopPatience() time.Duration { return m.group.client.cfg.timeout * 2 / 3 }

func (m *member) awaitLastResults() {
	if !m.cfg.manualCommit && !m.awaitResultsFor(m.handlerCtx, m.stopPatience()) {
		m.calls.warn(unstoredResults, "after", m.stopPatience())
	}
}

// awaitRevokedResults gives the results of revoked partitions the time that their handlers have left, and at least a part of commitTimeout.
// A member that leaves has waited already.
func (m *member) awaitRevokedResults(partitions []TopicPartition) {
	m.mu.Lock()
	leaving := m.leaveCtx != nil
	m.mu.Unlock()
	if leaving {
		return
	}
	ctx, cancel := context.WithDeadline(m.handlerCtx, m.revokedAt(partitions).Add(m.cfg.sessionTimeout+commitTimeout/5))
	defer cancel()
	stop := context.AfterFunc(m.calls.stopping, func() { // a stop must not take as long as a session
		sleepRealTime(ctx, m.stopPatience())
		cancel()
	})
	defer stop()
	if m.awaitResults(ctx, partitions) != nil {
		m.calls.warn(unstoredResults, "partitions", partitions)
	}
}
