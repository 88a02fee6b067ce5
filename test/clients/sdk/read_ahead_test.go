package sdk

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/poll"
)

// The first message of each partition but the last is stuck. The others have no key and fit into the window, so all that the member reads
// is handled, and stays in memory behind the first. MaxBuffered would allow all of them.
func stuckPartitionsShareABoundedReadAhead(t *testing.T, w *world) {
	if w.is("websocket") {
		t.Skip("it is large, and differs from nats only in its connection")
	}
	t.Parallel()
	const partitions, each, size, maxMiB = 16, 256, 32 << 10, 112
	c, ctx := w.connect(), w.ctx()
	topic := w.topic(c, partitions+1)
	p := c.Publisher(client.PartitionBy(client.ByPartition), client.Compress("lz4"), client.BatchBytes(8*size))
	values := make([][size]byte, 8)
	for i := range values {
		rand.Read(values[i][:size/10])
	}
	for i := range int32(partitions * each) {
		p.PublishAsync(ctx, client.Message{Topic: topic, Partition: i % partitions, Value: values[i/partitions%8][:]})
	}
	w.must(p.Close(w.ctx()))

	var begun, read, healthy atomic.Int64
	stuck, release := context.WithCancel(w.ctx())
	defer release()
	g := c.Group(topic, []string{topic}, client.Concurrency(2*partitions), client.MaxBuffered(partitions*each), commitSoon)
	w.start(func(ctx context.Context) error {
		return runners["Run"](ctx, g, func(m client.Message) {
			switch {
			case m.Partition == partitions:
				healthy.Add(1)
			case m.Offset == 0:
				begun.Add(1)
				<-stuck.Done()
			case string(m.Value) == string(values[m.Offset%8][:]):
				read.Add(1)
			}
		})
	})
	poll.Until(w, "each partition has begun", func() bool { return begun.Load() == partitions })
	for before, sent := int64(-1), int64(1); before != read.Load(); sent++ { // until a fetch brings nothing else
		before = read.Load()
		w.put(c, topic, partitions, "x")
		poll.Until(w, "the last partition goes on", func() bool { return healthy.Load() == sent })
	}
	if got := read.Load() * size >> 20; got > maxMiB {
		t.Errorf("got %d MiB that were read ahead, want at most %d", got, maxMiB)
	}
	release()
	w.awaitOffsets(c, topic, slices.Repeat([]int64{each}, partitions)...)
	same(t, "the intact messages behind the first ones", read.Load(), partitions*(each-1))
}

// The first partition's backlog arrives in one fetch, and keeps all handlers busy for minutes.
func partitionDoesNotWaitForTheFetchOfAnother(t *testing.T, w *world) {
	t.Parallel()
	const backlog = 20_000
	c, ctx := w.connect(), w.ctx()
	topic := w.topic(c, 2)
	p := c.Publisher(client.PartitionBy(client.ByPartition), client.Linger(time.Second))
	for range backlog {
		p.PublishAsync(ctx, client.Message{Topic: topic, Value: []byte("x")})
	}
	w.must(p.Close(ctx))
	var handled [2]atomic.Int64
	w.handle(c, topic, func(_ context.Context, m client.Message) error {
		time.Sleep(50 * time.Millisecond)
		handled[m.Partition].Add(1)
		return nil
	}, client.Concurrency(2))
	poll.Until(w, "the first partition has begun", func() bool { return handled[0].Load() > 0 })
	for sent := range int64(2) { // the first may be in a fetch that was under way
		w.put(c, topic, 1, "x")
		poll.Until(w, "the second partition has its turn", func() bool { return handled[1].Load() > sent })
	}
	if got := handled[0].Load(); got > backlog/2 {
		t.Errorf("got %d messages of the first partition before those of the second, want far less than its backlog", got)
	}
}

// putLarge publishes n messages of 500 kB with distinct keys to partition 0.
func (w *world) putLarge(c client.Client, topic string, n int) {
	p, ctx, value := c.Publisher(client.PartitionBy(client.ByPartition), client.Compress("lz4")), w.ctx(), make([]byte, 500_000)
	rand.Read(value[:50_000])
	for i := range n {
		p.PublishAsync(ctx, client.Message{Topic: topic, Key: fmt.Append(nil, i), Value: value})
	}
	w.must(p.Close(ctx))
}

