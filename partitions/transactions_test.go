package partitions

import (
	"reflect"
	"slices"
	"testing"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/wal/record"
)

// transactional returns a batch of one record, and the request that appends it in a transaction.
func transactional(pid int64, epoch int16, seq int32) *msg.Append {
	b := replicatest.Batch(pid, epoch, seq, 1, 1)
	b.StampTransaction()
	return &msg.Append{Batches: []record.Batch{b}, Transaction: &msg.AppendTransaction{TransactionalID: "x", Version: msg.TransactionV2}}
}

func endTransaction(t *testing.T, p msg.Partition, m msg.Marker) {
	t.Helper()
	done := make(chan struct{})
	q := &msg.WriteMarkers{Markers: []msg.Marker{m}}
	q.Done = func(err error) {
		if err != nil || q.Markers[0].Err != nil {
			t.Errorf("writing the marker: %v, %v", err, q.Markers[0].Err)
		}
		close(done)
	}
	if err := p.Post(q); err != nil {
		t.Fatal(err)
	}
	await(t, done, "a marker")
}

// A producer's first batch is registered with its coordinator. Until the transaction ends, consumers of committed records
// wait in front of it, and after its abort they learn which records to skip, also after a restart.
func TestReadersOfCommittedRecordsWaitForTransactions(t *testing.T) {
	n := startNode(t, t.TempDir())
	asked := 0
	n.host.o.Transactions = func(q *msg.AddToTransaction) {
		asked++
		q.Answer(nil)
	}
	p := n.lead(0)
	for _, a := range []*msg.Append{
		{Batches: []record.Batch{replicatest.Batch(-1, 0, 0, 1, 1)}}, transactional(7, 0, 0), transactional(7, 0, 1),
		{Batches: []record.Batch{replicatest.Batch(-1, 0, 0, 1, 1)}},
	} {
		if answer := send(p, a); answer.Err != nil {
			t.Fatal(answer.Err)
		}
	}
	s := p.View().State()
	if asked != 1 || s.LastStable != 1 || s.HighWatermark != 4 {
		t.Fatalf("after %d questions the last stable offset is %d, and the high watermark %d; want 1, 1 and 4", asked, s.LastStable,
			s.HighWatermark)
	}
	w := &wakeWaiter{make(chan struct{}, 1)}
	_ = p.Post(&msg.Wait{Offset: 1, Isolation: msg.ReadCommitted, Epoch: s.Epoch, Waiter: w})
	endTransaction(t, p, msg.Marker{ProducerID: 7, Epoch: 1, Version: msg.TransactionV2, CoordinatorEpoch: 1})
	await(t, w.woken, "a reader to be woken by the end of a transaction")

	check := func(p msg.Partition) {
		t.Helper()
		for _, c := range []struct {
			from      int64
			maxBytes  int
			isolation msg.Isolation
			want      []msg.AbortedTransaction
		}{
			{0, 1 << 20, msg.ReadCommitted, []msg.AbortedTransaction{{ProducerID: 7, FirstOffset: 1, LastOffset: 4}}},
			{2, 1 << 20, msg.ReadCommitted, []msg.AbortedTransaction{{ProducerID: 7, FirstOffset: 1, LastOffset: 4}}},
			{0, 1, msg.ReadCommitted, nil},
			{0, 1 << 20, msg.ReadUncommitted, nil},
		} {
			r, err := p.View().Read(msg.ReadRequest{Offset: c.from, MaxBytes: c.maxBytes, AtLeastOne: true, Isolation: c.isolation})
			if err != nil || !slices.Equal(r.Aborted, c.want) {
				t.Errorf("reading %d bytes from %d, isolation %d: aborted are %v, %v; want %v", c.maxBytes, c.from, c.isolation, r.Aborted,
					err, c.want)
			}
			r.Release()
		}
		if s := p.View().State(); s.LastStable != 5 {
			t.Errorf("the last stable offset is %d, want 5", s.LastStable)
		}
	}
	check(p)
	before := producersOf(t, p.View())
	n.stop()
	n = startNode(t, n.dir)
	defer n.stop()
	p = n.lead(0)
	check(p)
	if after := producersOf(t, p.View()); !reflect.DeepEqual(before, after) {
		t.Errorf("after a restart the producers are %v, before it %v", after, before)
	}
}
