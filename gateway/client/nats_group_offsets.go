package client

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

func (s *natsGroupSession) commit(ctx context.Context, next map[TopicPartition]int64) error {
	s.mu.Lock()
	request := model.CommitRequest{Member: s.memberID, MemberEpoch: s.memberEpoch}
	for _, tp := range slices.SortedFunc(maps.Keys(next), compareTopicPartitions) {
		request.Offsets = append(request.Offsets, s.position(tp, next[tp]))
	}
	s.mu.Unlock()
	ctx, cancel := s.backend.cfg.withTimeout(ctx)
	defer cancel()
	err := s.sendCommit(ctx, request)
	if errors.Is(err, ErrUnknownMember) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.rejectedEpoch = request.MemberEpoch
	}
	return err
}

// commitOffsets commits each partition with the epoch with which it came. The coordinator accepts that as long as the member has had it
// ever since. The latest epoch would pass after a loss whose notice was lost.
func (s *natsGroupSession) commitOffsets(ctx context.Context, in transactionalSender, offsets map[TopicPartition]committedOffset,
	check func() error) error {
	byEpoch := map[int32][]model.Position{}
	s.mu.Lock()
	id := s.memberID
	for _, tp := range slices.SortedFunc(maps.Keys(offsets), compareTopicPartitions) {
		at := s.position(tp, offsets[tp].Offset)
		at.Metadata = offsets[tp].Metadata
		byEpoch[s.assignedAt[tp]] = append(byEpoch[s.assignedAt[tp]], at)
	}
	s.mu.Unlock()
	if err := check(); err != nil {
		return err
	}
	for _, epoch := range slices.Sorted(maps.Keys(byEpoch)) {
		if epoch == 0 { // not assigned
			return errPartitionsLost(s.group)
		}
		request := model.CommitRequest{Member: id, MemberEpoch: epoch, Offsets: byEpoch[epoch]}
		if t, ok := in.(*natsTransactions); ok {
			request.Transaction, t.hasOffsets = t.transaction(), true
		}
		err := s.sendCommit(ctx, request)
		if errors.Is(err, kerr.IllegalGeneration) || errors.Is(err, kerr.StaleMemberEpoch) {
			return errPartitionsLost(s.group)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// maxUnknownTopicRetries is how often a commit is retried for an unknown topic, as a node may learn of a new topic a
// little later.
const maxUnknownTopicRetries = 4

// sendCommit retries while the error may pass, as a commit is idempotent.
func (s *natsGroupSession) sendCommit(ctx context.Context, request model.CommitRequest) error {
	operation := "committing for group " + s.group
	for n := 0; ; n++ {
		var response model.OffsetsAnswer
		if err := s.backend.request(ctx, operation, s.subject(protocol.VerbCommit), request, &response); err != nil {
			return err
		}
		protocolErr := response.Error
		for _, o := range response.Offsets {
			if protocolErr == nil {
				protocolErr = o.Error
			}
		}
		if protocolErr == nil {
			return nil
		}
		unknownTopic := errors.Is(protocolErr, kerr.UnknownTopicOrPartition) || errors.Is(protocolErr, kerr.UnknownTopicID)
		if !protocolErr.Retriable || unknownTopic && n >= maxUnknownTopicRetries {
			return fromProtocolError(operation, protocolErr)
		}
		if s.backend.backOff(ctx, n) != nil {
			return wrapNATSError(operation, errors.Join(ctx.Err(), protocolErr))
		}
	}
}

func (s *natsGroupSession) setPaused(tp TopicPartition, paused bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.paused[tp] = paused
}

func (s *natsGroupSession) seek(offsets map[TopicPartition]int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for tp, offset := range offsets {
		if !s.revoking[tp] {
			s.nextOffsets[tp], s.moved[tp] = offset, true
		}
	}
}

// sendSeeks tries once to give the node the positions that have moved. Until that succeeds, pulls pause their partitions. They must go on,
// as only they introduce the member to another node, and show that a partition was taken away.
func (s *natsGroupSession) sendSeeks(ctx context.Context) {
	request := model.SeekRequest{Member: s.memberID}
	s.mu.Lock()
	for _, tp := range sortedPartitions(s.moved) {
		request.Positions = append(request.Positions,
			model.SeekPosition{Topic: tp.Topic, Partition: tp.Partition, Start: model.Start{Offset: new(s.nextOffsets[tp])}})
	}
	s.mu.Unlock()
	if request.Positions == nil {
		return
	}
	ctx, cancel := s.backend.withResponseTimeout(ctx, 0, maxResponseGap)
	defer cancel()
	var response model.OffsetsAnswer
	payload, err := json.Marshal(request)
	if err == nil {
		err = s.backend.requestOnce(ctx, s.subject(protocol.VerbSeek), payload, &response)
	}
	if err != nil {
		s.backend.cfg.log.Debug("a seek failed; it will be retried", "group", s.group, "error", err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, o := range response.Offsets {
		if o.Error == nil {
			delete(s.moved, TopicPartition{o.Topic, o.Partition})
		}
	}
}

func (s *natsGroupSession) refresh() {}

// leave gives up the assigned partitions, and leaves the group. A static member reports that it may return.
func (s *natsGroupSession) leave(ctx context.Context) error {
	defer s.requester.close()
	s.mu.Lock()
	owned, giveUp := s.owned(), s.listener.partitionsRevoked
	if s.rejectedEpoch == s.memberEpoch {
		giveUp = s.listener.partitionsLost
	}
	s.mu.Unlock()
	stop := s.keepAlive()
	ctx, cancel := revokeBeforeLeaving(ctx, func() { giveUp(owned) })
	defer cancel()
	stop()
	return s.sendLeave(ctx)
}

func (s *natsGroupSession) leaveAgain(ctx context.Context) error {
	if !s.answered { // an outage must not leave a retry behind for each attempt to join
		return nil
	}
	return s.sendLeave(ctx)
}

func (s *natsGroupSession) sendLeave(ctx context.Context) error {
	operation := "leaving group " + s.group
	request := model.LeaveRequest{Member: s.memberID, Returns: s.cfg.instanceID != ""}
	var status model.Status
	err := s.backend.request(ctx, operation, s.subject(protocol.VerbLeave), request, &status)
	if errors.Is(err, ErrUnknownMember) || errors.Is(err, ErrUnknownGroup) {
		return nil // it was removed already, or never joined
	}
	return err
}

func (s *natsGroupSession) stableOffsets(ctx context.Context, partitions []TopicPartition) (map[TopicPartition]committedOffset, error) {
	operation := "looking up the offsets of group " + s.group
	var d model.Description
	err := s.backend.request(ctx, operation, s.subject(protocol.VerbDescribe), model.DescribeRequest{Stable: true}, &d)
	if err == nil && d.Error != nil {
		err = fromProtocolError(operation, d.Error)
	}
	switch {
	case errors.Is(err, ErrUnknownGroup): // the node has not heard of the group yet
		return nil, nil
	case err != nil:
		return nil, err
	}
	offsets := map[TopicPartition]committedOffset{}
	for _, tp := range partitions {
		offsets[tp] = committedOffset{Offset: -1}
	}
	for _, o := range d.Offsets {
		tp := TopicPartition{o.Topic, o.Partition}
		switch _, wanted := offsets[tp]; {
		case !wanted:
		case o.Error == nil:
			offsets[tp] = committedOffset{Offset: o.Offset, Metadata: o.Metadata}
		case errors.Is(o.Error, kerr.UnstableOffsetCommit):
			delete(offsets, tp)
		default:
			return nil, fromProtocolError(operation, o.Error)
		}
	}
	return offsets, nil
}
