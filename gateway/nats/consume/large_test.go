package consume

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/expand"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/quota"
	"github.com/troupe/troupe/wal/record"
)

// largeKeyBatch has a record that no step may decode, between two small ones. Messages omit its key, so they are small.
var largeKeyBatch = sync.OnceValues(func() (record.Batch, error) {
	return record.Build([]record.Record{{Value: []byte("a")}, {Key: make([]byte, expand.StepBytes), Value: []byte("b")},
		{Value: []byte("c")}}, time.UnixMilli(1)).Recompress(record.Lz4, -1)
})

// await advances the clock in small steps until a condition holds.
func (w *testNode) await(what string, holds func() bool) {
	w.Helper()
	for late := time.Now().Add(patience); !holds(); time.Sleep(time.Millisecond) {
		if w.clock.Advance(time.Millisecond); time.Now().After(late) {
			w.Fatalf("timed out waiting until %s", what)
		}
	}
}

// exhaustMemory takes the overdraft and the share of unauthenticated clients and of tails.
func (w *testNode) exhaustMemory() (release func()) {
	held := []budget.Reservation{w.api.o.Expansion.For(auth.Anonymous), w.api.o.Expansion.For(tailsClient.Principal),
		w.api.o.Expansion.For(auth.User("other"))}
	for held[0].TryGrow(1<<20) || held[1].TryGrow(1<<20) {
	}
	held[2].Grow(nil, 1<<30)
	return func() {
		for i := range held {
			held[i].Release()
		}
	}
}

// send sends a request, and returns the subscription for its responses.
func (w *testNode) send(subject, body string) *nats.Subscription {
	w.Helper()
	sub, err := w.conn.SubscribeSync(nats.NewInbox())
	if err == nil {
		err = w.conn.PublishRequest(subject, sub.Subject, []byte(body))
	}
	if err != nil {
		w.Fatal(err)
	}
	return sub
}

func (w *testNode) next(sub *nats.Subscription) (m *nats.Msg) {
	w.Helper()
	w.await("a message arrives", func() bool {
		m, _ = sub.NextMsg(0)
		return m != nil
	})
	return m
}

func TestLargeBatchWaitsForMemoryAndDelaysNoOtherReader(t *testing.T) {
	batch, err := largeKeyBatch()
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		read func(w *testNode) *nats.Subscription
		want string
	}{
		"fetch": {func(w *testNode) *nats.Subscription {
			return w.send(protocol.FetchSubject("t", 0), `{"offset":1,"wait_ms":60000}`)
		}, "bc"},
		"pull": {func(w *testNode) *nats.Subscription {
			w.assigned = []msg.AssignedTopic{{Topic: testTopic, Name: "t", Partitions: []int32{0}}}
			return w.send(protocol.GroupSubject("g", protocol.VerbPull), `{"member":"m","topics":["t"],"reset":"earliest","wait_ms":30000}`)
		}, "ab"},
		"tail": {func(w *testNode) *nats.Subscription {
			sub, err := w.conn.SubscribeSync(protocol.TailSubject("t"))
			if err != nil || w.conn.FlushTimeout(patience) != nil {
				w.Fatalf("subscribing to the tail: %v", errors.Join(err, w.conn.LastError()))
			}
			return sub
		}, "abc"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newTestNode(t)
			release := w.exhaustMemory()
			w.partition.append(append(record.Batch{}, batch...))
			sub := c.read(w)
			w.await("the read waits for memory", func() bool { return w.api.o.Expansion.Waiting() == 1 })
			if m := w.next(w.send(protocol.FetchSubject("t", 0), `{"offset":0,"format":"batches"}`)); len(m.Data) != len(batch) {
				t.Errorf("another reader: got %d bytes, want the %d of the batch", len(m.Data), len(batch))
			}
			release()
			for _, want := range c.want {
				if m := w.next(sub); string(m.Data) != string(want) {
					t.Fatalf("got %q, want %q", m.Data, want)
				}
			}
			w.await("all memory is released", func() bool { return w.api.o.Expansion.InUse()+w.broker.Decoder().Held.InUse() == 0 })
		})
	}
}

func TestEmptyHeadersAreOmittedWithoutBeingEncoded(t *testing.T) {
	o := outgoing{record: &record.Record{Headers: make([]record.Header, maxHeader/4)}}
	h := make([]byte, 0, 1<<10)
	if allocations := testing.AllocsPerRun(50, func() { o.appendHeader(h) }); allocations > 1 {
		t.Errorf("got %v allocations, want none for the headers", allocations)
	}
}

func TestLargeBatchCountsTowardsTheQuotaWhileItIsDecoded(t *testing.T) {
	w := newTestNode(t)
	batch, err := largeKeyBatch()
	if err != nil {
		t.Fatal(err)
	}
	limit := metadata.QuotaSet{Entity: msg.QuotaEntity{User: new("")}, Key: msg.ConsumerByteRate, Value: float64(len(batch) / 20)}
	w.quotas.Apply(metadatatest.New(t).Apply(limit).Image())
	release := w.exhaustMemory()
	w.partition.append(append(record.Batch{}, batch...))
	first := w.send(protocol.FetchSubject("t", 0), `{"offset":1}`)
	w.await("the read waits for memory", func() bool { return w.api.o.Expansion.Waiting() == 1 })
	during := w.quotas.Pause(Anonymous, quota.Consumed)
	release()
	for w.next(first).Header.Get(protocol.StatusHeader) == "" {
	}
	if after := w.quotas.Pause(Anonymous, quota.Consumed); during == 0 || after != 0 {
		t.Errorf("got a pause of %v while the batch is decoded and %v after two small messages, want one and none", during, after)
	}
}
