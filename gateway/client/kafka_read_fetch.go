package client

import (
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// boundedFetch is one fetch of a kafkaBoundedReader. It shares nothing with the reader, so it can run beside it.
type boundedFetch struct {
	request    *kmsg.FetchRequest
	partitions map[int32]boundedPartition
	options    kgo.ProcessFetchPartitionOpts
}

// fetchResults has the records before the ends, and the result of each partition. failed is the error of the whole fetch.
type fetchResults struct {
	records    []*kgo.Record
	partitions map[int32]partitionResult
	failed     error
}

type partitionResult struct {
	// next is the offset after the messages, and after the aborted messages and markers that follow them.
	next int64
	// highWatermark, and the follower to which the leader redirects, are negative if there is none.
	highWatermark int64
	preferred     int32
	err           error
}

// of returns the result of a partition, also if a quota has withheld it.
func (r fetchResults) of(partition int32) partitionResult {
	if result, listed := r.partitions[partition]; listed {
		return result
	}
	return partitionResult{highWatermark: -1, preferred: -1, err: r.failed}
}

// messages converts the records. It is called once the application is done with the last messages, to need less memory at a time.
func (r fetchResults) messages() []Message {
	messages := make([]Message, len(r.records))
	for i, record := range r.records {
		messages[i] = messageFromRecord(record)
	}
	return messages
}

func (r *kafkaBoundedReader) newFetch(partitions []*boundedPartition) boundedFetch {
	q := kmsg.NewPtrFetchRequest()
	q.MaxWaitMillis, q.MinBytes, q.MaxBytes, q.SessionEpoch, q.Rack = int32(r.maxWait.Milliseconds()), 1, r.maxBytes, -1, r.rack
	f := boundedFetch{request: q, partitions: map[int32]boundedPartition{}, options: kgo.ProcessFetchPartitionOpts{Topic: r.topic}}
	if r.readCommitted {
		q.IsolationLevel, f.options.IsolationLevel = 1, kgo.ReadCommitted()
	}
	topic := kmsg.FetchRequestTopic{Topic: r.topic, TopicID: r.topicID}
	for _, p := range partitions {
		at := kmsg.NewFetchRequestTopicPartition()
		at.Partition, at.FetchOffset, at.PartitionMaxBytes = p.number, p.next, partitionFetchBytes
		topic.Partitions, f.partitions[p.number] = append(topic.Partitions, at), *p
	}
	q.Topics = []kmsg.FetchRequestTopic{topic}
	return f
}

func (f boundedFetch) send(ctx context.Context, cl *fetchClient, node int32) fetchResults {
	response, err := f.request.RequestWith(ctx, cl.Broker(int(node)))
	if err == nil {
		err = kerr.ErrorForCode(response.ErrorCode)
	}
	if err != nil {
		return fetchResults{failed: err}
	}
	results := fetchResults{partitions: map[int32]partitionResult{}}
	for _, t := range response.Topics {
		for i := range t.Partitions {
			read, result := f.decode(&t.Partitions[i], cl.decompressor)
			results.records, results.partitions[t.Partitions[i].Partition] = append(results.records, read...), result
		}
	}
	return results
}

// decode returns the records of one partition that lie before its end.
func (f boundedFetch) decode(response *kmsg.FetchResponseTopicPartition, decompressor kgo.Decompressor) ([]*kgo.Record, partitionResult) {
	p, options := f.partitions[response.Partition], f.options
	options.Partition, options.Offset = p.number, p.next
	read, next := kgo.ProcessFetchPartition(options, response, decompressor, nil)
	result := partitionResult{next: next, highWatermark: response.HighWatermark, preferred: response.PreferredReadReplica}
	switch {
	case response.ErrorCode != 0:
		result.err = kerr.ErrorForCode(response.ErrorCode)
	case read.Err != nil && next <= p.next: // the batches before a corrupt one are delivered first
		result.err = fmt.Errorf("%w: from offset %d: %w", errUnreadable, p.next, read.Err)
	}
	return slices.DeleteFunc(read.Records, func(r *kgo.Record) bool { return r.Offset >= p.end }), result
}
