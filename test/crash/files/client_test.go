//go:build e2e

package files

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/internal/franz"
)

// table has the offset of each key's last committed record.
type table map[string]int64

func (c *cluster) client(t *testing.T, more ...kgo.Opt) *kgo.Client {
	cl, err := franz.NewClient(append(more, kgo.SeedBrokers(c.nodes[0].kafka), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.ProducerLinger(0), kgo.DisableClientMetrics(), kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }))...)
	must(t, err)
	t.Cleanup(cl.Close)
	return cl
}

// lead has the first node lead a topic, so that reads come from its files. It returns an error until the node does.
func lead(ctx context.Context, cl *kgo.Client, topic string) error {
	request := &kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
	m, err := request.RequestWith(ctx, cl.SeedBrokers()[0])
	if err != nil {
		return err
	}
	if err := kerr.ErrorForCode(m.Topics[0].ErrorCode); err != nil {
		return err
	}
	p, admin := m.Topics[0].Partitions[0], kadm.NewClient(cl)
	switch {
	case p.Leader == 1:
		return nil
	case p.Replicas[0] != 1:
		_, err = admin.AlterPartitionAssignments(ctx, kadm.AlterPartitionAssignmentsReq{topic: {0: {1, 2, 3}}})
	case len(p.Replicas) > 1 && slices.Contains(p.ISR, 1):
		_, err = admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, kadm.TopicsSet{topic: {0: {}}})
	}
	return errors.Join(fmt.Errorf("got the leader %d and the ISR %v, want node 1 to lead", p.Leader, p.ISR), err)
}

// listOffset returns the log start for -2, and the end for -1.
func listOffset(ctx context.Context, cl *kgo.Client, topic string, which int64) (int64, error) {
	request, p := kmsg.NewPtrListOffsetsRequest(), kmsg.NewListOffsetsRequestTopicPartition()
	p.Timestamp = which
	request.Topics = []kmsg.ListOffsetsRequestTopic{{Topic: topic, Partitions: []kmsg.ListOffsetsRequestTopicPartition{p}}}
	response, err := request.RequestWith(ctx, cl.SeedBrokers()[0])
	if err != nil {
		return 0, err
	}
	got := response.Topics[0].Partitions[0]
	return got.Offset, kerr.ErrorForCode(got.ErrorCode)
}

// read reads the committed records of a topic from the first node, between its start and end as a backup does, and without retries.
func read(ctx context.Context, cl *kgo.Client, topic string, id [16]byte) (got table, end int64, err error) {
	offset, startErr := listOffset(ctx, cl, topic, -2)
	end, err = listOffset(ctx, cl, topic, -1)
	if err := errors.Join(startErr, err); err != nil {
		return nil, 0, err
	}
	for got = (table{}); offset < end; {
		request, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
		p.FetchOffset, p.PartitionMaxBytes, request.IsolationLevel = offset, 1<<20, 1
		request.Topics = []kmsg.FetchRequestTopic{{Topic: topic, TopicID: id, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
		response, err := request.RequestWith(ctx, cl.SeedBrokers()[0])
		if err != nil {
			return nil, 0, err
		}
		fetched, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: offset, IsolationLevel: kgo.ReadCommitted()},
			&response.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
		if fetched.Err != nil || next == offset {
			return nil, 0, errors.Join(fmt.Errorf("got nothing at offset %d of %d", offset, end), fetched.Err)
		}
		for _, r := range fetched.Records {
			got[string(r.Key)] = r.Offset
		}
		offset = next
	}
	return got, end, nil
}
