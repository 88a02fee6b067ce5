package sdk

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/poll"
)

// fill publishes n messages with the same key, which may be nil, to a partition. They share batches, and their values count from 0.
func (w *world) fill(c client.Client, topic string, partition int32, key []byte, n int) {
	w.Helper()
	p := c.Publisher(client.PartitionBy(client.ByPartition), client.Linger(time.Minute))
	ctx := w.ctx()
	for i := range n {
		p.PublishAsync(ctx, client.Message{Topic: topic, Partition: partition, Key: key, Value: fmt.Append(nil, i)})
	}
	w.must(p.Close(w.ctx()))
}

func aStuckKeyHoldsUpOnlyItsPartition(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect()
	topic := w.topic(c, 3)
	w.fill(c, topic, 0, []byte("hot"), 100)
	w.fill(c, topic, 1, nil, 100)
	var begun [3]atomic.Int64
	stuck, release := context.WithCancel(w.ctx())
	defer release()
	g := c.Group(topic, []string{topic}, client.Concurrency(4), client.MaxBuffered(10), commitSoon)
	w.start(func(ctx context.Context) error {
		return runners["Run"](ctx, g, func(m client.Message) {
			begun[m.Partition].Add(1)
			if m.Partition < 2 && m.Offset == 1 {
				<-stuck.Done()
			}
		})
	})
	counts := func() []int64 { return []int64{begun[0].Load(), begun[1].Load(), begun[2].Load()} }
	poll.Until(w, "two partitions are stuck", func() bool { return begun[0].Load() >= 2 && begun[1].Load() >= 11 })
	w.fill(c, topic, 2, nil, 100)
	w.awaitOffsets(c, topic, 1, 1, 100)
	same(t, "the handlers that have begun, by partition", counts(), []int64{2, 11, 100})
	w.fill(c, topic, 0, []byte("hot"), 100)
	release()
	w.awaitOffsets(c, topic, 200, 100, 100)
	same(t, "all handlers, by partition", counts(), []int64{200, 100, 100})
}

func handlersWorkOnAllPartitionsOfABacklog(t *testing.T, w *world) {
	t.Parallel()
	w.subtests([]string{"Run", "RunBatches"}, func(w *world, name string) {
		c := w.connect()
		topic := w.topic(c, 3)
		for p := range int32(3) {
			w.fill(c, topic, p, []byte("hot"), 50)
		}
		var begun atomic.Int64
		stuck, release := context.WithCancel(w.ctx())
		defer release()
		g := c.Group(topic, []string{topic}, client.Concurrency(3), client.MaxBuffered(10), commitSoon)
		w.start(func(ctx context.Context) error {
			return runners[name](ctx, g, func(client.Message) { begun.Add(1); <-stuck.Done() })
		})
		poll.Until(w, "three handlers run", func() bool { return begun.Load() == 3 })
		release()
		w.awaitOffsets(c, topic, 50, 50, 50)
	})
}

// The member fails in the middle of a batch, so the next one shows what was committed.
func aTransactionGetsAtMostMaxBufferedMessages(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect()
	from, to := w.topic(c, 2), w.topic(c, 1)
	w.fill(c, from, 0, nil, 50)
	w.fill(c, from, 1, nil, 50)
	calls := 0
	run := func(ctx context.Context) error {
		return client.Transact(ctx, c.Group(from, []string{from}, client.MaxBuffered(15)),
			func(ctx context.Context, tx *client.Transaction, batch []client.Message) error {
				if len(batch) > 15 {
					t.Errorf("got %d messages, want at most 15", len(batch))
				}
				for _, m := range batch {
					tx.Add(ctx, client.Message{Topic: to, Value: fmt.Append(nil, m.Partition, m.Offset)})
				}
				calls++
				if calls == 3 {
					return errHandler
				}
				return nil
			})
	}
	w.failsWith("the first member", run(w.ctx()), errHandler)
	w.start(run)
	w.awaitOffsets(c, from, 50, 50)
	got := w.awaitCommitted(c, to, 100)
	same(t, "the numbers of all and of distinct results", []int{len(got), len(slices.Compact(got))}, []int{100, 100})
}

