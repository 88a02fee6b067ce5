package waves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/wal/record"
)

func (d *departure) batchLimit(topic string) int32 { return d.limits[topic].batchBytes() }

// writer appends to the source, one partition after the other.
type writer struct {
	*departure
	// producer is nil if the application has no topics.
	producer *kgo.Client
	pace     pace
	// queue has the records that are read and not committed, and queued is their size.
	queue  []outgoing
	queued int
	// done counts the records that this run has committed.
	done int64
}

type outgoing struct {
	*kgo.Record
	// origin is its offset here, or noOrigin.
	origin int64
	size   int
}

const noOrigin = -1

// newWriter fences earlier runs, which ends their last transaction.
func (d *departure) newWriter(ctx context.Context) (w *writer, err error) {
	w = &writer{departure: d, pace: pace{clock: d.Clusters.Clock, bytes: leastTransactionBytes}}
	if len(d.usage.Topics) == 0 {
		return w, nil
	}
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.TxnOffsetCommit), 4) // later ones need transaction.version 2 in the source
	w.producer, err = d.Clusters.Source(ctx, kgo.TransactionalID(d.progressID()), kgo.TransactionTimeout(transactionTimeout),
		kgo.MaxVersions(versions), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchMaxBytesFn(d.batchLimit),
		kgo.MaxBufferedRecords(defaultBatchBytes/recordOverhead), kgo.WithHooks(&w.pace))
	if err != nil {
		return nil, err
	}
	if _, _, err := w.producer.ProducerID(ctx); err != nil {
		w.close()
		return nil, fmt.Errorf("starting a producer in the source, which needs Write on the transactional id %s: %w", d.progressID(), err)
	}
	return w, nil
}

func (w *writer) close() {
	if w.producer != nil {
		w.producer.Close()
	}
}

func (w *writer) writeAll(ctx context.Context) error {
	for _, p := range w.partitions {
		if err := w.write(ctx, p); err != nil {
			return fmt.Errorf("writing %s to the source: %w", p, err)
		}
	}
	if err := inTurn(ctx, w.awaitStable, w.readSourceEnds); err != nil {
		return err
	}
	for _, p := range w.partitions { // these groups have read everything
		p.translate(math.MaxInt64, p.written)
	}
	obstacles, err := w.foreignRecords(ctx)
	return cmp.Or(err, refusal(w.move.Name, obstacles))
}

func (w *writer) write(ctx context.Context, p *partition) error {
	add := func(r *record.Record) error { return w.add(ctx, p, r) }
	holes, err := p.here.Each(ctx, p.next, w.seen.ends.at(p.topic, p.number), add)
	if err == nil {
		err = w.flush(ctx, p, 1)
	}
	if err != nil || !w.mayLackTombstones(p, holes) {
		return err
	}
	if err := w.awaitStable(ctx); err != nil {
		return err
	}
	// The keys are compared again, since compaction may have removed a tombstone that the preview has counted as a record.
	before := w.done
	_, err = w.eachLostTombstone(ctx, p, add)
	if err == nil {
		err = w.flush(ctx, p, 1)
	}
	if w.done > before {
		w.did("write the tombstones that compaction has removed here", []string{fmt.Sprintf("%d in %s", w.done-before, p)})
	}
	return err
}

func (w *writer) add(ctx context.Context, p *partition, r *record.Record) error {
	out := &kgo.Record{Topic: p.topic, Partition: p.number, Key: r.Key, Value: r.Value,
		Timestamp: time.UnixMilli(min(r.Timestamp, latestTimestamp))}
	for _, h := range r.Headers {
		out.Headers = append(out.Headers, kgo.RecordHeader{Key: h.Key, Value: h.Value})
	}
	size := encodedSizeOf(r)
	w.queue, w.queued = append(w.queue, outgoing{out, r.Offset, size}), w.queued+size
	return w.flush(ctx, p, w.pace.bytes)
}

