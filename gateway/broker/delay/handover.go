package delay

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/route"
)

// A transaction that is fenced leaves duplicates for read_uncommitted consumers. So in a planned handover the old leader finishes its
// round: a node that stops waits for that, and otherwise the new leader does.

// handoverTime bounds the new leader's wait, which outlasts an append of the round. drainTime bounds that of a node that stops.
const handoverTime, drainTime = appendTimeout, 3 * time.Second

// rounds counts the transactions that the schedulers of a node have in flight.
type rounds struct {
	mu       sync.Mutex
	closed   bool
	inFlight sync.WaitGroup
}

// begin returns false if the node is stopping.
func (r *rounds) begin() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.closed {
		r.inFlight.Add(1)
	}
	return !r.closed
}

func (r *rounds) end() { r.inFlight.Done() }

// Drain lets no further round begin, and waits for those in flight. A node calls it before it gives up its leaderships.
func (all *Schedulers) Drain(ctx context.Context) {
	all.rounds.mu.Lock()
	all.rounds.closed = true
	all.rounds.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, drainTime)
	go func() {
		defer cancel()
		all.rounds.inFlight.Wait()
	}()
	<-ctx.Done()
}

// PeerDown is called when another node can't be reached any more. A scheduler that starts soon after that has nobody to wait for.
func (all *Schedulers) PeerDown() { all.peerDownAt.Store(new(all.o.System.Clock().Now())) }

// handoverDeadline returns until when a scheduler that starts now waits for its predecessor.
func (all *Schedulers) handoverDeadline(now time.Time) time.Time {
	if at := all.peerDownAt.Load(); at != nil && now.Sub(*at) < handoverTime {
		return time.Time{}
	}
	return now.Add(handoverTime)
}

// awaitPredecessor calls done when the id has no open transaction, or at a deadline. It has to see that twice, since the coordinator
// learns of a round only with its first write.
func (t *transactions) awaitPredecessor(deadline time.Time, wasIdle bool, done func()) {
	clock := t.o.System.Clock()
	if _, exists := t.o.Image().Topic(msg.TransactionsTopic); !exists || !clock.Now().Before(deadline) {
		done()
		return
	}
	q := &msg.DescribeTransaction{TransactionalID: t.id()}
	t.broker.Router().Send(route.Transactions, t.id(), q, func(err error) {
		idle := err == nil && q.Described.State != "Ongoing"
		if idle && wasIdle || errors.Is(err, kerr.TransactionalIDNotFound) {
			done()
			return
		}
		clock.AfterFunc(2*retryInterval, func() { t.awaitPredecessor(deadline, idle, done) })
	})
}
