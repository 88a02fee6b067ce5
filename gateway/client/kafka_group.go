package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// kafkaGroupSession is a group member with a franz-go client. franz-go's rebalance callbacks run only between two polls
// (BlockRebalanceOnPoll), so the messages of a poll are in the member's queue before their partitions can be given up.
type kafkaGroupSession struct {
	backend        *kafkaBackend
	group          string
	cl             *kgo.Client
	listener       rebalanceListener
	ctx            context.Context // of all requests of cl
	cancelRequests context.CancelFunc

	mu    sync.Mutex // guards owned
	owned map[TopicPartition]bool
}

func (b *kafkaBackend) joinGroup(_ context.Context, group string, topics []string, c groupConfig, listener rebalanceListener) (groupSession,
	error) {
	s := b.newGroupSession(group, listener)
	var err error
	if s.cl, err = b.newKafkaClient(s.options(topics, &c)...); err != nil {
		s.cancelRequests()
		return nil, err
	}
	return s, nil
}

// newGroupSession creates a session that needs a franz-go client.
func (b *kafkaBackend) newGroupSession(group string, listener rebalanceListener) *kafkaGroupSession {
	s := &kafkaGroupSession{backend: b, group: group, listener: listener, owned: map[TopicPartition]bool{}}
	s.ctx, s.cancelRequests = context.WithCancel(context.Background())
	return s
}

// options returns the options of the franz-go client.
func (s *kafkaGroupSession) options(topics []string, c *groupConfig) []kgo.Opt {
	callback := func(f func([]TopicPartition)) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, m map[string][]int32) { f(flattenPartitions(m)) }
	}
	opts := []kgo.Opt{
		kgo.WithContext(s.ctx), kgo.ConsumerGroup(s.group), kgo.ConsumeTopics(topics...),
		kgo.ConsumeStartOffset(kafkaStart(c.start)), kgo.ConsumeResetOffset(kafkaStart(Earliest())),
		kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(), kgo.SessionTimeout(c.sessionTimeout),
		kgo.RebalanceTimeout(c.rebalanceTimeout()),
		kgo.HeartbeatInterval(min(c.sessionTimeout/3, kafkaHeartbeatInterval)),
		kgo.OnPartitionsAssigned(callback(s.addPartitions)),
		kgo.OnPartitionsRevoked(callback(func(all []TopicPartition) { s.listener.partitionsRevoked(s.removePartitions(all)) })),
		kgo.OnPartitionsLost(callback(func(all []TopicPartition) { s.listener.partitionsLost(s.removePartitions(all)) })),
		kgo.FetchMaxBytes(c.maxBytes), kgo.FetchMaxWait(c.maxWait),
	}
	if c.instanceID != "" {
		opts = append(opts, kgo.InstanceID(c.instanceID))
	}
	if c.memberName != "" {
		opts = append(opts, kgo.ClientID(c.memberName))
	}
	if c.copartitioned {
		opts = append(opts, kgo.Balancers(kgo.RangeBalancer()), kgo.Rack("")) // with racks, each topic would be assigned on its own
	}
	if c.readCommitted {
		opts = append(opts, kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	}
	return opts
}

func (s *kafkaGroupSession) addPartitions(partitions []TopicPartition) {
	// In transactions, franz-go does not report every partition that was given up.
	s.listener.partitionsRevoked(s.removePartitions(partitions))
	s.mu.Lock()
	for _, tp := range partitions {
		s.owned[tp] = true
	}
	s.mu.Unlock()
	s.listener.partitionsAssigned(partitions)
}

func (s *kafkaGroupSession) ownedPartitions() []TopicPartition {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.SortedFunc(maps.Keys(s.owned), compareTopicPartitions)
}

// removePartitions records that the member no longer owns these partitions, and returns those that it did own.
func (s *kafkaGroupSession) removePartitions(partitions []TopicPartition) (removed []TopicPartition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, tp := range partitions {
		if s.owned[tp] {
			delete(s.owned, tp)
			removed = append(removed, tp)
		}
	}
	return removed
}

// kafkaHeartbeatInterval is Kafka's default heartbeat interval.
const kafkaHeartbeatInterval = 3 * time.Second

// flattenPartitions returns the partitions, sorted by topic and number.
func flattenPartitions(m map[string][]int32) []TopicPartition {
	var all []TopicPartition
	for topic, partitions := range m {
		for _, p := range partitions {
			all = append(all, TopicPartition{topic, p})
		}
	}
	slices.SortFunc(all, compareTopicPartitions)
	return all
}

func compareTopicPartitions(a, b TopicPartition) int {
	if c := strings.Compare(a.Topic, b.Topic); c != 0 {
		return c
	}
	return int(a.Partition) - int(b.Partition)
}

