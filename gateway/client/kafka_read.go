package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// kafkaReader reads a topic without a group.
type kafkaReader struct {
	backend *kafkaBackend
	cfg     consumerConfig
	cl      *kgo.Client
	topic   string
	// endOffsets holds the end offset of each partition that has not been read to its end. It is nil if the reader has
	// no end.
	endOffsets map[int32]int64
	// nextOffsets holds the offset after the last message that was read of each partition, or else its start, if that is known.
	nextOffsets map[int32]int64
	// failingSince is when one of them could not be read for the first time since all could.
	failingSince time.Time
	// stopFollowing ends the goroutine that looks for new partitions, and waits for it.
	stopFollowing func()
}

func (b *kafkaBackend) newReader(ctx context.Context, topic string, c consumerConfig) (reader, error) {
	r := &kafkaReader{backend: b, cfg: c, topic: topic}
	if err := r.open(ctx); err != nil {
		return nil, err
	}
	return r, nil
}

// open starts to read, with a new franz-go client.
func (r *kafkaReader) open(ctx context.Context) error {
	c := r.cfg
	starts, err := r.startOffsets(ctx)
	if err != nil {
		return err
	}
	opts := []kgo.Opt{
		kgo.KeepControlRecords(), kgo.FetchMaxBytes(c.maxBytes), kgo.FetchMaxWait(c.maxWait),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{r.topic: starts}), kgo.ConsumeResetOffset(kgo.NoResetOffset()),
		kgo.WithHooks(outageHook{r.backend.cfg.newReadOutage("topic", r.topic)}),
	}
	if c.readCommitted {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	if r.cl, err = r.backend.newKafkaClient(opts...); err != nil {
		return err
	}
	r.stopFollowing = func() {}
	if c.followsNewPartitions() {
		followCtx, cancel := context.WithCancel(context.Background())
		var running sync.WaitGroup
		running.Go(func() { r.followNewPartitions(followCtx, r.cl, len(starts)) })
		r.stopFollowing = func() { cancel(); running.Wait() }
	}
	return nil
}

// outageHook finds out that no node responds, which franz-go retries without returning an error.
type outageHook struct{ *outage }

func (h outageHook) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err != nil {
		h.note(err)
	}
}

func (h outageHook) OnBrokerE2E(_ kgo.BrokerMetadata, _ int16, request kgo.BrokerE2E) {
	h.note(request.Err())
}

// followNewPartitions checks at intervals whether the topic has new partitions, and reads those from their beginning.
// franz-go would start them where the consumer started, and so skip the messages that they received before it found
// them.
func (r *kafkaReader) followNewPartitions(ctx context.Context, cl *kgo.Client, known int) {
	for r.backend.cfg.sleep(ctx, topicMaxAge) == nil {
		info, err := r.backend.adminClient.Topic(ctx, r.topic)
		if err != nil {
			continue // poll reports if the topic is gone
		}
		for ; known < len(info.Partitions); known++ {
			start := map[int32]kgo.Offset{info.Partitions[known].Partition: kafkaStart(Earliest())}
			cl.AddConsumePartitions(map[string]map[int32]kgo.Offset{r.topic: start})
		}
	}
}

// reopen continues at the beginning of a topic that was deleted and created again, because franz-go does not read a
// topic whose id has changed.
func (r *kafkaReader) reopen(ctx context.Context) error {
	if r.cfg.untilEnd {
		return io.EOF // the messages that were to be read are deleted
	}
	r.backend.cfg.lossLog().Warn("the topic was deleted and created again; reading continues at its beginning", "topic", r.topic)
	r.close()
	r.cfg.start = Earliest()
	return r.open(ctx)
}

// startOffsets returns where to start in each partition that has messages to read.
func (r *kafkaReader) startOffsets(ctx context.Context) (map[int32]kgo.Offset, error) {
	c, admin := r.cfg, r.backend.adminClient
	info, err := admin.Topic(ctx, r.topic)
	if err != nil {
		return nil, err
	}
	partitions, err := selectPartitions(info, c.partitions)
	if err != nil {
		return nil, err
	}
	starts := map[int32]kgo.Offset{}
	r.nextOffsets = map[int32]int64{}
	if c.followsNewPartitions() {
		for _, p := range partitions { // franz-go resolves the offsets, and waits for partitions without a leader
			starts[p] = kafkaStart(c.start)
		}
		return starts, nil
	}
	from, err := r.backend.locate(ctx, r.topic, c.partitions, c.start, c.readCommitted)
	if err != nil {
		return nil, err
	}
	var ends map[int32]int64
	if c.untilEnd {
		if ends, err = admin.endOffsets(ctx, r.topic, c.partitions, c.readCommitted); err != nil {
			return nil, err
		}
		r.endOffsets = map[int32]int64{}
	}
	for _, p := range partitions {
		if c.untilEnd {
			c.onEnd(p, ends[p])
			if from[p] >= ends[p] {
				continue
			}
			r.endOffsets[p] = ends[p]
		}
		starts[p], r.nextOffsets[p] = kgo.NewOffset().At(from[p]), from[p]
	}
	return starts, nil
}

