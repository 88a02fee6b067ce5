package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/wal/record"
)

// partitionRead reads the offsets of a partition from next up to but not including to.
type partitionRead struct {
	partition int32
	next, to  int64
	isolation int8 // 1 for read_committed

	// compactedAt is the high watermark of the last response in which compaction had removed records, or 0. The records that
	// replaced them are before it. compactedFrom is the offset at which that response began.
	compactedAt, compactedFrom int64
}

// errNoProgress is the failure of a fetch that returned nothing, as a new leader does until it has applied its log.
var errNoProgress = errors.New("the leader does not return the records that it has announced")

// emptyFetches take about five minutes, for a leader whose object storage is slow.
const emptyFetches = 400

// read calls visit for each batch, after it has verified the checksum. visible is as in kafkaclient.EachBatch.
func (b *backingUp) read(ctx context.Context, r *partitionRead, visit func(b record.Batch, visible bool) error) error {
	for r.next < r.to {
		if err := b.readNext(ctx, r, visit); err != nil {
			return err
		}
	}
	return nil
}

// readNext is read for the batches of one response.
func (b *backingUp) readNext(ctx context.Context, r *partitionRead, visit func(b record.Batch, visible bool) error) error {
	fetched, err := b.fetch(ctx, r)
	for failures, n := 0, 0; failures < 20 && n < emptyFetches && (kerr.IsRetriable(err) || errors.Is(err, errNoProgress)); n++ {
		if !errors.Is(err, errNoProgress) {
			failures++
		}
		if err := b.findLeaders(ctx); err != nil {
			return err
		}
		fetched, err = b.fetch(ctx, r)
	}
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return fmt.Errorf("partition %d: offset %d was deleted while the backup ran; fork the topic, and back up the fork", r.partition,
			r.next)
	}
	if err == nil {
		err = r.visitResponse(fetched, visit)
	}
	if errors.Is(err, kerr.CorruptMessage) {
		err = fmt.Errorf("%w; run `troupe log verify`", err)
	}
	if err != nil {
		return fmt.Errorf("partition %d: %w", r.partition, err)
	}
	return nil
}

func (r *partitionRead) visitResponse(fetched *kmsg.FetchResponseTopicPartition, visit func(record.Batch, bool) error) error {
	from := r.next
	return kafkaclient.EachBatch(fetched, func(b record.Batch, visible bool) error {
		if r.next >= r.to {
			return nil
		}
		if b.BaseOffset() > r.next || b.BaseOffset() < r.to && lacksRecords(b) {
			r.compactedAt, r.compactedFrom = fetched.HighWatermark, from
		}
		if b.BaseOffset() >= r.to {
			r.next = r.to
			return nil
		}
		// Messages of the formats 0 and 1 are joined to batches that may have records after to. The next read must not repeat them.
		if r.next = max(r.next, b.LastOffset()+1); b.Count() == 0 {
			r.next = min(r.next, r.to)
		}
		return visit(b, visible)
	})
}

// lacksRecords reports whether compaction has removed records of a batch. The gaps of a restore or an import never had any.
func lacksRecords(b record.Batch) bool {
	gap := b.Count() == 0 && b.ProducerID() < 0 && b.MaxTimestamp() == record.NoTimestamp
	return b.Count() <= b.LastOffsetDelta() && !gap
}

// fetch requests the next batches.
func (b *backingUp) fetch(ctx context.Context, read *partitionRead) (*kmsg.FetchResponseTopicPartition, error) {
	q := kafkaclient.NewFetch(b.topic, read.partition, read.next, 16<<20)
	q.MaxBytes, q.IsolationLevel = 32<<20, read.isolation
	answer, err := b.Client.Broker(int(b.topic.Partitions[read.partition].Leader)).Request(ctx, q)
	if err != nil {
		return nil, err
	}
	at, err := kafkaclient.Fetched(answer.(*kmsg.FetchResponse))
	if err == nil && len(at.RecordBatches) == 0 {
		return nil, errNoProgress
	}
	return at, err
}

// findLeaders looks up the partitions' leaders again, after a moment.
func (b *backingUp) findLeaders(ctx context.Context) error {
	if !clock.Sleep(ctx, clock.System(), 250*time.Millisecond) {
		return ctx.Err()
	}
	return b.lookUpTopic(ctx)
}

// lookUpTopic looks up the topic again, and fails if it is another one.
func (b *backingUp) lookUpTopic(ctx context.Context) error {
	found, err := kafkaclient.TopicNamed(ctx, b.admin, b.backup.Topic)
	if err == nil && found.ID != b.topic.ID {
		err = fmt.Errorf("topic %s was deleted, and another one has its name", b.backup.Topic)
	}
	if err == nil {
		b.topic = found
	}
	return err
}

// listOffsets returns an offset of each partition of the backup.
func (b *backingUp) listOffsets(ctx context.Context, list func(context.Context, ...string) (kadm.ListedOffsets, error)) ([]int64, error) {
	listed, err := kafkaclient.CompleteOffsets(list(ctx, b.backup.Topic))
	if err != nil {
		return nil, err
	}
	offsets := make([]int64, len(b.backup.Partitions))
	if n := len(listed[b.backup.Topic]); n != len(offsets) { // transactions may write to the new ones, too
		return nil, fmt.Errorf("the topic had %d partitions, and has %d now", len(offsets), n)
	}
	for p, o := range listed[b.backup.Topic] {
		offsets[p] = o.Offset
	}
	return offsets, nil
}