func (s *kafkaGroupSession) poll(ctx context.Context, maxMessages int, add func([]Message)) error {
	if maxMessages == 0 { // franz-go takes part in rebalances by itself
		<-ctx.Done()
		return ctx.Err()
	}
	fetches := s.cl.PollRecords(ctx, maxMessages)
	defer func() {
		s.cl.AllowRebalance()
		s.resubscribe(deletedTopics(fetches))
	}()
	messages := make([]Message, 0, fetches.NumRecords())
	fetches.EachRecord(func(r *kgo.Record) { messages = append(messages, messageFromRecord(r)) })
	if len(messages) > 0 {
		add(messages)
	}
	if willRejoin(fetches) || deletedTopics(fetches) != nil {
		return ctx.Err()
	}
	return kafkaPollError(ctx, "reading as a member of "+s.group, fetches)
}

// resubscribe makes franz-go forget topics that were deleted, and subscribe to their names again, for topics that were
// or will be created under them. The member loses its partitions of the old topics. They must not be revoked, as that
// would commit their offsets for the new topics.
func (s *kafkaGroupSession) resubscribe(topics []string) {
	if len(topics) == 0 {
		return
	}
	lost := slices.DeleteFunc(s.ownedPartitions(), func(tp TopicPartition) bool { return !slices.Contains(topics, tp.Topic) })
	s.listener.partitionsLost(s.removePartitions(lost))
	s.cl.PurgeTopicsFromConsuming(topics...)
	s.cl.AddConsumeTopics(topics...)
}

// willRejoin reports whether a poll failed only because the member fell out of its group: the coordinator could not
// be reached, or has forgotten the member. franz-go reports that, and joins again by itself. It returns false if the
// group refuses the member.
func willRejoin(fetches kgo.Fetches) bool {
	failures := fetches.Errors()
	for _, f := range failures {
		var sessionErr *kgo.ErrGroupSession
		if !errors.As(f.Err, &sessionErr) {
			return false
		}
		switch brokerErr := (*kerr.Error)(nil); {
		case !errors.As(sessionErr.Err, &brokerErr), brokerErr.Retriable:
		case brokerErr == kerr.RebalanceInProgress, brokerErr == kerr.UnknownMemberID, brokerErr == kerr.IllegalGeneration:
		default:
			return false
		}
	}
	return len(failures) > 0
}

func (s *kafkaGroupSession) commit(ctx context.Context, next map[TopicPartition]int64) error {
	offsets := map[string]map[int32]kgo.EpochOffset{}
	for tp, offset := range next {
		if offsets[tp.Topic] == nil {
			offsets[tp.Topic] = map[int32]kgo.EpochOffset{}
		}
		offsets[tp.Topic][tp.Partition] = kgo.EpochOffset{Epoch: -1, Offset: offset}
	}
	var commitErr error
	s.cl.CommitOffsetsSync(ctx, offsets, func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, response *kmsg.OffsetCommitResponse, err error) {
		commitErr = err
		if err == nil {
			commitErr = commitResponseError(response)
		}
	})
	return wrapError(fmt.Sprintf("committing for group %s", s.group), commitErr)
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

func (s *kafkaGroupSession) pause(partitions []TopicPartition) {
	s.cl.PauseFetchPartitions(groupByTopic(partitions))
}

func (s *kafkaGroupSession) resume(partitions []TopicPartition) {
	s.cl.ResumeFetchPartitions(groupByTopic(partitions))
}

func groupByTopic(partitions []TopicPartition) map[string][]int32 {
	m := map[string][]int32{}
	for _, tp := range partitions {
		m[tp.Topic] = append(m[tp.Topic], tp.Partition)
	}
	return m
}

func (s *kafkaGroupSession) seek(ctx context.Context, tp TopicPartition, to Start) error {
	offsets, err := s.backend.adminClient.Offsets(ctx, tp.Topic, to)
	if err != nil {
		return err
	}
	s.cl.SetOffsets(map[string]map[int32]kgo.EpochOffset{tp.Topic: {tp.Partition: {Epoch: -1, Offset: offsets[tp.Partition]}}})
	return nil
}

func (s *kafkaGroupSession) leave(ctx context.Context) error {
	defer s.cancelRequests()
	defer context.AfterFunc(ctx, s.cancelRequests)() // otherwise closing waits for all outstanding responses
	s.cl.AllowRebalance()
	err := s.cl.LeaveGroupContext(ctx)
	s.cl.CloseAllowingRebalance()
	// Close starts a goroutine that leaves again, and ends with a poll. If that comes first, it blocks the goroutine forever.
	s.cl.AllowRebalance()
	return wrapError("leaving group "+s.group, err)
}
