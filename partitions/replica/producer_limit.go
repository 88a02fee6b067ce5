package replica

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// limitLogInterval is how often a partition logs that it rejects producers, in milliseconds. Produce has no error message before
// version 8.
const limitLogInterval = int64(time.Minute / time.Millisecond)

// checkProducerCount rejects the first batch of a producer beyond max.producer.ids.per.partition. Only the leader asks, before it
// proposes, so replicas with another limit apply the same log. Markers and coordinators' batches, which have no sequence numbers,
// always pass: they belong to transactions that have begun. A marker makes its producer known.
func (c *Core) checkProducerCount(b record.Batch, now int64) error {
	limit := c.TopicConfig.MaxProducerIDs
	if limit == 0 || b.BaseSequence() < 0 || c.producers.lookup(b.ProducerID(), now) != nil || !c.producers.hasAtLeast(limit) {
		return nil
	}
	err := msg.Errorf(kerr.PolicyViolation, "appending to partition %s of %s: it has the %d producers that "+
		"max.producer.ids.per.partition allows, and producer %d is new; reuse producers, or raise the limit", c.ID, c.Topic, limit,
		b.ProducerID())
	if now >= c.producers.nextLimitLog {
		c.producers.nextLimitLog = now + limitLogInterval
		c.Logger.Warn().Err(err).Msg("rejected a request that exceeds a limit")
	}
	return err
}

// hasAtLeast reports whether n or more producers are known, settled or pending.
func (t *producers) hasAtLeast(n int) bool {
	known := len(t.settled)
	if known < n && known+len(t.pending) >= n {
		for id := range t.pending {
			if t.settled[id] == nil {
				known++
			}
		}
	}
	return known >= n
}
