package client

import (
	"encoding/json"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// fastClock lets every timer expire after 10 ms at most.
type fastClock struct{ systemClock }

func (c fastClock) AfterFunc(d time.Duration, f func()) func() bool {
	return c.systemClock.AfterFunc(min(d, 10*time.Millisecond), f)
}

func TestConsumerReadsAddedPartitions(t *testing.T) {
	node, c, ctx := connectToFakeNode(t, 1)
	c.(*client).backend.(*natsBackend).cfg.clock = fastClock{}
	if _, err := c.Publisher().Publish(ctx, Message{Topic: "orders"}); err != nil {
		t.Fatal(err)
	}
	read := 0
	for m, err := range c.Consumer("orders").Messages(ctx) {
		if err != nil {
			t.Fatal(err)
		}
		if read++; m.Partition == 1 {
			return
		}
		node.addPartition(t)
		if _, err := c.Publisher(PartitionBy(func(*Message, int) int32 { return 1 })).Publish(ctx, Message{Topic: "orders"}); err != nil {
			t.Fatal(err)
		}
	}
	t.Errorf("%d messages were read, none of them in the partition that was added", read)
}

// steppedClock is a fastClock whose time only the test advances.
type steppedClock struct {
	fastClock
	seconds atomic.Int64
}

func (c *steppedClock) Now() time.Time { return time.Unix(c.seconds.Load(), 0) }

func TestReaderWithAnEndWaitsForAPartitionWhileOthersAdvance(t *testing.T) {
	node, c, ctx := connectToFakeNode(t, 0)
	clock := &steppedClock{}
	c.(*client).backend.(*natsBackend).cfg.clock = clock
	node.mu.Lock()
	node.logs = []fakeLog{{end: 1 << 40}, {end: 1}}
	node.mu.Unlock()
	// Partition 1 always fails. Partition 0 advances for several timeouts, and meanwhile time passes only if the client has seen that.
	const stalledAt = 60
	var reached atomic.Int64
	var seen int64
	for p := range 2 {
		node.subscribe(t, protocol.LeaderFetchSubject("orders", int32(p)), func(m *nats.Msg) {
			var f model.FetchRequest
			_ = json.Unmarshal(m.Data, &f)
			switch stalled := clock.seconds.Load() >= stalledAt; {
			case f.Offset == nil:
				node.handleFetch(p, m)
			case p == 0 && !stalled:
				reached.Store(*f.Offset)
				m.Data, _ = json.Marshal(model.FetchRequest{Start: model.Start{Offset: new(*f.Offset + 1)}})
				node.handleFetch(p, m)
			default:
				if p == 1 && (stalled || reached.Load() > seen+1) {
					seen = reached.Load()
					clock.seconds.Add(6)
				}
				respond(m, refusal(kerr.KafkaStorageError))
			}
		})
	}
	var failure error
	for _, err := range c.Consumer("orders", UntilEnd()).Messages(ctx) {
		failure = err
	}
	if got := clock.seconds.Load(); failure == nil || ctx.Err() != nil || got < stalledAt {
		t.Errorf("got %v at second %d, want the partition's error after second %d", failure, got, stalledAt)
	}
}

// The node responds to no lookup before it has those of all partitions, which a client that waits for each response never sends.
func TestOffsetsOfPartitionsAreLookedUpTogether(t *testing.T) {
	const partitions = 20
	node, c, ctx := connectToFakeNode(t, 0)
	node.mu.Lock()
	node.logs = make([]fakeLog, partitions)
	node.mu.Unlock()
	var mu sync.Mutex
	waiting := map[int]*nats.Msg{}
	for p := range partitions {
		node.subscribe(t, protocol.LeaderFetchSubject("orders", int32(p)), func(m *nats.Msg) {
			mu.Lock()
			defer mu.Unlock()
			waiting[p] = m
			if len(waiting) == partitions {
				for p, m := range waiting {
					node.handleFetch(p, m)
				}
				clear(waiting)
			}
		})
	}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	if got := readAll(ctx, t, c); len(got) != 0 {
		t.Errorf("got %d messages of an empty topic, want none", len(got))
	}
	runtime.ReadMemStats(&after)
	if got := (after.TotalAlloc - before.TotalAlloc) / partitions; got > 256<<10 {
		t.Errorf("got %d bytes allocated for each partition, want far less than a subscription's 512 KiB", got)
	}
}
