package client

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
)

// natsMember is a group member that only sends heartbeats.
type natsMember struct{ *natsGroupSession }

func (b *natsBackend) joinWithoutReading(ctx context.Context, group string, topics []string, c groupConfig,
	listener rebalanceListener) (memberSession, error) {
	session, err := b.joinGroup(ctx, group, topics, c, listener)
	if err != nil {
		return nil, err
	}
	return natsMember{session.(*natsGroupSession)}, nil
}

func (m natsMember) attend(ctx context.Context) error { return m.poll(ctx, 0, nil) }

// commitOffsets commits each partition with the epoch with which it came. The coordinator accepts that as long as the member has had it
// ever since. The latest epoch would pass after a loss whose notice was lost.
func (m natsMember) commitOffsets(ctx context.Context, in transactionalSender, offsets map[TopicPartition]Offset,
	check func() error) error {
	byEpoch := map[int32][]model.Position{}
	m.mu.Lock()
	for _, tp := range slices.SortedFunc(maps.Keys(offsets), compareTopicPartitions) {
		at := m.position(tp, offsets[tp].Offset)
		at.Metadata = offsets[tp].Metadata
		byEpoch[m.assignedAt[tp]] = append(byEpoch[m.assignedAt[tp]], at)
	}
	m.mu.Unlock()
	if err := check(); err != nil {
		return err
	}
	for _, epoch := range slices.Sorted(maps.Keys(byEpoch)) {
		if epoch == 0 { // not assigned
			return errPartitionsLost(m.group)
		}
		request := model.CommitRequest{Member: m.memberID, MemberEpoch: epoch, Offsets: byEpoch[epoch]}
		if s, ok := in.(*natsTransactions); ok {
			request.Transaction, s.hasOffsets = s.transaction(), true
		}
		err := m.sendCommit(ctx, request)
		if errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, kerr.StaleMemberEpoch) {
			return errPartitionsLost(m.group)
		} else if err != nil {
			return err
		}
	}
	return nil
}
