package consume

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/clusterview"
	"github.com/troupe/troupe/cmd/troupe/txn"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

const (
	// transactionCheck is how often consume looks for open transactions. It names those that it finds twice.
	transactionCheck = 1500 * time.Millisecond
	// quietTransactionCheck takes its place after a check that has found none.
	quietTransactionCheck = 6 * time.Second
)

// transactionWatch says which open transactions hold back the records of a topic.
type transactionWatch struct {
	cli.Remote
	topic      string
	partitions []int32
	notes      io.Writer
	// seen has the offset at which each partition was held back at the last check, and named that of its last note.
	seen, named map[int32]int64
	// stable has the last stable offsets that are known. A partition that ends there has no open transaction.
	stable map[int32]int64
}

// watchTransactions names the transactions that a read waits for, until stop is called.
func (q *consuming) watchTransactions(ctx context.Context, r *reading, notes io.Writer) (stop func()) {
	if !q.readCommitted || q.untilEnd && q.endsAtOpen {
		return func() {}
	}
	w := transactionWatch{Remote: q.Remote, topic: r.topic, partitions: q.partitions, notes: notes, named: map[int32]int64{},
		stable: map[int32]int64{}}
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		// A bounded read waits only before its first record.
		w.run(ctx, func() bool { return !q.untilEnd || r.printed.Load() == 0 })
	})
	return func() { cancel(); watching.Wait() }
}

// run ignores failures, which the read itself reports if they last.
func (w *transactionWatch) run(ctx context.Context, mayWait func() bool) {
	var cl client.Client
	for pause := transactionCheck; ; {
		if !clock.Sleep(ctx, clock.System(), pause) {
			return
		}
		if !mayWait() {
			return
		}
		if cl == nil {
			// The reading client would log each check that finds a transaction.
			if cl, _ = w.Open(ctx, client.WithLogger(slog.New(slog.DiscardHandler))); cl == nil {
				continue
			}
			defer cl.Close()
		}
		w.check(ctx, cl)
		pause = transactionCheck
		if len(w.seen) == 0 {
			pause = quietTransactionCheck
		}
	}
}

func (w *transactionWatch) check(ctx context.Context, cl client.Client) {
	held := w.findHeld(ctx, cl)
	var fresh []clusterview.Partition
	for _, p := range cli.SortedKeys(held) {
		seen, twice := w.seen[p]
		if named, was := w.named[p]; twice && seen == held[p] && (!was || named != seen) {
			w.named[p], fresh = seen, append(fresh, clusterview.Partition{Topic: w.topic, Partition: p})
		}
	}
	w.seen = held
	if len(fresh) == 0 {
		return
	}
	var open map[clusterview.Partition][]txn.Open
	if kafka, err := w.Connect(ctx); err == nil { // only Kafka's protocol tells whose they are
		defer kafka.Close()
		open, _ = txn.ListOpen(ctx, kafka, fresh)
	}
	for _, p := range fresh {
		cause := "a transaction is open"
		if i := slices.IndexFunc(open[p], func(t txn.Open) bool { return t.FirstOffset <= held[p.Partition] }); i >= 0 {
			cause = open[p][i].Explain(p.Topic, p.Partition)
		}
		if ctx.Err() == nil {
			fmt.Fprintf(w.notes, "waiting at offset %d of %s:%d: %s; --read-committed=false prints uncommitted records, too\n",
				held[p.Partition], p.Topic, p.Partition, cli.Printable(cause, ""))
		}
	}
}

// findHeld returns the last stable offset of each partition in which that is before the end.
func (w *transactionWatch) findHeld(ctx context.Context, cl client.Client) map[int32]int64 {
	held := map[int32]int64{}
	ends, err := clientinternal.Offsets(ctx, cl, w.topic, w.partitions, client.Latest())
	maps.DeleteFunc(ends, func(p int32, end int64) bool { return end == w.stable[p] })
	if err != nil || len(ends) == 0 {
		return held
	}
	note := clientinternal.OnEndOffset(func(p int32, stable int64) {
		w.stable[p] = stable
		if stable < ends[p] {
			held[p] = stable
		}
	})
	probe := cl.Consumer(w.topic, client.Partitions(cli.SortedKeys(ends)...), client.From(client.Latest()), client.UntilEnd(),
		client.EndAtOpenTransactions(), note)
	for range probe.Messages(ctx) {
		break
	}
	return held
}
