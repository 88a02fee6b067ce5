package consume

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/member"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/wal/record"
)

// A stored batch can expand to 256 MiB. Actors decode batches only as far as that is quick and the budget has room at once (step).
// Other batches are decoded in the background, where they wait for memory (largeRead). FormatBatches needs neither, so HTTP
// requests, which use it, never wait for the budget a second time.

const (
	// stepBytes is what one read may expand to on an actor. It is also the least that a largeRead reserves, so that only a few of
	// them use the processors at a time.
	stepBytes = 24 << 20
	// stepUnit is the unit in which a step reserves. The first one is free.
	stepUnit = 1 << 20
	// largeReadOverhead is what a largeRead counts towards maxHeldBytes beside its batch.
	largeReadOverhead = 256 << 10
	// maxMemoryWait is how long the reading of a batch waits for the budget. Then the client has to try again.
	maxMemoryWait = time.Minute
	// largeRetryDelay is the delay before a member or a tail tries that.
	largeRetryDelay = 100 * time.Millisecond
)

// NoMemory is the message of the error with which a leader rejects a fetch for lack of memory. Exceeded quotas have the same code.
const NoMemory = "the node's memory for large records is in use (--memory): try again"

// QueueFull is the same while maxPending is exceeded. Such a response has no offsets.
const QueueFull = "the leader has more than 8 MiB of records queued for sending: try again"

var errNoMemory = msg.Errorf(kerr.ThrottlingQuotaExceeded, NoMemory)

// step is the memory with which an actor decodes one read. It never waits.
type step struct {
	memory budget.Reservation
	held   int
}

// reserve implements record.Reserve.
func (s *step) reserve(total int) error {
	if total <= s.held+stepUnit {
		return nil
	}
	more := (total - s.held) / stepUnit * stepUnit
	if total > stepBytes || !s.memory.TryGrow(more) {
		return member.ErrLarge
	}
	s.held += more
	return nil
}

func (s *step) release() {
	if s.held > 0 {
		s.held = 0
		s.memory.Release()
	}
}

// largeRead is the decoding of one batch on a goroutine of its own.
type largeRead struct {
	c      *Consumers
	client *auth.Client // nil if it is not known
	topic  string
	batch  record.Batch
	ctx    context.Context
	cancel context.CancelCauseFunc
	memory budget.Reservation
	held   int
}

// readLarge calls read in the background with a copy of a batch, and releases its memory when that returns. It returns nil if the
// principal holds too much already.
func (c *Consumers) readLarge(of auth.Principal, client *auth.Client, topic string, b record.Batch, read func(*largeRead)) *largeRead {
	kept := c.held.For(of)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || !kept.TryGrow(min(len(b)+largeReadOverhead, maxHeldBytes/2)) {
		return nil
	}
	l := &largeRead{c: c, client: client, topic: topic, batch: bytes.Clone(b), memory: c.o.Expansion.For(of)}
	l.ctx, l.cancel = context.WithCancelCause(context.Background())
	c.largeReads[l] = struct{}{}
	c.background.Go(func() {
		read(l)
		l.cancel(nil)
		l.memory.Release()
		kept.Release()
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.largeReads, l)
	})
	return l
}

// reserve implements record.Reserve. It waits for the budget.
func (l *largeRead) reserve(total int) error {
	if total > l.held {
		late := l.c.o.Clock.AfterFunc(maxMemoryWait, func() { l.cancel(errNoMemory) })
		defer late.Stop()
		if l.memory.Grow(l.ctx.Done(), total-l.held) {
			l.held = total
		}
	}
	return context.Cause(l.ctx)
}

// send sends up to limit records from an offset on, no faster than the connection takes them. It returns their number and the
// offset to continue at.
func (l *largeRead) send(out *sender, from int64, limit int, o outgoing, subject string) (n int, next int64, err error) {
	if err := l.reserve(stepBytes); err != nil {
		return 0, from, err
	}
	out.pace = l.c.pace
	return out.sendBatch(l.batch, l.reserve, func(*record.Record) error { return context.Cause(l.ctx) }, from, limit, o, subject)
}

// largeBatch is the error with which a step gives up at a batch.
type largeBatch struct{ record.Batch }

func (largeBatch) Error() string { return member.ErrLarge.Error() }

// asLarge returns the batch at which a step has given up, or nil.
func asLarge(err error) record.Batch {
	var large largeBatch
	errors.As(err, &large)
	return large.Batch
}
