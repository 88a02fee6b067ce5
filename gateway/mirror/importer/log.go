package importer

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// partitionLog is the log of a partition in one cluster.
type partitionLog interface {
	// fetch returns committed batches from an offset on. The response has no error code.
	fetch(ctx context.Context, offset int64) (*kmsg.FetchResponseTopicPartition, error)
	// bounds returns the log start and the high watermark.
	bounds(ctx context.Context) (start, end int64, err error)
}

// remoteLog reads a partition from its leader.
type remoteLog struct {
	cluster   *cluster
	client    *kgo.Client
	topic     kadm.TopicDetail
	partition int32
	// size is that of the next fetch. It begins small and grows, since most readers need only a few records.
	size int32
	// pace is called with the size of each response. It may be nil.
	pace func(context.Context, int)
}

const firstFetchBytes = 64 << 10

func (l *remoteLog) leader() int32 { return leaderOf(l.topic, l.partition) }

func leaderOf(t kadm.TopicDetail, partition int32) int32 {
	if p, ok := t.Partitions[partition]; ok {
		return p.Leader
	}
	return -1
}

func (l *remoteLog) fetch(ctx context.Context, offset int64) (*kmsg.FetchResponseTopicPartition, error) {
	// Opening an idle partition may take longer than a fetch waits.
	for began := l.cluster.clock.Now(); ; clock.Sleep(ctx, l.cluster.clock, quietPause) {
		r, err := l.fetchOnce(ctx, offset)
		if err != nil || len(r.RecordBatches) > 0 || max(offset, r.LogStartOffset) >= r.LastStableOffset ||
			l.cluster.clock.Now().Sub(began) > l.cluster.timeout {
			return r, err
		}
	}
}

func (l *remoteLog) fetchOnce(ctx context.Context, offset int64) (*kmsg.FetchResponseTopicPartition, error) {
	l.size = min(max(4*l.size, firstFetchBytes), fetchBytes)
	q := kafkaclient.NewFetch(l.topic, l.partition, offset, l.size)
	r, err := l.cluster.fetch(ctx, l.client, l.leader(), q)
	for err == nil && isWithheld(r) { // the client waits for the quota
		r, err = l.cluster.fetch(ctx, l.client, l.leader(), q)
	}
	if err != nil {
		return nil, fmt.Errorf("fetching from %s: %w", l.cluster.name, err)
	}
	p, err := kafkaclient.Fetched(r)
	if err != nil {
		return nil, fmt.Errorf("fetching from %s: %w", l.cluster.name, l.cluster.explain(err, "Read on topic "+l.topic.Topic))
	}
	if l.pace != nil {
		l.pace(ctx, len(p.RecordBatches))
	}
	return p, nil
}

func (l *remoteLog) bounds(ctx context.Context) (start, end int64, err error) {
	const earliest, latest = -2, -1
	start, startErr := l.listOffset(ctx, earliest)
	end, endErr := l.listOffset(ctx, latest)
	if err := errors.Join(startErr, endErr); err != nil {
		return 0, 0, fmt.Errorf("looking up the offsets of %s: %w", l.cluster.name, err)
	}
	return start, end, nil
}

func (l *remoteLog) listOffset(ctx context.Context, timestamp int64) (int64, error) {
	at := kmsg.NewListOffsetsRequestTopicPartition()
	at.Partition, at.Timestamp = l.partition, timestamp
	t := kmsg.NewListOffsetsRequestTopic()
	t.Topic, t.Partitions = l.topic.Topic, []kmsg.ListOffsetsRequestTopicPartition{at}
	q := kmsg.NewPtrListOffsetsRequest()
	q.Topics = []kmsg.ListOffsetsRequestTopic{t}
	response, err := l.cluster.request(ctx, l.client, l.leader(), q)
	if err != nil {
		return 0, err
	}
	r := response.(*kmsg.ListOffsetsResponse)
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return 0, kafkaclient.ErrNoPartition
	}
	p := &r.Topics[0].Partitions[0]
	return p.Offset, l.cluster.explain(kerr.ErrorForCode(p.ErrorCode), "Describe on topic "+l.topic.Topic)
}
