package node

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// awaitMetric waits until a metric of a node has a value.
func awaitMetric(t *testing.T, n *Node, name string, want float64) {
	t.Helper()
	got := -1.0
	poll.NoError(t, func() error {
		families, err := n.meter.Registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			if f.GetName() == name {
				got = f.GetMetric()[0].GetGauge().GetValue() + f.GetMetric()[0].GetCounter().GetValue()
			}
		}
		return poll.Want(got == want, "%s is %v, want %v", name, got, want)
	})
}

// A transaction ends although one of its topics was deleted. A topic that was created again under that name gets nothing
// of it.
func TestTransactionEndsAfterItsTopicWasDeleted(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
	defer cancel()
	n := start(t, options(t, t.TempDir()))
	createTopic(t, n, "kept", 1)
	createTopic(t, n, "deleted", 1)
	producer := client(t, n, kgo.TransactionalID("x"))
	write := func(topic, value string) {
		t.Helper()
		if err := producer.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	write("kept", "first")
	write("deleted", "lost")
	admin := kadm.NewClient(client(t, n))
	if _, err := admin.DeleteTopics(ctx, "deleted"); err != nil {
		t.Fatal(err)
	}
	createTopic(t, n, "deleted", 1)
	if err := producer.EndTransaction(ctx, kgo.TryCommit); err != nil {
		t.Fatalf("committing after a topic was deleted: %v", err)
	}
	awaitMetric(t, n, "troupe_transactions_missing_markers", 0)
	ends, err := admin.ListEndOffsets(ctx, "deleted")
	if end, _ := ends.Lookup("deleted", 0); err != nil || end.Offset != 0 {
		t.Errorf("the topic that was created again has %d records (%v), want none", end.Offset, err)
	}
	if err := producer.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	write("kept", "second")
	if err := producer.EndTransaction(ctx, kgo.TryCommit); err != nil {
		t.Fatalf("committing the next transaction: %v", err)
	}
	if got, want := values(t, n, "kept", 2), []string{"first", "second"}; !slices.Equal(got, want) {
		t.Errorf("read %q, want %q", got, want)
	}
}

// Ten thousand transactions that nobody ends take bounded memory, and their transactional ids disappear.
func TestAbandonedTransactionalIDsDisappear(t *testing.T) {
	long.Test(t)
	const abandoned = 10000
	ctx, cancel := context.WithTimeout(context.Background(), 5*hangAfter)
	defer cancel()
	o := options(t, t.TempDir())
	o.Static = map[string]string{
		"transaction.state.log.num.partitions":                        "4",
		"transaction.abort.timed.out.transaction.cleanup.interval.ms": "100",
		"transaction.remove.expired.transaction.cleanup.interval.ms":  "100",
		"transactional.id.expiration.ms":                              "3000",
	}
	n := start(t, o)
	createTopic(t, n, "t", 1)
	c := client(t, n)
	before := heapInUse()
	checkHeap := func(when string) {
		t.Helper()
		if grown := heapInUse() - before; grown > 64<<20 {
			t.Errorf("%s the heap had grown by %d MiB, want at most 64", when, grown>>20)
		}
	}
	ids := make(chan string)
	var producers sync.WaitGroup
	for range 64 { // a node handles these requests one at a time on each connection
		c := client(t, n)
		producers.Go(func() {
			for id := range ids {
				err := openTransaction(ctx, c, id, "t")
				for errors.Is(err, kerr.InvalidProducerIDMapping) { // the id has expired already
					err = openTransaction(ctx, c, id, "t")
				}
				if err != nil {
					t.Errorf("opening a transaction of %s: %v", id, err)
				}
			}
		})
	}
	for i := range abandoned {
		ids <- fmt.Sprint("abandoned-", i)
	}
	close(ids)
	producers.Wait()
	checkHeap("when all transactions were begun")
	awaitMetric(t, n, "troupe_transactions_timed_out_total", abandoned)
	awaitMetric(t, n, "troupe_transactions_open", 0)
	for left := abandoned; left > 0 && ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		listed, err := kadm.NewClient(c).ListTransactions(ctx, nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		left = len(listed)
	}
	if ctx.Err() != nil {
		t.Error("transactional ids are left")
	}
	checkHeap("in the end")
}

func heapInUse() int64 {
	var s runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&s)
	return int64(s.HeapAlloc)
}

// openTransaction begins a transaction that includes a topic's partition 0, with a timeout of a second.
func openTransaction(ctx context.Context, c *kgo.Client, id, topic string) error {
	init := kmsg.NewPtrInitProducerIDRequest()
	init.TransactionalID, init.TransactionTimeoutMillis = &id, 1000
	producer, err := init.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	add := kmsg.NewPtrAddPartitionsToTxnRequest()
	add.TransactionalID, add.ProducerID, add.ProducerEpoch = id, producer.ProducerID, producer.ProducerEpoch
	add.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: topic, Partitions: []int32{0}}}
	added, err := add.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	return errors.Join(kerr.ErrorForCode(producer.ErrorCode), kerr.ErrorForCode(added.Topics[0].Partitions[0].ErrorCode))
}
