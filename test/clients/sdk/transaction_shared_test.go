package sdk

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// backlog has several calls of Transact.
const backlog = 4500

// copyBacklog runs Transact with a handler that publishes a result for each message, and then calls after with the number of messages of
// the earlier calls. It returns when that fails, or when all are handled.
func (w *world) copyBacklog(c client.Client, from, to string, after func(context.Context, *client.Transaction, int) error,
	opts ...client.GroupOption) error {
	ctx, stop := context.WithCancel(w.ctx())
	defer stop()
	return client.Transact(ctx, c.Group(from, []string{from}, opts...),
		func(ctx context.Context, tx *client.Transaction, batch []client.Message) error {
			if len(batch) > 1000 {
				w.Errorf("got a call with %d messages, want at most 1000", len(batch))
			}
			for _, m := range batch {
				tx.Add(ctx, client.Message{Topic: to, Value: fmt.Append(nil, m.Offset)})
			}
			err := after(ctx, tx, int(batch[0].Offset))
			if batch[len(batch)-1].Offset == backlog-1 {
				stop()
			}
			return err
		})
}

func (w *world) wantCopies(c client.Client, from, to string, n int) {
	w.Helper()
	w.awaitOffsets(c, from, int64(n))
	got := w.awaitCommitted(c, to, n)
	same(w.T, "the numbers of all and of distinct results", []int{len(got), len(slices.Compact(got))}, []int{n, n})
}

func TestQuickCallsShareATransactionUnlessMaxBufferedIsSet(t *testing.T) {
	for limit, want := range map[int]int{0: 0, 1000: 1000} {
		inVirtualTime(t, func(w *world) {
			c := w.connect()
			from, to := w.topic(c, 1), w.topic(c, 1)
			w.fill(c, from, 0, nil, backlog)
			w.must(w.copyBacklog(c, from, to, func(_ context.Context, _ *client.Transaction, earlier int) error {
				if earlier == 1000 {
					same(w.T, "the offset during the second call", int(w.offsetsOf(c, from)[0]), want)
				}
				return nil
			}, client.MaxBuffered(limit)))
			w.wantCopies(c, from, to, backlog)
		})
	}
}

func TestSlowCallsAfterAQuickOneHaveTheWholeTimeout(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		c := w.connect()
		from, to, calls := w.topic(c, 1), w.topic(c, 1), 0
		w.fill(c, from, 0, nil, backlog)
		w.must(w.copyBacklog(c, from, to, func(_ context.Context, _ *client.Transaction, earlier int) error {
			calls++
			if earlier > 0 {
				time.Sleep(28 * time.Second)
			}
			return nil
		}))
		same(w.T, "the number of calls", calls, 5)
		w.wantCopies(c, from, to, backlog)
	})
}

func TestACallThatPublishesMuchIsNotHeldInTheClient(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		c := w.connect()
		from, to, other := w.topic(c, 1), w.topic(c, 1), w.topic(c, 1)
		w.fill(c, from, 0, nil, backlog)
		w.must(w.copyBacklog(c, from, to, func(ctx context.Context, tx *client.Transaction, earlier int) error {
			if earlier != 1000 {
				return nil
			}
			for range 20 {
				tx.Add(ctx, client.Message{Topic: other, Value: make([]byte, 256<<10)})
			}
			same(w.T, "the offset after 5 MiB of the second call", int(w.offsetsOf(c, from)[0]), 1000)
			return nil
		}))
		w.wantCopies(c, from, to, backlog)
		same(w.T, "the number of large messages", len(w.awaitCommitted(c, other, 20)), 20)
	})
}

func TestCallsThatOftenWaitForTheirMessagesAreSeldomOnTrial(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		const calls = 100
		c := w.connect()
		from, to, called, delayed := w.topic(c, 1), w.topic(c, 1), 0, 0
		w.fill(c, from, 0, nil, calls*1000)
		ctx, stop := context.WithCancel(w.ctx())
		defer stop()
		g := c.Group(from, []string{from})
		w.must(client.Transact(ctx, g, func(ctx context.Context, tx *client.Transaction, _ []client.Message) error {
			called++
			if called == calls {
				stop()
			}
			if called%4 != 0 {
				time.Sleep(time.Millisecond) // in which the member reads ahead
				return nil
			}
			began := time.Now()
			_, err := tx.Publish(ctx, client.Message{Topic: to})
			if time.Since(began) >= 20*time.Millisecond {
				delayed++
			}
			return err
		}))
		if delayed > 12 {
			w.Errorf("got %d of %d waits delayed by a trial, want at most 12", delayed, calls/4)
		}
	})
}

func callsBeforeAFailedOneAreCommitted(t *testing.T, w *world) {
	t.Parallel()
	w.subtests([]string{"handler", "message"}, func(w *world, failing string) {
		c := w.connect(quiet)
		from, to, succeeded := w.topic(c, 1), w.topic(c, 1), 0
		w.fill(c, from, 0, nil, backlog-1) // only the failure ends it
		err := w.copyBacklog(c, from, to, func(ctx context.Context, tx *client.Transaction, earlier int) error {
			succeeded = earlier
			switch {
			case earlier < 1500 || earlier >= 2500:
			case failing == "handler":
				return errHandler
			default:
				tx.Add(ctx, client.Message{Topic: to, Value: make([]byte, 2<<20)})
			}
			return nil
		})
		w.failsWith("Transact", err, map[string]error{"handler": errHandler, "message": client.ErrTooLarge}[failing])
		w.wantCopies(c, from, to, succeeded)
	})
}

func aCallCanWaitForItsMessagesAndForEarlierCalls(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect()
	from, to, other := w.topic(c, 1), w.topic(c, 1), w.topic(c, 1)
	w.fill(c, from, 0, nil, backlog)
	w.must(w.copyBacklog(c, from, to, func(ctx context.Context, tx *client.Transaction, earlier int) error {
		if earlier == 0 {
			return nil
		}
		if _, err := tx.Publish(ctx, client.Message{Topic: other}); err != nil {
			return err
		}
		w.awaitOffsets(c, from, int64(earlier))
		return nil
	}))
	w.wantCopies(c, from, to, backlog)
}
