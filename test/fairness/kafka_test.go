//go:build e2e

package fairness

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
)

// kafkaFetch has responses that the first partition fills. With a session the node decides which is first, and without one the client.
func kafkaFetch(session bool) func(*trial) error {
	return func(r *trial) error {
		opts := []kgo.Opt{kgo.FetchMaxBytes(32 << 10), kgo.FetchMaxPartitionBytes(32 << 10)}
		if !session {
			opts = append(opts, kgo.DisableFetchSessions())
		}
		return poll(r, opts...)
	}
}

// kafkaShareFetch accepts each job with the next poll.
func kafkaShareFetch(r *trial) error {
	return poll(r, kgo.ShareGroup(r.group), kgo.ShareMaxRecords(1), kgo.ShareMaxRecordsStrict(), kgo.FetchMaxWait(100*time.Millisecond))
}

func poll(r *trial, opts ...kgo.Opt) error {
	cl, err := franz.NewClient(append(opts, kgo.SeedBrokers(r.cluster.Bootstrap()...), kgo.ConsumeTopics(r.topics...))...)
	if err != nil {
		return err
	}
	defer cl.Close()
	for r.ctx.Err() == nil {
		cl.PollFetches(r.ctx).EachRecord(func(one *kgo.Record) { r.handle(one.Topic, one.Partition) })
	}
	return nil
}
