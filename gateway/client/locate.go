package client

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
)

// locator is a backend.
type locator interface {
	// locate returns the offsets at which reading begins in some partitions. For a reader of committed messages, Latest is the last stable
	// offset, so that it gets a transaction that is open as a whole.
	locate(ctx context.Context, topic string, partitions []int32, at Start, committed bool) (map[int32]int64, error)
}

func (b *kafkaBackend) locate(ctx context.Context, topic string, partitions []int32, at Start, committed bool) (map[int32]int64, error) {
	if at.kind == atLatest {
		return b.adminClient.endOffsets(ctx, topic, partitions, committed)
	}
	return b.adminClient.offsets(ctx, topic, partitions, at)
}

func (b *natsBackend) locate(ctx context.Context, topic string, partitions []int32, at Start, committed bool) (map[int32]int64, error) {
	positions, err := natsAdmin{b}.lookUpPositions(ctx, topic, partitions, at)
	offsets := map[int32]int64{}
	for p, position := range positions {
		offsets[p] = position.startFor(at, committed)
	}
	return offsets, err
}

func (p natsPosition) startFor(at Start, committed bool) int64 {
	if at.kind == atLatest && committed {
		return p.lastStable
	}
	return p.offset
}

func (b *memoryBackend) locate(_ context.Context, topic string, partitions []int32, at Start, committed bool) (map[int32]int64, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	t, err := b.lookUpTopic(fmt.Sprintf("looking up %v", at), topic)
	if err != nil {
		return nil, err
	}
	offsets := t.startsFor(at, committed)
	maps.DeleteFunc(offsets, func(p int32, _ int64) bool { return !slices.Contains(partitions, p) })
	return offsets, nil
}

func (t *memoryTopic) startsFor(at Start, committed bool) map[int32]int64 {
	if at.kind == atLatest {
		return t.endOffsets(committed)
	}
	return t.resolveOffsets(at)
}

// offsetAfterMissing returns where to continue after OFFSET_OUT_OF_RANGE: at the start of the log, unless the leader has the offset
// that a follower lacked.
func offsetAfterMissing(ctx context.Context, l locator, tp TopicPartition, missing int64) (int64, error) {
	offsets, err := l.locate(ctx, tp.Topic, []int32{tp.Partition}, AtOffset(missing), false)
	if err == nil && offsets[tp.Partition] < missing {
		offsets, err = l.locate(ctx, tp.Topic, []int32{tp.Partition}, Earliest(), false)
	}
	return offsets[tp.Partition], err
}

// reportSkip logs that reading continues at start, as the log does not have the offset missing, or returns that as an error. group is
// empty for a consumer.
func (c *config) reportSkip(group string, tp TopicPartition, missing, start int64) error {
	what := "messages were deleted before they were read"
	switch {
	case missing == start:
		return nil
	case missing > start:
		what = "the next offset is beyond the end of the log"
	}
	log, remedy := c.lossLog(), "read from there"
	if group != "" {
		log, remedy = log.With("group", group), "seek there in OnAssigned, or set the offsets of group "+group
	}
	if c.strict {
		return errorf(kerr.OffsetOutOfRange, "reading %v at offset %d: %s, and the log starts at %d; to continue, %s",
			tp, missing, what, start, remedy)
	}
	log.Warn(what+"; reading continues at the start of the log", "topic", tp.Topic, "partition", tp.Partition, "offset", missing,
		"start", start)
	return nil
}