// flush commits transactions while the queue has at least some bytes. After an error the writer must not be used again.
func (w *writer) flush(ctx context.Context, p *partition, least int) error {
	for w.queued >= least {
		if delay := w.pace.delay(); delay > 0 {
			w.report("%d of %d records are written to the source, whose quota delays the rest", w.done, w.announced)
			clock.Sleep(ctx, w.Clusters.Clock, delay)
		}
		w.report("%d of %d records are written to the source", w.done, w.announced)
		if err := context.Cause(ctx); err != nil {
			return err
		}
		if err := w.transact(ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// transact commits the first records of the queue with the progress.
func (w *writer) transact(command context.Context, p *partition) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(command), transactionTimeout)
	defer cancel()
	defer context.AfterFunc(command, func() {
		if !errors.Is(context.Cause(command), ErrInterrupted) {
			cancel()
		}
	})()
	if err := w.producer.BeginTransaction(); err != nil {
		return err
	}
	count, err := w.fill(ctx, p)
	if err == nil {
		err = w.advance(ctx, p, w.queue[:count])
	}
	if err != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), w.Clusters.Timeout)
		defer cancel()
		_ = w.producer.EndTransaction(ctx, kgo.TryAbort) // otherwise its timeout or the next run aborts it
		w.warn("a transaction in the source's %s has failed: the next run counts the aborted records", p)
		return err
	}
	w.queue, w.done = slices.Delete(w.queue, 0, count), w.done+int64(count)
	p.sourceEnd = p.written + 1 // the marker
	return w.producer.EndTransaction(ctx, kgo.TryCommit)
}

// fill sends one batch at a time, so that the transaction can end early if the source has become slower. It returns the number of records.
func (w *writer) fill(ctx context.Context, p *partition) (count int, _ error) {
	began, sent := w.Clusters.Clock.Now(), 0
	took := func() time.Duration { return w.Clusters.Clock.Now().Sub(began) }
	room := w.limits[p.topic].room()
	hasMore := func() bool { return count < len(w.queue) && sent < w.pace.bytes }
	for count == 0 || hasMore() && took()+w.pace.delay() < 2*transactionTime {
		var batch []*kgo.Record
		for full := sent + room; batch == nil || hasMore() && sent+w.queue[count].size <= full; count++ {
			batch, sent = append(batch, w.queue[count].Record), sent+w.queue[count].size
		}
		if err := w.produce(ctx, batch); err != nil {
			return 0, err
		}
	}
	w.queued -= sent
	w.pace.measure(sent, took())
	return count, nil
}

// advance translates offsets with the records of the open transaction, and adds the progress to it.
func (w *writer) advance(ctx context.Context, p *partition, records []outgoing) error {
	translated := false
	for n, r := range records {
		if want := p.sourceEnd + int64(n); r.Offset < want || r.Offset > want && !w.Force {
			return fmt.Errorf("a record has got offset %d, want %d: another producer may be writing there", r.Offset, want)
		}
		translated = p.translate(r.origin, r.Offset) || translated
		p.next, p.written = max(p.next, r.origin+1), r.Offset+1
	}
	if translated {
		if err := w.importer.StoreMove(ctx, &w.move); err != nil {
			return err
		}
	}
	err := w.commitProgress(ctx, p)
	for (kerr.IsRetriable(err) || errors.Is(err, kerr.ConcurrentTransactions)) && clock.Sleep(ctx, w.Clusters.Clock, pollPause) {
		err = w.commitProgress(ctx, p)
	}
	if err != nil {
		return fmt.Errorf("committing the progress, which needs Read on group %s: %w", w.progressID(), err)
	}
	return nil
}

// produce returns when ctx ends, while the client would retry a batch in flight for ever.
func (w *writer) produce(ctx context.Context, records []*kgo.Record) error {
	done := make(chan error, 1)
	go func() { done <- w.producer.ProduceSync(ctx, records...).FirstErr() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// commitProgress adds an offset to the transaction. The client does that only for the members of a group.
func (w *writer) commitProgress(ctx context.Context, p *partition) error {
	id, epoch, err := w.producer.ProducerID(ctx)
	if err != nil {
		return err
	}
	add := kmsg.AddOffsetsToTxnRequest{TransactionalID: w.progressID(), ProducerID: id, ProducerEpoch: epoch, Group: w.progressID()}
	added, err := add.RequestWith(ctx, w.producer)
	if err == nil {
		err = kerr.ErrorForCode(added.ErrorCode)
	}
	if err != nil {
		return err
	}
	offset, metadata := p.progress()
	q := kmsg.NewPtrTxnOffsetCommitRequest()
	q.TransactionalID, q.Group, q.ProducerID, q.ProducerEpoch = w.progressID(), w.progressID(), id, epoch
	q.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: p.topic, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{
		{Partition: p.number, Offset: offset, LeaderEpoch: -1, Metadata: &metadata}}}}
	r, err := q.RequestWith(ctx, w.producer)
	if err != nil {
		return err
	}
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return kafkaclient.ErrNoPartition
	}
	return kerr.ErrorForCode(r.Topics[0].Partitions[0].ErrorCode)
}
