package intake

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
	"github.com/troupe/troupe/wal/record"
)

const (
	// maxBatchBytes is the limit of a batch, unless a single record is larger.
	maxBatchBytes = 512 << 10
	// attemptTimeout is how long an attempt to append a batch waits for its answer, which is lost if the leader's node dies.
	attemptTimeout = 5 * time.Second
)

// publishBatches appends records as a Kafka producer does that is idempotent: a batch for each partition, which is sent again when it is
// unknown whether it was appended, and never stored twice.
func (a *API) publishBatches(ctx context.Context, topic *metadata.Topic, records []Outgoing) []Published {
	all := make([]Published, len(records))
	groups := map[int32][]int{}
	keyless := int32(-1)
	for i := range records {
		r := &records[i]
		if all[i].Err = a.checkRecord(topic.Name, r); all[i].Err != nil {
			continue
		}
		at := r.Partition
		switch {
		case at != AnyPartition:
		case r.Key != nil:
			at = model.PartitionOf(r.Key, len(topic.Partitions))
		default:
			if keyless < 0 {
				keyless = a.nextLed(topic)
			}
			at = keyless
		}
		groups[at] = append(groups[at], i)
	}
	var running sync.WaitGroup
	for partition, group := range groups {
		if len(groups) == 1 {
			a.publishGroup(ctx, topic, partition, records, group, all)
			break
		}
		running.Go(func() { a.publishGroup(ctx, topic, partition, records, group, all) })
	}
	running.Wait()
	return all
}

// nextLed returns the partition for the records without a key of one request: each has its turn, unless it has no leader.
func (a *API) nextLed(topic *metadata.Topic) int32 {
	n := uint32(len(topic.Partitions))
	first := a.lastKeyless.Add(1)
	for i := range n {
		at := int32((first + i) % n)
		if led, ok := a.o.Directory.Leadership(msg.TopicPartition{Topic: topic.ID, Partition: at}); ok && led.Leader != msg.NoNode {
			return at
		}
	}
	return int32(first % n)
}

// publishGroup appends the records of one partition, in their order. group has their indexes.
func (a *API) publishGroup(ctx context.Context, topic *metadata.Topic, partition int32, records []Outgoing, group []int, all []Published) {
	for len(group) > 0 {
		size, n := 0, 0
		for n < len(group) && (n == 0 || size+sizeOf(&records[group[n]]) <= maxBatchBytes) {
			size += sizeOf(&records[group[n]])
			n++
		}
		a.publishBatch(ctx, topic, partition, records, group[:n], all)
		group = group[n:]
	}
}

func (a *API) publishBatch(ctx context.Context, topic *metadata.Topic, partition int32, records []Outgoing, group []int, all []Published) {
	now := a.o.Clock.Now().UnixMilli()
	batch := make([]record.Record, len(group))
	for i, index := range group {
		if batch[i] = records[index].Record; batch[i].Timestamp == 0 {
			batch[i].Timestamp = now
		}
	}
	at := msg.TopicPartition{Topic: topic.ID, Partition: partition}
	ack, err := a.appendOnce(ctx, topic.Name, at, batch)
	if err != nil && len(group) > 1 && isAboutRecords(err) {
		a.publishSingly(ctx, topic.Name, partition, records, group, all)
		return
	}
	for i, index := range group {
		if all[index].Err = err; err != nil {
			continue
		}
		all[index].Ack = model.Ack{Partition: partition, Offset: ack.Offset + int64(i), Timestamp: ack.Timestamp}
		if ack.Timestamp == batch[0].Timestamp { // else the topic has the time of the append
			all[index].Timestamp = batch[i].Timestamp
		}
	}
}

// appendOnce appends records of one partition as an idempotent producer.
func (a *API) appendOnce(ctx context.Context, topic string, at msg.TopicPartition, records []record.Record) (model.Ack, error) {
	b := record.BuildTimed(records)
	for {
		p, err := a.producers.take(ctx, a.o.ProducerID)
		if err != nil {
			return model.Ack{}, err
		}
		b.StampProducer(p.id, 0, p.next[at])
		ack, err := a.appendBatch(ctx, topic, at.Partition, b)
		switch {
		case err == nil:
			p.advance(at, len(records))
			a.producers.put(p)
		case errors.Is(err, errForgotten) && len(p.next) > 0:
			continue // with another producer
		case !isUnsettled(err):
			a.producers.put(p)
		}
		return ack, err
	}
}

// errForgotten means that a partition does not know a producer any more, so nothing was appended.
var errForgotten = errors.New("the partition does not know the producer")

// publishSingly appends records one by one, as some of them can't be appended.
func (a *API) publishSingly(ctx context.Context, topic string, partition int32, records []Outgoing, group []int, all []Published) {
	singles := make([]Outgoing, len(group))
	for i, index := range group {
		singles[i] = records[index]
		singles[i].Partition = partition
	}
	for i, one := range a.publishOnce(ctx, topic, singles) {
		all[group[i]] = one
	}
}

// appendBatch sends a batch until its outcome is certain, or ctx ends.
func (a *API) appendBatch(ctx context.Context, topic string, partition int32, b record.Batch) (ack model.Ack, err error) {
	header := wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), protocol.Batch, protocol.BatchMagic))
	for first := true; ; first = false {
		attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
		var failed error
		err = a.exchange(attempt, func(_ int, m *wire.Message) bool {
			if failed = failure(m); failed == nil {
				failed = json.Unmarshal(m.Payload, &ack)
			}
			return true
		}, func(reply string) {
			a.conn.PublishReply([]byte(protocol.PartitionSubject(topic, partition)), []byte(reply+"0"), header, b)
		})
		cancel()
		if err == nil {
			err = failed
		}
		if first && (errors.Is(err, kerr.OutOfOrderSequenceNumber) || errors.Is(err, kerr.UnknownProducerID)) {
			return ack, errForgotten
		}
		if err == nil || !isUnsettled(err) && !errors.Is(err, kerr.LeaderNotAvailable) && !errors.Is(err, kerr.NotLeaderForPartition) ||
			!a.pause(ctx, leaderRetryInterval) {
			return ack, err
		}
	}
}

// isUnsettled reports whether a batch may have been appended, or may still be, although there was an error.
func isUnsettled(err error) bool {
	return slices.ContainsFunc([]*kerr.Error{kerr.NetworkException, kerr.RequestTimedOut, kerr.NotEnoughReplicasAfterAppend},
		func(e *kerr.Error) bool { return errors.Is(err, e) })
}

// isAboutRecords reports whether a batch was refused for what some of its records are.
func isAboutRecords(err error) bool {
	return slices.ContainsFunc([]*kerr.Error{kerr.InvalidRecord, kerr.InvalidTimestamp, kerr.MessageTooLarge, kerr.RecordListTooLarge},
		func(e *kerr.Error) bool { return errors.Is(err, e) })
}