// One partition of eight has messages, more than its share of the memory.
func largeMessagesFillBatchesAndOccupyAllHandlers(t *testing.T, w *world) {
	if w.is("websocket") {
		t.Skip("it is large, and differs from nats only in its connection")
	}
	t.Parallel()
	const n = 130
	c := w.connect()
	topic := w.topic(c, 8)
	w.putLarge(c, topic, n)
	for _, concurrency := range []int{1, 8} {
		g := c.Group(fmt.Sprint(topic, " ", concurrency), []string{topic}, client.Concurrency(concurrency))
		w.failsWith("RunBatches", client.RunBatches(w.ctx(), g, func(_ context.Context, batch []client.Message) error {
			same(t, fmt.Sprint("the size of the batch with a concurrency of ", concurrency), len(batch), n)
			return errHandler
		}, client.BatchSize(n), client.BatchWait(time.Hour)), errHandler)
	}
	var begun atomic.Int64
	stuck, release := context.WithCancel(w.ctx())
	defer release()
	w.handle(c, topic, func(context.Context, client.Message) error { begun.Add(1); <-stuck.Done(); return nil }, client.Concurrency(n))
	poll.Until(w, "all handlers run", func() bool { return begun.Load() == n })
}

// After a pause, a member delivers what it has read ahead.
func TestMemberReadsAheadByTheSizeOfItsMessages(t *testing.T) {
	for _, name := range []string{"Run", "Messages", "RunBatches"} {
		for _, concurrency := range []int{1, 16} {
			inVirtualTime(t, func(w *world) {
				c := w.connect()
				topic := w.topic(c, 1)
				w.putLarge(c, topic, 200)
				var handled atomic.Int64
				slow := func(client.Message) { time.Sleep(time.Minute / 4); handled.Add(1) }
				g := c.Group(topic, []string{topic}, client.Concurrency(concurrency))
				ctx, stop := context.WithCancel(w.Context())
				defer stop()
				member := w.start(func(context.Context) error {
					if name != "RunBatches" {
						return runners[name](ctx, g, slow)
					}
					return client.RunBatches(ctx, g, func(_ context.Context, b []client.Message) error { slow(b[0]); return nil },
						client.BatchSize(1))
				})
				time.Sleep(time.Second)
				g.Pause(client.TopicPartition{Topic: topic})
				time.Sleep(time.Hour)
				stop()
				w.must(member.wait())
				if got := handled.Load() * 500_000 >> 20; got < 16 || got > 48 {
					w.Errorf("%s with a concurrency of %d: got %d MiB that were read ahead, want 16 to 48", name, concurrency, got)
				}
			})
		}
	}
}

// A member with a slow handler holds messages of all partitions, which a pause must not let through.
func TestPauseIsFollowedByAtMostMaxBufferedMessages(t *testing.T) {
	const partitions, each, maxBuffered = 20, 50, 20
	for _, name := range []string{"Run", "RunBatches", "Transact"} {
		inVirtualTime(t, func(w *world) {
			c := w.connect()
			topic := w.topic(c, partitions)
			var all []client.TopicPartition
			for p := range int32(partitions) {
				w.fill(c, topic, p, nil, each)
				all = append(all, client.TopicPartition{Topic: topic, Partition: p})
			}
			var begun [partitions]atomic.Int64
			count := func() (messages, partitions int64) {
				for i := range begun {
					messages, partitions = messages+begun[i].Load(), partitions+min(1, begun[i].Load())
				}
				return messages, partitions
			}
			g := c.Group(topic, []string{topic}, client.MaxBuffered(maxBuffered))
			ctx, stop := context.WithCancel(w.Context())
			defer stop()
			member := w.start(func(context.Context) error {
				return runners[name](ctx, g, func(m client.Message) { begun[m.Partition].Add(1); time.Sleep(100 * time.Millisecond) })
			})
			time.Sleep(10 * time.Second)
			g.Pause(all...)
			before, served := count()
			if name != "RunBatches" && served != partitions {
				w.Errorf("%s: got messages of %d partitions, want %d", name, served, partitions)
			}
			time.Sleep(time.Minute)
			if after, _ := count(); after-before > 2*maxBuffered {
				w.Errorf("%s: got %d messages after the pause, want at most %d and the running batch", name, after-before, maxBuffered)
			}
			g.Resume(all...)
			time.Sleep(5 * time.Minute)
			stop()
			w.must(member.wait())
			total, _ := count()
			same(w.T, name+": the number of messages", total, partitions*each)
		})
	}
}
