package consume

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

func TestWatchForTransactionsOnlyListsTheEndsOfAnIdleTopic(t *testing.T) {
	t.Parallel()
	kafka, _, _ := nodetest.Serve(t)
	nodetest.Fill(t, kafka, "orders", 0)
	nodetest.Fill(t, kafka, "idle", 2, 0)
	sent := &sentRequests{key: kmsg.ListOffsets}
	cl, err := client.Connect(t.Context(), "kafka://"+kafka, clientinternal.WithFranzObserver(nil, sent))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	w := transactionWatch{topic: "idle", stable: map[int32]int64{}}
	w.findHeld(t.Context(), cl)
	sent.count.Store(0)
	if held, got := w.findHeld(t.Context(), cl), sent.count.Load(); len(held) != 0 || got != 1 {
		t.Errorf("got the held partitions %v after %d requests for offsets, want none after 1", held, got)
	}

	w = transactionWatch{topic: "orders", stable: map[int32]int64{}}
	w.findHeld(t.Context(), cl)
	mover := nodetest.Connect(t, kafka, kgo.TransactionalID("mover"), kgo.DefaultProduceTopic("orders"))
	if err := errors.Join(mover.BeginTransaction(), mover.ProduceSync(t.Context(), kgo.StringRecord("x")).FirstErr()); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if held := w.findHeld(t.Context(), cl); len(held) != 1 {
			t.Errorf("got the held partitions %v, want that of a transaction that began after the first check", held)
		}
	}
}

// sentRequests counts the requests of one kind that have at least a size.
type sentRequests struct {
	key      kmsg.Key
	minBytes int
	count    atomic.Int32
}

func (s *sentRequests) OnBrokerWrite(_ kgo.BrokerMetadata, key int16, bytes int, _, _ time.Duration, _ error) {
	if key == s.key.Int16() && bytes >= s.minBytes {
		s.count.Add(1)
	}
}
