package rest

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/broker/model"
)

// A load balancer may hide that a client has given up its request for records. That poll would take the next records, which nobody reads,
// and the consumer's next request would commit them. So a later request ends a poll that still waits, which then returns no records.

// pollGrace is how long a later GET request lets a poll wait. So two pollers of one consumer don't spin, and each can get records.
const pollGrace = 250 * time.Millisecond

var errSuperseded = errors.New("a later request of the consumer has ended the poll")

// poll connects a consumer's request for records with the requests that are queued behind it.
type poll struct {
	mu sync.Mutex
	// gets and others count the queued requests by their methods.
	gets, others int
	// cancel ends the poll. It is nil unless one waits for records. isOld means that it has had pollGrace.
	cancel context.CancelCauseFunc
	isOld  bool
}

// queue counts a request until the returned function is called.
func (p *poll) queue(method string) (dequeue func()) {
	count := &p.others
	if method == http.MethodGet || method == http.MethodHead {
		count = &p.gets
	}
	p.change(func() { *count++ })
	return func() { p.change(func() { *count-- }) }
}

func (p *poll) change(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if f(); p.cancel != nil && (p.others > 0 || p.gets > 0 && p.isOld) {
		p.cancel(errSuperseded)
	}
}

// begin returns the context of a poll, whose cause is errSuperseded if a later request ends it. The caller calls end after the poll.
func (p *poll) begin(parent context.Context, c clock.Clock) (_ context.Context, end func()) {
	ctx, cancel := context.WithCancelCause(parent)
	p.change(func() { p.cancel, p.isOld = cancel, false })
	grace := c.AfterFunc(pollGrace, func() { p.change(func() { p.isOld = p.isOld || ctx.Err() == nil }) })
	return ctx, func() {
		grace.Stop()
		p.respond()
		cancel(nil)
	}
}

// respond keeps later requests from ending the poll, whose response begins.
func (p *poll) respond() { p.change(func() { p.cancel = nil }) }

// isInterruption reports whether the end of a poll's context may have caused an error. Any other must still reach the client.
func isInterruption(err error) bool {
	return errors.Is(err, context.Canceled) || model.ErrorOf(err).Retriable
}
