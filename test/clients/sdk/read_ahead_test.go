package sdk

import (
	"context"
	"crypto/rand"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/troupe/troupe/gateway/client"
)

// The first message of each partition but the last is stuck. The others have no key and fit into the window, so all that the member reads
// is handled, and stays in memory behind the first.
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
	g := c.Group(topic, []string{topic}, client.Concurrency(2*partitions), client.MaxBuffered(each+1), commitSoon)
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
	w.eventually("each partition has begun", func() bool { return begun.Load() == partitions })
	for before, sent := int64(-1), int64(1); before != read.Load(); sent++ { // until a fetch brings nothing else
		before = read.Load()
		w.put(c, topic, partitions, "x")
		w.eventually("the last partition goes on", func() bool { return healthy.Load() == sent })
	}
	if got := read.Load() * size >> 20; got > maxMiB {
		t.Errorf("got %d MiB that were read ahead, want at most %d", got, maxMiB)
	}
	release()
	w.awaitOffsets(c, topic, slices.Repeat([]int64{each}, partitions)...)
	same(t, "the intact messages behind the first ones", read.Load(), partitions*(each-1))
}
