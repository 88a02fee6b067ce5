package sdk

import (
	"fmt"
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/troupe/troupe/gateway/client"
)

// One fetch has all messages, in many batches. This test is not parallel, because it counts what the process allocates. The
// race detector would add to that, since it makes pools drop their items.
//
//troupe:norace
func TestBoundedReadOverKafkaAllocatesEachRecordOnce(t *testing.T) {
	const messages, maxBytesEach = 200_000, 550
	w := &world{T: t, dial: dialer("kafka://" + oneNode(t).Bootstrap()[0]), number: new(atomic.Int64)}
	c, ctx := w.connect(), w.ctx()
	topic := w.topic(c, 4)
	p := c.Publisher(client.Compress("zstd"), client.BatchBytes(32<<10))
	for i := range messages {
		p.PublishAsync(ctx, client.Message{Topic: topic, Value: fmt.Append(nil, i)})
	}
	w.must(p.Close(ctx))
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	read := 0
	for _, err := range c.Consumer(topic, client.UntilEnd()).Messages(ctx) {
		w.must(err)
		read++
	}
	runtime.ReadMemStats(&after)
	same(t, "the number of messages", read, messages)
	if got := (after.TotalAlloc - before.TotalAlloc) / messages; got > maxBytesEach {
		t.Errorf("got %d bytes allocated for each message, want at most %d", got, maxBytesEach)
	}
}
