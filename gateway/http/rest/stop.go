package rest

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

// A node that stops sends its consumers no more records, and lets each finish its last response before its partitions go to others. The
// client shows that with its next request, usually a commit or a poll.

const (
	// finishGrace is how long a stop waits for that request. It is short, since the other partitions of the consumer wait, too.
	finishGrace = 2 * time.Second
	// finishInterval is the interval at which a stop checks for it.
	finishInterval = 20 * time.Millisecond
)

// Close lets the consumers finish their records and leave their groups, until ctx ends.
func (a *API) Close(ctx context.Context) {
	var closing sync.WaitGroup
	for _, c := range a.consumers.close() {
		closing.Go(func() {
			isIdle := c.awaitFinish(ctx, a.o.Clock)
			a.consumers.remove(c)
			if isIdle {
				c.evictOpen(ctx)
			} else if m := c.member(); m != nil {
				_ = m.Leave(ctx, c.acting())
			}
		})
	}
	closing.Wait()
}

// evictOpen evicts a consumer unless its client has deleted it meanwhile, and releases busy.
func (c *consumer) evictOpen(ctx context.Context) {
	if !c.closed {
		_ = c.evict(ctx) // if it fails, the group removes the member later
	}
	<-c.busy
}

// close accepts no further consumers, and returns the present ones.
func (all *consumers) close() []*consumer {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.closed = true
	return slices.Collect(maps.Values(all.byName))
}

func (all *consumers) isClosed() bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	return all.closed
}

// awaitFinish ends the consumer's poll, and waits until its client has no records in hand, or finishGrace is over. It returns false if a
// request is still under way then. Otherwise the caller holds busy.
func (c *consumer) awaitFinish(ctx context.Context, timing clock.Clock) (isIdle bool) {
	defer c.poll.queue(http.MethodDelete)()
	end := timing.Now().Add(finishGrace)
	for {
		isLate := ctx.Err() != nil || !timing.Now().Before(end)
		select {
		case c.busy <- struct{}{}:
			if isLate || !c.receipts.isAwaited() {
				return true
			}
			<-c.busy
		default:
			if isLate {
				return false
			}
		}
		clock.Sleep(ctx, timing, finishInterval)
	}
}
