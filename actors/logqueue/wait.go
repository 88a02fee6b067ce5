package logqueue

import (
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

// response waits for the line with a number.
type response struct {
	number  uint64
	send    func()
	timeout clock.Timer
}

// After calls send when the lines so far are written or lost, or after Patience. It does not block. If there is nothing to wait for, or
// the log is stalled, or q is nil, send runs before After returns, and otherwise on a goroutine of its own.
func (q *Queue) After(send func()) {
	if q == nil || !q.hold(send) {
		send()
	}
}

func (q *Queue) hold(send func()) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if !q.draining || q.behind {
		return false
	}
	number := q.last
	q.responses = append(q.responses, response{number, send, clock.System().AfterFunc(Patience, func() { q.noteDelay(number) })})
	return true
}

// noteDelay releases all responses if one still waits for a line.
func (q *Queue) noteDelay(number uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.responses) > 0 && q.responses[0].number <= number {
		q.behind = true
		q.releaseResponses(q.last)
	}
}

// releaseResponses sends the responses that wait for lines up to a number. The caller holds mu.
func (q *Queue) releaseResponses(upTo uint64) {
	for len(q.responses) > 0 && q.responses[0].number <= upTo {
		r := q.responses[0]
		q.responses[0] = response{}
		q.responses = q.responses[1:]
		r.timeout.Stop()
		go r.send()
	}
}

// Flush waits until all lines are written or lost, a write hangs, or limit has passed. q may be nil.
func (q *Queue) Flush(limit time.Duration) {
	if q == nil {
		return
	}
	q.queueNotice()
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.draining && !q.hung {
		q.awaitDrained(limit)
	}
}

// awaitDrained waits for releaseFlushes, or until limit has passed. The caller holds mu, which is released meanwhile.
func (q *Queue) awaitDrained(limit time.Duration) {
	done := make(chan struct{})
	release := sync.OnceFunc(func() { close(done) })
	q.flushes = append(q.flushes, release)
	q.mu.Unlock()
	defer q.mu.Lock()
	defer clock.System().AfterFunc(limit, release).Stop()
	<-done
}

// releaseFlushes ends the calls of Flush. The caller holds mu.
func (q *Queue) releaseFlushes() {
	for _, release := range q.flushes {
		release()
	}
	q.flushes = nil
}