func aMemberThatIsCutOffBeginsNoHandler(t *testing.T, w *world) {
	if w.is("memory") {
		t.Skip("its members can't be cut off")
	}
	t.Parallel()
	var wire gate
	var log, got journal
	c := w.connect()
	topic := w.topic(c, 1)
	w.fill(c, topic, 0, nil, 20)
	stuck, release := context.WithCancel(w.ctx())
	defer release()
	g := w.connect(client.WithDialer(wire.dial), client.WithLogger(log.logger())).Group(topic, []string{topic}, shortSession, commitSoon)
	w.start(func(ctx context.Context) error {
		return runners["Run"](ctx, g, func(m client.Message) { got.add("%s", m.Value); <-stuck.Done() })
	})
	w.awaitLines(&got, 1)
	w.expel(&wire, c, topic, func() {
		release()
		poll.Until(w, "the member stops", func() bool { return log.count("may have expired")+log.count("partitions lost") > 0 })
		same(t, "the messages", got.all(), []string{"0"})
	})
	w.awaitOffsets(c, topic, 20)
	same(t, "the number of distinct messages", len(slices.Compact(got.sorted())), 20)
}

func TestGracefulRestartWithAHotKeyRepeatsLessThanMaxBuffered(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		c := w.connect()
		topic := w.topic(c, 1)
		for range 100 {
			w.fill(c, topic, 0, []byte("hot"), 1)
			w.fill(c, topic, 0, nil, 9)
		}
		var handled atomic.Int64
		run := func(ctx context.Context) error {
			g := c.Group(topic, []string{topic}, client.Concurrency(32), client.MaxBuffered(100))
			return runners["Run"](ctx, g, func(client.Message) { time.Sleep(20 * time.Millisecond); handled.Add(1) })
		}
		first := w.start(run)
		time.Sleep(500 * time.Millisecond)
		w.must(first.stop())
		w.start(run)
		w.awaitOffsets(c, topic, 1000)
		if got := handled.Load() - 1000; got < 0 || got >= 100 {
			w.Errorf("got %d repeated messages, want 0 to 99", got)
		}
	})
}

// A slow handler of large messages would run out of time with all that was read ahead. What another partition gets last must not matter.
func aTransactionGetsNoMoreBytesThanAFetch(t *testing.T, w *world) {
	t.Parallel()
	const messages, size = 48, 256 << 10
	c, limit := w.connect(), 4<<20
	if w.is("kafka") {
		limit = 1 << 20
	} else if w.is("memory") { // its fetches have no compressed size
		limit = 8 << 20
	}
	for last, values := range map[string][][]byte{
		"nothing": nil, "a short message": {{1}}, "messages that compress well": slices.Repeat([][]byte{make([]byte, size)}, messages),
	} {
		topic := w.topic(c, 2)
		w.put(c, topic, 0, slices.Repeat([]string{strings.Repeat("x", size)}, messages)...)
		g, p, first := c.Group(topic, []string{topic}), c.Publisher(client.PartitionBy(client.ByPartition), client.Compress("zstd")), true
		member := w.start(func(ctx context.Context) error {
			return client.Transact(ctx, g, func(ctx context.Context, _ *client.Transaction, all []client.Message) error {
				if got := countIn(0, all) * size; got > limit || len(all)*size > 8<<20+size {
					t.Errorf("after %s: got %d messages, with %d uncompressed bytes, want at most %d bytes", last, len(all), got, limit)
				}
				if !first {
					return nil
				}
				first = false
				time.Sleep(200 * time.Millisecond) // the member reads ahead
				defer time.Sleep(200 * time.Millisecond)
				for _, value := range values {
					p.PublishAsync(ctx, client.Message{Topic: topic, Partition: 1, Value: value})
				}
				return p.Close(ctx)
			})
		})
		w.awaitOffsets(c, topic, messages)
		w.must(member.stop())
	}
}

