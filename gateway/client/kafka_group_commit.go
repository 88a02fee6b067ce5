package client

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// franz-go holds commits back while it joins, which lasts until the slowest member has joined, or a dead one's session has expired. The
// member handles messages meanwhile and may have to stop, and the coordinator accepts its commits. So it then sends them itself.

// JoinGroupMetadata is called before each JoinGroup, when no commit of franz-go is in flight.
func (d lossDetector) JoinGroupMetadata(topics []string, assigned map[string][]int32, generation int32) []byte {
	s := d.session
	s.mu.Lock()
	s.endSettled()
	s.mu.Unlock()
	return d.GroupBalancer.JoinGroupMetadata(topics, assigned, generation)
}

// settle is called when a join is over.
func (s *kafkaGroupSession) settle() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.settled, s.endSettled = context.WithCancel(context.Background())
}

// noteTopicIDs keeps the ids under which topics are read, so that no commit reaches a later topic of the same name.
func (s *kafkaGroupSession) noteTopicIDs(fetches kgo.Fetches) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, f := range fetches {
		for _, t := range f.Topics {
			if t.TopicID != [16]byte{} {
				s.topicIDs[t.Topic] = t.TopicID
			}
		}
	}
}

func (s *kafkaGroupSession) commit(ctx context.Context, next map[TopicPartition]int64) error {
	for {
		s.mu.Lock()
		settled := s.settled
		s.mu.Unlock()
		var err error
		if settled.Err() == nil {
			err = s.commitBeforeJoin(ctx, settled, next)
		} else {
			err = s.commitDuringJoin(ctx, next)
		}
		if !errors.Is(err, errJoining) {
			return wrapError("committing for group "+s.group, err)
		}
		if !sleepRealTime(ctx, minRejoinBackoff) {
			return wrapError("committing for group "+s.group, ctx.Err())
		}
	}
}

// errJoining means that a commit has to be repeated.
var errJoining = errors.New("the member is joining its group")

// commitBeforeJoin commits with franz-go, unless settled ends first.
func (s *kafkaGroupSession) commitBeforeJoin(ctx, settled context.Context, next map[TopicPartition]int64) (err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer context.AfterFunc(settled, func() { cancel(errJoining) })()
	checked := kgo.PreCommitFnContext(ctx, func(q *kmsg.OffsetCommitRequest) error { return s.checkID(q.MemberID) })
	s.cl.CommitOffsetsSync(checked, epochOffsets(next),
		func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, response *kmsg.OffsetCommitResponse, failure error) {
			err = failure
			if err == nil {
				err = commitResponseError(response)
			}
		})
	if errors.Is(err, context.Canceled) && errors.Is(context.Cause(ctx), errJoining) {
		return errJoining
	}
	return err
}

func (s *kafkaGroupSession) commitDuringJoin(ctx context.Context, next map[TopicPartition]int64) error {
	q := kmsg.NewPtrOffsetCommitRequest()
	q.Group, q.InstanceID = s.group, s.instanceID
	q.MemberID, q.Generation = s.cl.GroupMetadata()
	if err := s.checkID(q.MemberID); err != nil {
		return err
	}
	for topic, partitions := range epochOffsets(next) {
		s.mu.Lock()
		id, known := s.topicIDs[topic]
		s.mu.Unlock()
		if !known { // nothing of it was handled, so this is a start, which can wait
			return errJoining
		}
		t := kmsg.OffsetCommitRequestTopic{Topic: topic, TopicID: id}
		for partition, o := range partitions {
			t.Partitions = append(t.Partitions,
				kmsg.OffsetCommitRequestTopicPartition{Partition: partition, Offset: o.Offset, LeaderEpoch: -1, Metadata: &q.MemberID})
		}
		q.Topics = append(q.Topics, t)
	}
	response, err := q.RequestWith(ctx, s.cl)
	if err == nil {
		err = commitResponseError(response)
	}
	if errors.Is(err, kerr.RebalanceInProgress) || errors.Is(err, kerr.IllegalGeneration) { // the next generation is beginning
		return errJoining
	}
	return err
}

func commitResponseError(response *kmsg.OffsetCommitResponse) error {
	for _, t := range response.Topics {
		for _, p := range t.Partitions {
			if err := kerr.ErrorForCode(p.ErrorCode); err != nil {
				return err
			}
		}
	}
	return nil
}
