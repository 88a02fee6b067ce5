package produce

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

// misplacedLogInterval is the least time between two warnings about a partition.
const misplacedLogInterval = 10 * time.Minute

// CheckPlacement applies misplaced.keys to an admitted batch.
func (q *Queue) CheckPlacement(checks *validate.Request, b record.Batch, config *msg.TopicConfig) *validate.Refusal {
	if config.Placement.Partitions == 0 {
		return nil
	}
	found, bad := checks.FindMisplaced(b, q.id.Partition, config.Placement)
	if !found {
		return bad
	}
	now := q.all.o.Clock.Now()
	q.all.misplaced.Add(1)
	if next := q.warnsAt.Load(); now.Unix() >= next && q.warnsAt.CompareAndSwap(next, now.Add(misplacedLogInterval).Unix()) {
		q.all.o.Log.Warn().Str("topic", q.topic).Int32("partition", q.id.Partition).Bool("rejected", bad != nil).
			Msg("a producer does not partition by murmur2, so order and conditions per key don't hold between it and other producers; " +
				"give librdkafka partitioner=murmur2_random, and set the topic's " + msg.MisplacedKeysConfig + " to reject, or to ignore")
	}
	return bad
}

// Misplaced returns how many batches had a misplaced key.
func (all *Queues) Misplaced() int64 { return all.misplaced.Load() }
