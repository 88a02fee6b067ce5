package client

import (
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/wal/record"
)

// partitionFetchBytes is the default of Kafka's max.partition.fetch.bytes.
const partitionFetchBytes = 1 << 20

// kafkaFetchLimits applies a fetchSizer to a session. It is a hook, as franz-go sends its next fetch before a poll has returned.
type kafkaFetchLimits struct {
	session  *kafkaGroupSession
	sizer    *fetchSizer
	maxBytes int

	mu sync.Mutex
	// narrowest and widest are the lowest and the highest limit of a partition that a broker may still have.
	narrowest, widest int
}

func (l *kafkaFetchLimits) options() []kgo.Opt {
	l.widest = l.sizer.sizes(l.maxBytes).total
	l.narrowest = l.widest
	return []kgo.Opt{kgo.WithHooks(l), kgo.FetchMaxBytes(int32(l.widest))}
}

func (l *kafkaFetchLimits) OnFetchBatchRead(_ kgo.BrokerMetadata, topic string, partition int32, batch kgo.FetchBatchMetrics) {
	<-l.session.ready
	l.sizer.observe(batch.NumRecords, record.HeaderSize+batch.CompressedBytes, batch.UncompressedBytes+batch.NumRecords*messageOverhead)
	l.sizer.observeCompression(TopicPartition{topic, partition}, batch.CompressedBytes, batch.UncompressedBytes)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.apply()
}

func (l *kafkaFetchLimits) OnBrokerE2E(_ kgo.BrokerMetadata, _ int16, request kgo.BrokerE2E) {
	if request.Err() == nil {
		l.sizer.observeRoundTrip(request.DurationE2E())
	}
}

// apply sets the limits. A partition gets room for a usual batch, since only the first partition of a response may exceed its limit. The
// caller holds mu.
func (l *kafkaFetchLimits) apply() fetchSizes {
	sizes := l.sizer.sizes(l.maxBytes)
	sizes.partition = min(max(sizes.partition, sizes.meanBatch*3/2), sizes.total, partitionFetchBytes)
	l.session.cl.UpdateFetchMaxBytes(int32(sizes.total), int32(sizes.partition))
	l.narrowest, l.widest = min(l.narrowest, sizes.partition), max(l.widest, sizes.partition)
	return sizes
}

// afterPoll takes the positions of a poll, before any of its partitions can be assigned anew.
//
// In a fetch session (KIP-227), franz-go sends a partition's limit only when its offset has changed, so each partition would get one more
// fetch of the old size. If that is less than a batch, only one of them does per response, and the others starve. A seek, here to where a
// partition is anyway, makes franz-go begin new sessions.
func (l *kafkaFetchLimits) afterPoll(next map[TopicPartition]int64) {
	l.mu.Lock()
	sizes := l.apply()
	tooWide := sizes.rationed && l.widest > 3*sizes.partition
	tooNarrow := l.narrowest < sizes.meanBatch && sizes.meanBatch <= sizes.partition
	outdated := (tooWide || tooNarrow) && len(next) > 0
	if outdated {
		l.narrowest, l.widest = sizes.partition, sizes.partition
	}
	l.mu.Unlock() // the seek waits for the hook
	if outdated {
		tp := sortedPartitions(next)[0]
		l.session.seek(map[TopicPartition]int64{tp: next[tp]})
	}
}
