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
// and the consumer's next request would commit them. So a later request ends a poll that still waits, which then returns no records. If
// the poll responds first, receipts.go keeps a queued commit from covering its records.

// pollGrace is how long a poll waits for records before any request but a DELETE ends it. So two pollers of one consumer don't spin, and
// the commits of another thread don't starve a poll or make a backlog look empty.
const pollGrace = time.Second

var errSuperseded = errors.New("a later request of the consumer has ended the poll")

// poll connects a consumer's request for records with the requests that are queued behind it.
type poll struct {
	mu sync.Mutex
	// queued counts the requests by their methods.
	queued struct{ gets, deletes, others int }
	// cancel ends the poll. It is nil unless one waits for records. isOld means that it has had its grace.
	cancel context.CancelCauseFunc
	grace  clock.Timer
	isOld  bool
	// responses counts those that have begun.
	responses int
}

// queue counts a request until dequeue is called, which reports whether a poll has responded meanwhile.
func (p *poll) queue(method string) (dequeue func() (isEarly bool)) {
	count, before := &p.queued.others, 0
	switch method {
	case http.MethodGet, http.MethodHead:
		count = &p.queued.gets
	case http.MethodDelete:
		count = &p.queued.deletes
	}
	p.change(func() { *count, before = *count+1, p.responses })
	return func() (isEarly bool) {
		p.change(func() { *count, isEarly = *count-1, p.responses != before })
		return isEarly
	}
}

func (p *poll) change(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	f()
	if p.cancel != nil && (p.queued.deletes > 0 || p.isOld && p.queued.gets+p.queued.others > 0) {
		p.cancel(errSuperseded)
	}
}

// begin returns the context of a poll, whose cause is errSuperseded if a later request ends it. The caller calls end after the poll.
func (p *poll) begin(parent context.Context) (_ context.Context, end func()) {
	ctx, cancel := context.WithCancelCause(parent)
	p.change(func() { p.cancel, p.isOld = cancel, false })
	return ctx, func() {
		p.change(func() {
			if p.grace != nil {
				p.grace.Stop()
			}
			p.cancel, p.grace = nil, nil
		})
		cancel(nil)
	}
}

// beginGrace is called when the poll waits for new records. Only the first call counts.
func (p *poll) beginGrace(c clock.Clock) {
	p.change(func() {
		if p.grace != nil {
			return
		}
		var own clock.Timer
		own = c.AfterFunc(pollGrace, func() { p.change(func() { p.isOld = p.isOld || p.grace == own }) })
		p.grace = own
	})
}

// respond keeps later requests from ending the poll, whose response begins. It reports whether the client has sent a request other than a
// GET without waiting for this response.
func (p *poll) respond() (isOvertaken bool) {
	p.change(func() { p.cancel, p.responses, isOvertaken = nil, p.responses+1, p.queued.deletes+p.queued.others > 0 })
	return isOvertaken
}

// isInterruption reports whether the end of a poll's context may have caused an error. Any other must still reach the client.
func isInterruption(err error) bool {
	return errors.Is(err, context.Canceled) || model.ErrorOf(err).Retriable
}
