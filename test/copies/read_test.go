//go:build e2e

package copies

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/poll"
)

func (r *round) offsets(name string, list func(context.Context, ...string) (kadm.ListedOffsets, error)) (offsets [partitions]int64) {
	poll.NoError(r, func() error {
		listed, err := list(r.Context(), name)
		for p := range offsets {
			o, ok := listed.Lookup(name, int32(p))
			if offsets[p] = o.Offset; err == nil && (!ok || o.Err != nil) {
				err = kerr.LeaderNotAvailable
			}
		}
		return err
	})
	return offsets
}

// read adds a copy to those that are checked, with its records before s.ends, and deletes it. It decodes them with franz-go, not
// with the code that makes copies.
func (r *round) read(at site, name string, s *snapshot) {
	s.starts = r.offsets(name, at.admin.ListStartOffsets)
	for p, next := range s.starts {
		for next < s.ends[p] {
			poll.NoError(r, func() error {
				fetched, err := fetch(r.Context(), at, name, int32(p), next)
				if err != nil {
					return err
				}
				decoded, after := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: next, IsolationLevel: kgo.ReadCommitted(),
					Topic: name, Partition: int32(p)}, fetched, kgo.DefaultDecompressor(), nil)
				if decoded.Err == nil && after == next {
					return fmt.Errorf("%s: got %d bytes at %d:%d, stable up to %d of %d; want the offsets up to %d", s.what,
						len(fetched.RecordBatches), p, next, fetched.LastStableOffset, fetched.HighWatermark, s.ends[p])
				}
				s.records, next = append(s.records, decoded.Records...), after
				return decoded.Err
			})
		}
	}
	r.copies = append(r.copies, s)
	_, err := at.admin.DeleteTopic(r.Context(), name)
	r.must(err)
}

func fetch(ctx context.Context, at site, name string, partition int32, from int64) (*kmsg.FetchResponseTopicPartition, error) {
	topics, err := at.admin.ListTopics(ctx, name)
	if err != nil {
		return nil, err
	}
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.PartitionMaxBytes = partition, from, 1<<20
	q := kmsg.NewPtrFetchRequest()
	q.IsolationLevel, q.MinBytes, q.MaxWaitMillis = 1, 1, 1000
	q.Topics = []kmsg.FetchRequestTopic{{Topic: name, TopicID: topics[name].ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	response, err := q.RequestWith(ctx, at.client.Broker(int(topics[name].Partitions[partition].Leader)))
	if err != nil {
		return nil, err
	}
	if len(response.Topics) == 0 {
		return nil, kerr.UnknownTopicOrPartition
	}
	return &response.Topics[0].Partitions[0], nil
}
