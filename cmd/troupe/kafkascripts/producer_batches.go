package kafkascripts

import (
	"context"
	"math"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// Upper bounds of what the format adds to a batch, with the frame of its compression, and to a record and a header.
const batchOverhead, recordOverhead, headerOverhead = 128, 36, 10

// batchLimiter keeps batches within the topic's max.message.bytes. Kafka's producer splits a batch that is too large, and franz-go fails
// it with all that follow. Its own limit is of no use, as that also rejects a record that would fit once it is compressed.
type batchLimiter struct {
	client         *kgo.Client
	limit, pending int
}

// newBatchLimiter limits nothing if the topic does not exist yet, or the user lacks the permission to describe its configs.
func (c *call) newBatchLimiter(ctx context.Context) *batchLimiter {
	configs, _ := kafkaclient.ConfigsOfTopic(ctx, c.admin, c.text("topic"))
	config := configs["max.message.bytes"]
	limit, err := strconv.Atoi(config.MaybeValue())
	if err != nil || limit >= c.maxRequestSize {
		limit = math.MaxInt
	}
	return &batchLimiter{client: c.client, limit: limit - batchOverhead}
}

// makeRoom sends the pending records if r might not fit into their batch.
func (b *batchLimiter) makeRoom(ctx context.Context, r *kgo.Record) error {
	size := recordOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	b.pending += size
	if b.pending <= b.limit {
		return nil
	}
	b.pending = size
	return b.client.Flush(ctx)
}