// selectPartitions returns the partitions to read: those that were named, which must exist, or all.
func selectPartitions(info TopicInfo, named []int32) ([]int32, error) {
	var all []int32
	for _, p := range info.Partitions {
		all = append(all, p.Partition)
	}
	if named == nil {
		return all, nil
	}
	named = slices.Compact(slices.Sorted(slices.Values(named)))
	for _, p := range named {
		if !slices.Contains(all, p) {
			e := *ErrUnknownTopic
			e.Message = fmt.Sprintf("reading partition %d of %s: it has %d, from 0 on", p, info.Name, len(all))
			return nil, &e
		}
	}
	return named, nil
}

func kafkaStart(s Start) kgo.Offset {
	switch {
	case s.kind == atLatest:
		return kgo.NewOffset().AtEnd()
	case s.kind == atTime && s.millis() >= 0:
		return kgo.NewOffset().AfterMilli(s.millis())
	default:
		return kgo.NewOffset().AtStart()
	}
}

func (r *kafkaReader) poll(ctx context.Context) ([]Message, error) {
	if r.endOffsets != nil && len(r.endOffsets) == 0 {
		return nil, io.EOF
	}
	fetches, quiet := r.pollFetches(ctx)
	for ; quiet; fetches, quiet = r.pollFetches(ctx) {
		if err := r.checkRemaining(ctx); err != nil {
			return nil, err
		}
		if len(r.endOffsets) == 0 {
			return nil, io.EOF
		}
	}
	outOfRange := takeOutOfRange(fetches)
	if ctx.Err() == nil && deletedTopics(fetches) != nil {
		return nil, r.reopen(ctx)
	}
	if err := kafkaPollError(ctx, "reading "+r.topic, fetches); err != nil {
		return nil, err
	}
	messages := make([]Message, 0, fetches.NumRecords())
	fetches.EachRecord(func(rec *kgo.Record) {
		if r.beforeEnd(rec) && !rec.Attrs.IsControl() {
			messages = append(messages, messageFromRecord(rec))
		}
	})
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if n := len(p.Records); n > 0 {
			r.nextOffsets[p.Partition] = p.Records[n-1].Offset + 1
		}
	})
	for _, tp := range outOfRange {
		if err := r.skipMissing(ctx, tp); err != nil {
			return messages, err
		}
	}
	return messages, nil
}

// takeOutOfRange removes the errors OFFSET_OUT_OF_RANGE from fetches, and returns their partitions.
func takeOutOfRange(fetches kgo.Fetches) (partitions []TopicPartition) {
	for _, f := range fetches {
		for _, t := range f.Topics {
			for i := range t.Partitions {
				if p := &t.Partitions[i]; errors.Is(p.Err, kerr.OffsetOutOfRange) {
					partitions, p.Err = append(partitions, TopicPartition{t.Topic, p.Partition}), nil
				}
			}
		}
	}
	return partitions
}

// skipMissing continues a partition whose log does not have the next offset.
func (r *kafkaReader) skipMissing(ctx context.Context, tp TopicPartition) error {
	if _, open := r.endOffsets[tp.Partition]; r.cfg.untilEnd && !open {
		r.cl.PauseFetchPartitions(groupByTopic([]TopicPartition{tp}))
		return nil
	}
	missing, known := r.nextOffsets[tp.Partition]
	if !known {
		missing = -1
	}
	next, err := offsetAfterMissing(ctx, r.backend, tp, missing)
	if repeatable(err) && !r.cfg.untilEnd {
		return nil // the next fetch fails in the same way
	} else if err != nil {
		return err
	}
	r.nextOffsets[tp.Partition] = next
	r.cl.SetOffsets(epochOffsets(map[TopicPartition]int64{tp: next}))
	return r.backend.cfg.reportSkip("", tp, missing, next)
}

// beforeEnd reports whether a record lies before the end of its partition. It also records that the end is reached.
func (r *kafkaReader) beforeEnd(rec *kgo.Record) bool {
	if r.endOffsets == nil {
		return true
	}
	end, open := r.endOffsets[rec.Partition]
	if open && rec.Offset+1 >= end {
		delete(r.endOffsets, rec.Partition)
	}
	return open && rec.Offset < end
}

func (r *kafkaReader) close() {
	r.stopFollowing()
	r.cl.Close()
}
