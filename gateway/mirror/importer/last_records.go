package importer

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// lastRecordOffsets is how many offsets at the end of a partition may be markers or aborted records before it counts as having no record.
const lastRecordOffsets = 256

// LastTimestamps returns for some topics of the source the timestamps of their partitions' last committed records. It leaves out the
// records before the offsets in from, which are 0 for partitions that it lacks.
func (i *Importer) LastTimestamps(ctx context.Context, from map[string][]int64) (map[string][]int64, error) {
	if len(from) == 0 {
		return nil, nil
	}
	topics, err := i.source.ListTopics(ctx, sortedKeys(from)...)
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(topics, func(_ string, t kadm.TopicDetail) bool { return errors.Is(t.Err, kerr.UnknownTopicOrPartition) })
	if len(topics) == 0 {
		return nil, nil
	}
	ends, err := kafkaclient.CompleteOffsets(i.source.ListCommittedOffsets(ctx, topics.Names()...))
	if err != nil {
		return nil, err
	}
	var mu sync.Mutex
	var reads errgroup.Group
	reads.SetLimit(verifiedAtOnce)
	last, firsts := map[string][]int64{}, byPlace(from)
	ends.Each(func(end kadm.ListedOffset) {
		reads.Go(func() error {
			c := i.sourceCursor(topics[end.Topic], end.Partition)
			r, err := c.last(ctx, max(firsts[place{end.Topic, end.Partition}], end.Offset-lastRecordOffsets), end.Offset)
			if r != nil {
				mu.Lock()
				defer mu.Unlock()
				last[end.Topic] = append(last[end.Topic], r.timestamp)
			}
			return err
		})
	})
	err = reads.Wait()
	return last, cmp.Or(err, i.confirm(ctx))
}

// last returns the last record between two offsets, or nil.
func (c *cursor) last(ctx context.Context, from, end int64) (last *summary, _ error) {
	for {
		r, err := c.first(ctx, from, end)
		if r == nil {
			return last, err
		}
		last, from = new(*r), r.offset+1
	}
}
