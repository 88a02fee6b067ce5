package main

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/wal/record"
)

// oldPartitions is the number of partitions of a topic with old data.
const oldPartitions = 100

// oldData is a topic whose records were written before the broker was started.
type oldData struct {
	load
	table   *figures.Table
	dir     string // has the broker's files
	records int
}

// restart ends the broker with a signal and starts it again. It measures the time from exec until all partitions answer, and checks that
// they have all records.
func (o *oldData) restart(ctx context.Context, signal os.Signal, after string) error {
	if err := o.contender.restart(ctx, signal); err != nil {
		return err
	}
	for answered := time.Now(); ; time.Sleep(5 * time.Millisecond) {
		n, err := o.countRecords(ctx)
		switch {
		case err == nil && n < int64(o.records):
			return fmt.Errorf("after %s, %d of %d acknowledged records are left", after, n, o.records)
		case err == nil:
			o.table.Add("start after "+after+", s", o.contender.name, (o.contender.started + time.Since(answered)).Seconds())
			return nil
		case time.Since(answered) > time.Minute || ctx.Err() != nil:
			return fmt.Errorf("after %s: %w", after, err)
		}
	}
}

func (o *oldData) countRecords(ctx context.Context) (n int64, err error) {
	err = o.admin(func(adm *kadm.Client) error {
		ends, err := adm.ListEndOffsets(ctx, o.topic)
		if err != nil {
			return err
		}
		ends.Each(func(end kadm.ListedOffset) { n += end.Offset })
		return ends.Error()
	})
	return n, err
}

// dropCached removes the broker's files from the page cache, except for what is not on the disk yet.
func (o *oldData) dropCached() error {
	return filepath.WalkDir(o.dir, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			err = dropCached(path)
		}
		if os.IsNotExist(err) { // the broker has removed the file meanwhile
			return nil
		}
		return err
	})
}

// all returns the partitions.
func (o *oldData) all() (all []int32) {
	for p := range int32(oldPartitions) {
		all = append(all, p)
	}
	return all
}

// read reads partitions from beginning to end with as many consumers as there are lists of them. It returns the MiB received.
func (o *oldData) read(ctx context.Context, each [][]int32) (mib float64, err error) {
	received := make([]int, len(each))
	g, ctx := errgroup.WithContext(ctx)
	for i, partitions := range each {
		g.Go(func() (err error) {
			received[i], err = o.consumeAll(ctx, partitions)
			return err
		})
	}
	err = g.Wait()
	for _, n := range received {
		mib += float64(n) / (1 << 20)
	}
	return mib, err
}

// readUntil reads partitions until ctx ends, or all were read, and adds the rate to the table.
func (o *oldData) readUntil(ctx context.Context, each [][]int32) error {
	begun := time.Now()
	mib, err := o.read(ctx, each)
	o.table.Add("these two consumers, MiB/s", o.contender.name, mib/time.Since(begun).Seconds())
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// consumeAll fetches like Kafka's own consumer with its default settings, but doesn't look at the records: the consumers share the
// processors with the broker. It returns the bytes received.
func (o *oldData) consumeAll(ctx context.Context, partitions []int32) (received int, err error) {
	cl, err := o.client()
	if err != nil {
		return 0, err
	}
	defer cl.Close()
	topics, err := kadm.NewClient(cl).ListTopics(ctx, o.topic)
	if err != nil {
		return 0, err
	}
	topic := kmsg.NewFetchRequestTopic()
	topic.Topic, topic.TopicID = o.topic, topics[o.topic].ID
	for _, p := range partitions {
		from := kmsg.NewFetchRequestTopicPartition()
		from.Partition, from.PartitionMaxBytes = p, 1<<20
		topic.Partitions = append(topic.Partitions, from)
	}
	for len(topic.Partitions) > 0 {
		req := kmsg.NewPtrFetchRequest()
		req.MinBytes, req.MaxBytes, req.MaxWaitMillis, req.Topics = 1, 50<<20, 500, []kmsg.FetchRequestTopic{topic}
		resp, err := req.RequestWith(ctx, cl.SeedBrokers()[0])
		if err != nil {
			return received, err
		}
		n, err := advance(&topic, resp)
		if received += n; err != nil {
			return received, err
		}
	}
	return received, nil
}

// advance makes the next request continue after an answer. It asks last for partitions that have just been read, and not again for those
// that were read to their end.
func advance(topic *kmsg.FetchRequestTopic, resp *kmsg.FetchResponse) (received int, err error) {
	if resp.ErrorCode != 0 || len(resp.Topics) != 1 {
		return 0, fmt.Errorf("fetching old data: %d topics: %w", len(resp.Topics), kerr.ErrorForCode(resp.ErrorCode))
	}
	var first, last []kmsg.FetchRequestTopicPartition
	for i, p := range resp.Topics[0].Partitions {
		if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
			return 0, fmt.Errorf("fetching partition %d: %w", p.Partition, err)
		}
		from := topic.Partitions[i]
		from.FetchOffset = nextOffset(from.FetchOffset, p.RecordBatches)
		received += len(p.RecordBatches)
		switch {
		case from.FetchOffset >= p.HighWatermark:
		case len(p.RecordBatches) > 0:
			last = append(last, from)
		default:
			first = append(first, from)
		}
	}
	topic.Partitions = append(first, last...)
	return received, nil
}

// nextOffset returns where a consumer continues that has fetched these batches from an offset. The last one may be incomplete.
func nextOffset(offset int64, batches record.Batch) int64 {
	for b := batches; len(b) >= record.HeaderSize && len(b) >= b.Size(); b = b[b.Size():] {
		offset = b.LastOffset() + 1
	}
	return offset
}
