package streams

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// Publishing a message costs about as much as all other work for a record. sendQueue leaves it to another goroutine while the session has
// a backlog. That goroutine adds one chunk of messages to the transaction while the session fills the next, so they keep their order.
type sendQueue struct {
	// ctx and tx are those of all messages. A transaction must not be committed before drain.
	ctx context.Context
	tx  *client.Transaction

	filling, sending []client.Message
	// bytes is the size of filling, and since the time of its first message.
	bytes  int
	since  time.Time
	sender sync.WaitGroup
}

// A chunk is handed over when it has so many messages or bytes, or is so old.
const chunkMessages, chunkBytes, chunkAge = 1024, 256 << 10, 2 * time.Millisecond

func (q *sendQueue) add(m *client.Message, now time.Time) {
	if len(q.filling) == 0 {
		q.since = now
	}
	m.Headers = slices.Clone(m.Headers) // a Processor may reuse the slice
	q.filling = append(q.filling, *m)
	q.bytes += len(m.Key) + len(m.Value)
	for _, h := range m.Headers {
		q.bytes += len(h.Key) + len(h.Value)
	}
	if len(q.filling) >= chunkMessages || q.bytes >= chunkBytes {
		q.handOver()
	}
}

// handOverIfOld keeps slow steps from holding messages back.
func (q *sendQueue) handOverIfOld(now time.Time) {
	if len(q.filling) > 0 && now.Sub(q.since) >= chunkAge {
		q.handOver()
	}
}

func (q *sendQueue) handOver() {
	q.swap()
	q.sender.Go(q.send)
}

// drain returns when the transaction has all messages.
func (q *sendQueue) drain() {
	q.swap()
	q.send()
}

func (q *sendQueue) swap() {
	q.sender.Wait()
	q.filling, q.sending, q.bytes = q.sending[:0], q.filling, 0
}

func (q *sendQueue) send() {
	ctx, tx, messages := q.ctx, q.tx, q.sending // the session writes to the fields beside these
	for _, m := range messages {
		tx.Add(ctx, m)
	}
	clear(messages)
}
