package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// A consumer of committed messages that reads until the end may find that the last ones before it are aborted. franz-go
// skips these and waits for later ones. If their marker is after the end, behind the start of an open transaction, nothing
// shows that the end was reached:
//
//	offset   0    1    2
//	         A    B    -A    the end is 1, as B is open, and A was aborted by -A
//
// So while there are no messages, the reader itself looks at what remains before the end. That also shows whether a partition
// can't be read, on which franz-go retries for ever.

// endCheckInterval is how long a reader waits for messages before it looks at what remains.
const endCheckInterval = 500 * time.Millisecond

// pollFetches returns the next fetches. quiet reports that there were none for a while, and that the reader should call
// checkRemaining.
func (r *kafkaReader) pollFetches(ctx context.Context) (fetches kgo.Fetches, quiet bool) {
	if r.endOffsets == nil {
		return r.cl.PollFetches(ctx), false
	}
	waitCtx, cancel := context.WithTimeout(ctx, endCheckInterval)
	defer cancel()
	fetches = r.cl.PollFetches(waitCtx)
	return fetches, ctx.Err() == nil && errors.Is(fetches.Err0(), context.DeadlineExceeded)
}

// checkRemaining ends the partitions in which no messages remain before the end. It returns an error once a partition
// can't be read for longer than the client's timeout.
func (r *kafkaReader) checkRemaining(ctx context.Context) error {
	err := r.skipAborted(ctx)
	switch {
	case err == nil:
		r.failingSince = time.Time{}
	case r.failingSince.IsZero():
		r.failingSince = time.Now()
	case time.Since(r.failingSince) >= r.backend.cfg.timeout:
		return err
	}
	return nil
}

// skipAborted ends the partitions in which only aborted messages and markers remain before the end.
func (r *kafkaReader) skipAborted(ctx context.Context) error {
	listCtx, cancel := r.backend.cfg.withTimeout(ctx)
	defer cancel()
	topics, err := r.backend.adminClient.cl.ListTopics(listCtx, r.topic)
	if err != nil {
		return wrapError("reading "+r.topic, err)
	}
	t := topics[r.topic]
	return r.probePartitions(ctx, func(ctx context.Context, p int32) (int64, error) {
		return r.fetchAborted(ctx, r.cl.Broker(int(t.Partitions[p].Leader)), t.ID, p)
	}, func() bool { return r.cl.BufferedFetchRecords() > 0 })
}

// probePartitions advances each partition as far as fetch skips. A node delays a fetch whose records are in object storage, so each
// fetch has its own timeout, and the remaining partitions are left for the next check once there are messages to deliver.
func (r *kafkaReader) probePartitions(ctx context.Context, fetch func(context.Context, int32) (int64, error), hasMessages func() bool,
) error {
	for p, end := range r.endOffsets {
		for r.nextOffsets[p] < end {
			fetchCtx, cancel := r.backend.cfg.withTimeout(ctx)
			next, err := fetch(fetchCtx, p)
			cancel()
			if err != nil {
				return wrapError(fmt.Sprintf("reading partition %d of %s", p, r.topic), err)
			}
			if next == r.nextOffsets[p] {
				break
			}
			r.nextOffsets[p] = next
		}
		if r.nextOffsets[p] >= end {
			delete(r.endOffsets, p)
		}
		if hasMessages() {
			break
		}
	}
	return nil
}

// fetchAborted fetches messages of a partition from its next offset on, and returns the offset behind those that are aborted.
func (r *kafkaReader) fetchAborted(ctx context.Context, leader *kgo.Broker, topic [16]byte, p int32) (next int64, err error) {
	part := kmsg.NewFetchRequestTopicPartition()
	part.Partition, part.FetchOffset, part.PartitionMaxBytes = p, r.nextOffsets[p], r.cfg.maxBytes
	req := kmsg.NewPtrFetchRequest()
	req.MaxBytes = r.cfg.maxBytes
	opts := kgo.ProcessFetchPartitionOpts{Offset: part.FetchOffset, Topic: r.topic, Partition: p}
	if r.cfg.readCommitted {
		req.IsolationLevel, opts.IsolationLevel = 1, kgo.ReadCommitted()
	}
	req.Topics = []kmsg.FetchRequestTopic{{Topic: r.topic, TopicID: topic, Partitions: []kmsg.FetchRequestTopicPartition{part}}}
	resp, err := req.RequestWith(ctx, leader)
	if err != nil {
		return 0, err
	}
	if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		return part.FetchOffset, nil
	}
	fetched, next := kgo.ProcessFetchPartition(opts, &resp.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	if len(fetched.Records) > 0 {
		next = fetched.Records[0].Offset
	}
	return next, fetched.Err
}
