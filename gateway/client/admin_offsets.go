package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
)

// OffsetResult is the offset that was looked up in a partition, or the reason why there is none.
type OffsetResult struct {
	Offset int64
	Err    error
}

// ListOffsets is Admin.Offsets with a result for each partition: one without a leader has an error, and the others have their offsets. It
// returns an error itself only if the topic can't be described.
func ListOffsets(ctx context.Context, c Client, topic string, at Start) (map[int32]OffsetResult, error) {
	inner := c.inner()
	ctx, cancel := inner.cfg.withTimeout(ctx)
	defer cancel()
	info, err := inner.Admin().Topic(ctx, topic)
	if err != nil {
		return nil, err
	}
	byLeader := map[int32][]int32{}
	for _, p := range info.Partitions {
		byLeader[p.Leader] = append(byLeader[p.Leader], p.Partition)
	}
	results := map[int32]OffsetResult{}
	var mu sync.Mutex
	var lookups sync.WaitGroup
	for _, partitions := range byLeader {
		lookups.Go(func() {
			offsets, err := inner.backend.admin().offsets(ctx, topic, partitions, at)
			mu.Lock()
			defer mu.Unlock()
			for _, p := range partitions {
				results[p] = OffsetResult{Offset: offsets[p]}
				if err != nil {
					results[p] = OffsetResult{Offset: -1, Err: err}
				}
			}
		})
	}
	lookups.Wait()
	return results, nil
}

// SetGroupOffsets commits the offsets at which a consumer group continues, and creates the group if there is none. Partitions that are not
// named keep theirs. It returns ErrGroupNotEmpty while the group has members.
func SetGroupOffsets(ctx context.Context, c Client, group string, next map[TopicPartition]int64) error {
	offsets := map[TopicPartition]committedOffset{}
	for tp, offset := range next {
		offsets[tp] = committedOffset{Offset: offset}
	}
	return setGroupOffsets(ctx, c.inner(), group, offsets)
}

func setGroupOffsets(ctx context.Context, inner *client, group string, next map[TopicPartition]committedOffset) (err error) {
	if len(next) == 0 {
		return nil
	}
	operation := "setting the offsets of group " + group
	if group == "" {
		return errorf(kerr.InvalidGroupID, "setting a group's offsets: got an empty name, want the group's")
	}
	ctx, cancel := inner.cfg.withTimeout(ctx)
	defer cancel()
	var topic TopicInfo
	for _, tp := range slices.SortedFunc(maps.Keys(next), compareTopicPartitions) { // the cluster would commit the valid ones
		if next[tp].Offset < 0 {
			return errorf(kerr.OffsetOutOfRange, "%s: got offset %d for %v, want at least 0", operation, next[tp].Offset, tp)
		}
		if topic.Name != tp.Topic {
			if topic, err = inner.Admin().Topic(ctx, tp.Topic); err != nil {
				return fmt.Errorf("%s: %w", operation, err)
			}
		}
		if _, err := selectPartitions(topic, []int32{tp.Partition}); err != nil {
			return fmt.Errorf("%s: %w", operation, err)
		}
	}
	err = inner.backend.admin().commitOutside(ctx, group, next)
	if errors.Is(err, kerr.UnknownMemberID) || errors.Is(err, kerr.NonEmptyGroup) {
		return errorf(kerr.NonEmptyGroup, "%s: it has members; stop them first, or use Group.Seek", operation)
	}
	return wrapError(operation, err)
}

func (a *kafkaAdmin) commitOutside(ctx context.Context, group string, next map[TopicPartition]committedOffset) error {
	offsets := kadm.Offsets{}
	for tp, o := range next {
		offsets.Add(kadm.Offset{Topic: tp.Topic, Partition: tp.Partition, At: o.Offset, LeaderEpoch: -1, Metadata: o.Metadata})
	}
	_, err := awaitFailover(ctx, a, func() (struct{}, error) { return struct{}{}, a.cl.CommitAllOffsets(ctx, group, offsets) })
	return err
}

func (a natsAdmin) commitOutside(ctx context.Context, group string, next map[TopicPartition]committedOffset) error {
	var request model.CommitRequest
	for _, tp := range slices.SortedFunc(maps.Keys(next), compareTopicPartitions) {
		request.Offsets = append(request.Offsets, model.Position{Topic: tp.Topic, Partition: tp.Partition, Offset: next[tp].Offset,
			Metadata: next[tp].Metadata})
	}
	outsider := natsGroupSession{backend: a.backend, group: group}
	return outsider.sendCommit(ctx, request)
}

func (a natsAdmin) offsets(ctx context.Context, topic string, partitions []int32, at Start) (map[int32]int64, error) {
	return a.backend.locate(ctx, topic, partitions, at, false)
}

func (a memoryAdmin) commitOutside(_ context.Context, group string, next map[TopicPartition]committedOffset) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	g := cmp.Or(a.groups[group], newMemoryGroup())
	if len(g.members) > 0 {
		return kerr.NonEmptyGroup
	}
	a.groups[group] = g
	for tp, o := range next {
		g.committed[tp], g.metadata[tp] = o.Offset, o.Metadata
	}
	return nil
}

func (a memoryAdmin) offsets(ctx context.Context, topic string, _ []int32, at Start) (map[int32]int64, error) {
	return a.Offsets(ctx, topic, at)
}

func (a *kafkaAdmin) stableOffsets(ctx context.Context, group string, partitions []TopicPartition) (map[TopicPartition]committedOffset,
	error) {
	outsider := kafkaGroupSession{cl: a.franz, group: group}
	return outsider.stableOffsets(ctx, partitions)
}

func (a natsAdmin) stableOffsets(ctx context.Context, group string, partitions []TopicPartition) (map[TopicPartition]committedOffset,
	error) {
	outsider := natsGroupSession{backend: a.backend, group: group}
	return outsider.stableOffsets(ctx, partitions)
}

func (a memoryAdmin) stableOffsets(_ context.Context, group string, partitions []TopicPartition) (map[TopicPartition]committedOffset,
	error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return cmp.Or(a.groups[group], newMemoryGroup()).offsetsOf(partitions), nil
}