func countIn(partition int32, messages []client.Message) (n int) {
	for _, m := range messages {
		if m.Partition == partition {
			n++
		}
	}
	return n
}

func TestLargeMessagesLeaveTransactionsOfShortOnesFull(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		const backlog, maxBuffered = 20_000, 1000
		c := w.connect()
		topic := w.topic(c, 2)
		w.fill(c, topic, 0, nil, backlog)
		var sizes []int
		member := w.start(func(ctx context.Context) error {
			return client.Transact(ctx, c.Group(topic, []string{topic}, client.MaxBuffered(maxBuffered)),
				func(_ context.Context, _ *client.Transaction, all []client.Message) error {
					sizes = append(sizes, len(all))
					time.Sleep(3 * time.Second)
					return nil
				})
		})
		for range 4 {
			time.Sleep(10 * time.Second)
			w.put(c, topic, 1, strings.Repeat("x", 900_000))
		}
		time.Sleep(time.Minute)
		w.must(member.stop())
		if len(sizes) != backlog/maxBuffered+1 || slices.Min(sizes[:len(sizes)-1]) != maxBuffered {
			w.Errorf("got transactions of %v messages, want %d in all but the last", sizes, maxBuffered)
		}
	})
}

// Large messages use up a transaction's bytes, and short ones its count. Neither may keep a partition from its turn.
func TestPartitionsWithMixedSizesTakeTurnsInTransactions(t *testing.T) {
	inVirtualTime(t, func(w *world) {
		const large, each = 12, 3
		c := w.connect()
		topic := w.topic(c, large+1)
		w.fill(c, topic, large, nil, 20_000)
		for p := range int32(large) {
			w.put(c, topic, p, slices.Repeat([]string{strings.Repeat("x", 900_000)}, each)...)
		}
		var handled [large + 1]int
		member := w.start(func(ctx context.Context) error {
			return client.Transact(ctx, c.Group(topic, []string{topic}),
				func(_ context.Context, _ *client.Transaction, all []client.Message) error {
					for _, m := range all {
						handled[m.Partition]++
					}
					time.Sleep(5 * time.Second)
					return nil
				})
		})
		time.Sleep(18 * time.Second)
		w.must(member.stop())
		if slices.Min(handled[:]) == 0 {
			w.Errorf("got %v messages of the partitions in four transactions, want some of each", handled)
		}
	})
}

// The fetches are sized for the short messages, and only the first batch of a response may exceed its limit.
func aLargeMessageGetsItsTurnBesideBacklogsOfShortOnes(t *testing.T, w *world) {
	t.Parallel()
	const partitions, each = 4, 40_000
	c, ctx := w.connect(), w.ctx()
	topic := w.topic(c, partitions+1)
	p := c.Publisher(client.PartitionBy(client.ByPartition), client.BatchBytes(32<<10))
	for i := range int32(partitions * each) {
		p.PublishAsync(ctx, client.Message{Topic: topic, Partition: i % partitions, Value: []byte("x")})
	}
	w.must(p.Close(ctx))
	handled := 0
	w.failsWith("Transact", client.Transact(ctx, c.Group(topic, []string{topic}),
		func(_ context.Context, _ *client.Transaction, all []client.Message) error {
			if handled == 0 {
				w.put(c, topic, partitions, strings.Repeat("x", 900_000))
			}
			handled += len(all)
			if countIn(partitions, all) > 0 {
				return errHandler
			}
			return nil
		}), errHandler)
	if handled > partitions*each*3/4 {
		t.Errorf("got the large message after %d short ones, want it long before the end of their backlog", handled)
	}
}
