package kafka

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
)

// fakeCoordinator replaces the group coordinators of all partitions of the offsets topic.
type fakeCoordinator func(m msg.Message) error

func (c fakeCoordinator) Post(m msg.Message) error {
	defer raceBarrier()
	return c(m)
}

// startWithCoordinator starts a server with a fake coordinator and a topic t, and returns it with a client.
func startWithCoordinator(t *testing.T, c fakeCoordinator) (*Server, *client) {
	env := newTestEnv(t)
	env.createTopic(msg.OffsetsTopic, 3)
	env.createTopic("t", 2)
	s, addr := env.startServer(func(o *Options) {
		at := o.At
		o.At = func(node msg.NodeID, name string) msg.Target {
			if msg.NamesGroupCoordinator(name) {
				return c
			}
			return at(node, name)
		}
	})
	return s, dial(t, addr)
}

// failWith returns a coordinator that rejects every request with err.
func failWith(err error) fakeCoordinator {
	return func(m msg.Message) error {
		m.(msg.Request).Refuse(err)
		return nil
	}
}

func sendHeartbeat(c *client) int16 {
	req := kmsg.NewPtrHeartbeatRequest()
	req.Version, req.Group, req.MemberID = 4, "g", "m"
	return roundTrip[*kmsg.HeartbeatResponse](c, req).ErrorCode
}

func sendLeaveGroup(c *client) int16 {
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Version, req.Group, req.MemberID = 2, "g", "m"
	return roundTrip[*kmsg.LeaveGroupResponse](c, req).ErrorCode
}

// Some clients leave their group when a heartbeat fails with an error that they don't expect.
func TestHeartbeatSucceedsWhileTheCoordinatorLoads(t *testing.T) {
	for _, busy := range []fakeCoordinator{failWith(kerr.CoordinatorLoadInProgress),
		func(msg.Message) error { return msg.ErrMailboxFull }} {
		_, c := startWithCoordinator(t, busy)
		if got := sendHeartbeat(c); got != 0 {
			t.Errorf("got error %d, want none", got)
		}
	}
	_, c := startWithCoordinator(t, failWith(kerr.NotCoordinator))
	if got := sendHeartbeat(c); got != kerr.NotCoordinator.Code {
		t.Errorf("where the coordinator is gone: got error %d, want %v", got, kerr.NotCoordinator)
	}
}

func TestCoordinatorFailuresAreRetriable(t *testing.T) {
	for name, tt := range map[string]struct {
		coordinator fakeCoordinator
		want        *kerr.Error
	}{
		"none here": {func(msg.Message) error { return msg.ErrStopped }, kerr.NotCoordinator},
		"stops":     {failWith(msg.Errorf(kerr.NotLeaderForPartition, "stopping")), kerr.NotCoordinator},
		"is full":   {func(msg.Message) error { return msg.ErrMailboxFull }, kerr.CoordinatorLoadInProgress},
		"loads":     {failWith(msg.Errorf(kerr.CoordinatorLoadInProgress, "loading")), kerr.CoordinatorLoadInProgress},
	} {
		_, c := startWithCoordinator(t, tt.coordinator)
		if got := sendLeaveGroup(c); got != tt.want.Code {
			t.Errorf("%s: answered %d, want %v", name, got, tt.want)
		}
	}
	_, addr := newTestEnv(t).startServer()
	if got := sendHeartbeat(dial(t, addr)); got != kerr.NotCoordinator.Code {
		t.Errorf("without an offsets topic: answered %d", got)
	}
}

func TestShutdownEndsWaitingJoinGroup(t *testing.T) {
	joined := make(chan *msg.JoinGroup, 1)
	s, c := startWithCoordinator(t, func(m msg.Message) error {
		if q, ok := m.(*msg.JoinGroup); ok {
			joined <- q
		}
		return nil
	})
	req := kmsg.NewPtrJoinGroupRequest()
	req.Version, req.Group, req.ProtocolType, req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = 9, "g", "consumer", 10_000, 60_000
	req.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: []byte("x")}}
	c.send(req)
	q := <-joined
	if q.SessionTimeout != 10*time.Second || q.RebalanceTimeout != time.Minute || !q.HandsShake || !q.SkipsAssignment ||
		string(q.Protocols[0].Metadata) != "x" || q.ClientHost != "/127.0.0.1" {
		t.Errorf("the coordinator was asked %+v", q)
	}
	stopped := make(chan error, 1)
	go func() { stopped <- s.Shutdown(context.Background()) }()
	_, body := c.receive()
	resp := req.ResponseKind().(*kmsg.JoinGroupResponse)
	if err := resp.ReadFrom(body[1:]); err != nil || resp.ErrorCode != kerr.NotCoordinator.Code {
		t.Errorf("answered %+v, %v; want NOT_COORDINATOR", resp, err)
	}
	if err := <-stopped; err != nil {
		t.Error(err)
	}
}

// Members may wait for each other for minutes. If they held budget, a large request could not get its share
// meanwhile, and all later requests would wait behind it.
func TestWaitingMembersHoldNoBudget(t *testing.T) {
	waits := make(chan struct{}, 2)
	s, c := startWithCoordinator(t, func(msg.Message) error { waits <- struct{}{}; return nil })
	join := kmsg.NewPtrJoinGroupRequest()
	join.Version, join.Group = 5, "g"
	join.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: make([]byte, 1<<20)}}
	c.send(join)
	<-waits
	other := dial(t, c.RemoteAddr().String())
	sync := kmsg.NewPtrSyncGroupRequest()
	sync.Version, sync.Group = 3, "g"
	other.send(sync)
	<-waits
	poll.Until(t, "the budget", func() bool { return s.requestBudget.InUse() == 0 })
}

func TestOffsetCommitFailsPerPartition(t *testing.T) {
	var received *msg.CommitOffsets
	_, c := startWithCoordinator(t, func(m msg.Message) error {
		received = m.(*msg.CommitOffsets)
		received.Offsets[0].Err = kerr.OffsetMetadataTooLarge
		received.Answer(nil)
		return nil
	})
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Version, req.Group, req.Generation = 9, "g", 7
	for _, name := range []string{"t", "nowhere"} {
		topic := kmsg.NewOffsetCommitRequestTopic()
		topic.Topic = name
		for p := range int32(2) {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: p, Offset: 5, LeaderEpoch: 3})
		}
		req.Topics = append(req.Topics, topic)
	}
	resp := roundTrip[*kmsg.OffsetCommitResponse](c, req)
	for i, want := range []int16{kerr.OffsetMetadataTooLarge.Code, 0, kerr.UnknownTopicOrPartition.Code,
		kerr.UnknownTopicOrPartition.Code} {
		if got := resp.Topics[i/2].Partitions[i%2]; got.ErrorCode != want || got.Partition != int32(i%2) {
			t.Errorf("partition %d of topic %d: %+v, want error %d", i%2, i/2, got, want)
		}
	}
	if received.Epoch != 7 || !received.KnowsEpochs || received.Retention >= 0 || received.Offsets[1].LeaderEpoch != 3 {
		t.Errorf("the coordinator was asked %+v", received)
	}
	_, c = startWithCoordinator(t, failWith(kerr.IllegalGeneration))
	for i, want := range []*kerr.Error{kerr.IllegalGeneration, kerr.UnknownTopicOrPartition} {
		for _, p := range roundTrip[*kmsg.OffsetCommitResponse](c, req).Topics[i].Partitions {
			if p.ErrorCode != want.Code {
				t.Errorf("where the coordinator refuses, %s-%d has error %d, want %v", req.Topics[i].Topic, p.Partition, p.ErrorCode, want)
			}
		}
	}
}

func TestOffsetCommitForUnknownTopicsSkipsCoordinator(t *testing.T) {
	_, c := startWithCoordinator(t, func(m msg.Message) error {
		t.Errorf("the coordinator was asked %+v", m)
		return msg.ErrStopped
	})
	req := kmsg.NewPtrOffsetCommitRequest()
	req.Version, req.Group, req.Generation = 9, "g", 7
	req.Topics = []kmsg.OffsetCommitRequestTopic{{Topic: "nowhere", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: 0}}}}
	if got := roundTrip[*kmsg.OffsetCommitResponse](c, req).Topics[0].Partitions[0].ErrorCode; got != kerr.UnknownTopicOrPartition.Code {
		t.Errorf("got error %d, want %v", got, kerr.UnknownTopicOrPartition)
	}
}

// A deleted topic has no id any more, so answers that identify topics by id omit it.
func TestOffsetFetchByIDOmitsDeletedTopics(t *testing.T) {
	_, c := startWithCoordinator(t, func(m msg.Message) error {
		q := m.(*msg.FetchOffsets)
		q.Offsets = []msg.CommittedOffset{{Topic: "gone", Offset: 3}, {Topic: "t", Offset: 5}}
		q.Answer(nil)
		return nil
	})
	for version, want := range map[int16]int{9: 2, 10: 1} {
		req := kmsg.NewPtrOffsetFetchRequest()
		req.Version, req.Groups = version, []kmsg.OffsetFetchRequestGroup{{Group: "g", MemberEpoch: -1}}
		got := roundTrip[*kmsg.OffsetFetchResponse](c, req).Groups[0].Topics
		if len(got) != want || msg.TopicID(got[len(got)-1].TopicID) != topicID("t") && version == 10 {
			t.Errorf("v%d: got topics %+v, want %d, the last one t", version, got, want)
		}
	}
}

// Offsets of a missing partition could later be taken for those of a new partition with the same number.
func TestOffsetsOfMissingPartitionsAreRejected(t *testing.T) {
	var committed *msg.CommitOffsets
	var deleted *msg.DeleteOffsets
	_, c := startWithCoordinator(t, func(m msg.Message) error {
		switch q := m.(type) {
		case *msg.CommitOffsets:
			committed = q
			q.Answer(nil)
		case *msg.DeleteOffsets:
			deleted = q
			q.Answer(nil)
		}
		return nil
	})
	for _, version := range []int16{9, 10} {
		commit := kmsg.NewPtrOffsetCommitRequest()
		commit.Version, commit.Group, commit.Generation = version, "g", -1
		for p := int32(-1); p <= 2; p++ {
			commit.Topics = append(commit.Topics, kmsg.OffsetCommitRequestTopic{Topic: "t", TopicID: topicID("t"),
				Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Partition: p}}})
		}
		resp := roundTrip[*kmsg.OffsetCommitResponse](c, commit)
		for i, want := range []int16{kerr.UnknownTopicOrPartition.Code, 0, 0, kerr.UnknownTopicOrPartition.Code} {
			if got := resp.Topics[i].Partitions[0].ErrorCode; got != want || (committed.Offsets[i].Err != nil) != (want != 0) {
				t.Errorf("v%d: a commit for partition %d of 2: error %d, want %d", version, i-1, got, want)
			}
		}
	}
	req := kmsg.NewPtrOffsetDeleteRequest()
	req.Group = "g"
	req.Topics = []kmsg.OffsetDeleteRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: 1},
		{Partition: 2}}}}
	resp := roundTrip[*kmsg.OffsetDeleteResponse](c, req)
	if p := resp.Topics[0].Partitions; p[0].ErrorCode != 0 || p[1].ErrorCode != kerr.UnknownTopicOrPartition.Code ||
		deleted.Offsets[1].Err == nil {
		t.Errorf("deleting offsets of partitions 1 and 2 of 2: %+v", p)
	}
}

func TestSyncGroupRequiresProtocolFromVersion5(t *testing.T) {
	_, c := startWithCoordinator(t, func(m msg.Message) error {
		m.(*msg.SyncGroup).Answer(nil)
		return nil
	})
	for _, tt := range []struct {
		version    int16
		kind, name *string
		want       int16
	}{{4, nil, nil, 0}, {5, kmsg.StringPtr("consumer"), kmsg.StringPtr("range"), 0}, {5, nil, kmsg.StringPtr("range"), 23},
		{5, kmsg.StringPtr("consumer"), nil, 23}} {
		req := kmsg.NewPtrSyncGroupRequest()
		req.Version, req.Group, req.MemberID, req.ProtocolType, req.Protocol = tt.version, "g", "m", tt.kind, tt.name
		if got := roundTrip[*kmsg.SyncGroupResponse](c, req).ErrorCode; got != tt.want {
			t.Errorf("v%d, type %v, protocol %v: error %d, want %d", tt.version, tt.kind, tt.name, got, tt.want)
		}
	}
}

func TestOffsetFetchInEveryVersion(t *testing.T) {
	_, c := startWithCoordinator(t, func(m msg.Message) error {
		q := m.(*msg.FetchOffsets)
		if q.All {
			q.Offsets = []msg.CommittedOffset{{Topic: "t"}}
		}
		for i := range q.Offsets {
			q.Offsets[i].Offset, q.Offsets[i].Metadata = 5, "note"
		}
		q.Answer(nil)
		return nil
	})
	for version := int16(1); version <= 10; version++ {
		for _, all := range []bool{false, true} {
			if all && version < 2 {
				continue
			}
			req := kmsg.NewPtrOffsetFetchRequest()
			req.Version, req.Group = version, "g"
			group := kmsg.NewOffsetFetchRequestGroup()
			group.Group = "g"
			if !all {
				req.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0}}}
				group.Topics = []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", TopicID: topicID("t"), Partitions: []int32{0}}}
			}
			req.Groups = append(req.Groups, group)
			resp := roundTrip[*kmsg.OffsetFetchResponse](c, req)
			if version < 8 {
				if p := resp.Topics[0].Partitions[0]; resp.Topics[0].Topic != "t" || p.Offset != 5 || *p.Metadata != "note" {
					t.Errorf("v%d, all %v: %+v", version, all, resp)
				}
				continue
			}
			topic := resp.Groups[0].Topics[0]
			if p := topic.Partitions[0]; p.Offset != 5 || version < 10 && topic.Topic != "t" || version == 10 &&
				msg.TopicID(topic.TopicID) != topicID("t") {
				t.Errorf("v%d, all %v: %+v", version, all, resp)
			}
		}
	}
}

// aiokafka reads only the partitions' errors, and resets the offset of a partition that the response lacks.
func TestOffsetFetchHasCoordinatorErrorsOnEachPartition(t *testing.T) {
	for _, want := range []*kerr.Error{kerr.NotCoordinator, kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable} {
		_, c := startWithCoordinator(t, failWith(msg.Errorf(want, "try again")))
		for version := int16(1); version <= 10; version++ {
			req := kmsg.NewPtrOffsetFetchRequest()
			req.Version, req.Group = version, "g"
			req.Topics = []kmsg.OffsetFetchRequestTopic{{Topic: "t", Partitions: []int32{0, 1}}}
			req.Groups = []kmsg.OffsetFetchRequestGroup{{Group: "g", MemberEpoch: -1,
				Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", TopicID: topicID("t"), Partitions: []int32{0, 1}}}}}
			resp := roundTrip[*kmsg.OffsetFetchResponse](c, req)
			ofGroup, ofPartitions := resp.ErrorCode, []int16{}
			for _, topic := range resp.Topics {
				for _, p := range topic.Partitions {
					ofPartitions = append(ofPartitions, p.ErrorCode)
				}
			}
			for _, group := range resp.Groups {
				ofGroup = group.ErrorCode
				for _, topic := range group.Topics {
					for _, p := range topic.Partitions {
						ofPartitions = append(ofPartitions, p.ErrorCode)
					}
				}
			}
			if version >= 2 && ofGroup != want.Code || !slices.Equal(ofPartitions, []int16{want.Code, want.Code}) {
				t.Errorf("v%d: got error %d for the group and %v for its two partitions, want %d for each", version, ofGroup, ofPartitions,
					want.Code)
			}
		}
	}
}

func TestUnknownGroupIsDeadBeforeVersion6(t *testing.T) {
	_, c := startWithCoordinator(t, failWith(msg.Errorf(kerr.GroupIDNotFound, "no group")))
	for version := int16(0); version <= 6; version++ {
		req := kmsg.NewPtrDescribeGroupsRequest()
		req.Version, req.Groups = version, []string{"g"}
		want := int16(0)
		if version == 6 {
			want = kerr.GroupIDNotFound.Code
		}
		if g := roundTrip[*kmsg.DescribeGroupsResponse](c, req).Groups[0]; g.ErrorCode != want || g.State != "Dead" || g.Group != "g" {
			t.Errorf("v%d: %+v, want Dead with error %d", version, g, want)
		}
	}
}

func TestListGroupsFiltersByStateAndType(t *testing.T) {
	_, c := startWithCoordinator(t, func(m msg.Message) error {
		q := m.(*msg.ListGroups)
		q.Groups = []msg.ListedGroup{{ID: "a", State: "Stable", Type: "classic"}, {ID: "b", State: "Empty", Type: "consumer"}}
		q.Answer(nil)
		return nil
	})
	for _, tt := range []struct {
		states, types []string
		want          string
	}{{nil, nil, "aaabbb"}, {[]string{" stable "}, nil, "aaa"}, {nil, []string{"Consumer"}, "bbb"},
		{[]string{"Empty"}, []string{"classic"}, ""}} {
		req := kmsg.NewPtrListGroupsRequest()
		req.Version, req.StatesFilter, req.TypesFilter = 5, tt.states, tt.types
		got := ""
		for _, g := range roundTrip[*kmsg.ListGroupsResponse](c, req).Groups {
			got += g.Group
		}
		if got != tt.want {
			t.Errorf("states %v, types %v: %q, want %q from three partitions", tt.states, tt.types, got, tt.want)
		}
	}
}

func TestLeaveGroupBeforeVersion3ReturnsTopLevelError(t *testing.T) {
	_, c := startWithCoordinator(t, func(m msg.Message) error {
		q := m.(*msg.LeaveGroup)
		q.Members[0].Err = kerr.UnknownMemberID
		q.Answer(nil)
		return nil
	})
	req := kmsg.NewPtrLeaveGroupRequest()
	req.Version, req.Group, req.MemberID = 2, "g", "m"
	if resp := roundTrip[*kmsg.LeaveGroupResponse](c, req); resp.ErrorCode != kerr.UnknownMemberID.Code {
		t.Errorf("v2: %+v", resp)
	}
	req.Version, req.Members = 5, []kmsg.LeaveGroupRequestMember{{MemberID: "m"}}
	if resp := roundTrip[*kmsg.LeaveGroupResponse](c, req); resp.ErrorCode != 0 || resp.Members[0].ErrorCode != kerr.UnknownMemberID.Code {
		t.Errorf("v5: %+v", resp)
	}
}

func TestConsumerGroupHeartbeatKeepsNullFields(t *testing.T) {
	var received *msg.HeartbeatConsumer
	_, c := startWithCoordinator(t, func(m msg.Message) error {
		received = m.(*msg.HeartbeatConsumer)
		received.NewMemberID, received.NewEpoch, received.Interval = "m", 3, time.Second
		received.Assignment = &[]msg.AssignedTopic{{Topic: topicID("t"), Partitions: []int32{1}}}
		received.Answer(nil)
		return nil
	})
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.MemberEpoch, req.RebalanceTimeoutMillis = 1, "g", "m", 2, -1
	resp := roundTrip[*kmsg.ConsumerGroupHeartbeatResponse](c, req)
	if received.Topics != nil || received.Owned != nil || received.Regex != nil || received.RebalanceTimeout >= 0 || received.Epoch != 2 {
		t.Errorf("the coordinator was asked %+v", received)
	}
	if resp.MemberEpoch != 3 || resp.HeartbeatIntervalMillis != 1000 || len(resp.Assignment.Topics) != 1 ||
		resp.Assignment.Topics[0].Partitions[0] != 1 {
		t.Errorf("answered %+v", resp)
	}
	req.Topics, req.SubscribedTopicNames = []kmsg.ConsumerGroupHeartbeatRequestTopic{}, []string{"t"}
	roundTrip[*kmsg.ConsumerGroupHeartbeatResponse](c, req)
	if received.Owned == nil || len(received.Owned) != 0 || len(received.Topics) != 1 {
		t.Errorf("with an empty list, the coordinator was asked %+v", received)
	}
	req.MemberID = ""
	if resp := roundTrip[*kmsg.ConsumerGroupHeartbeatResponse](c, req); resp.ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("without a member id: %+v", resp)
	}
}

// A client that is rejected asks for the coordinator at once, and must not be sent to the old one again.
func TestOldCoordinatorRejectsOnlyWhenItsTransferHasEnded(t *testing.T) {
	env := newTestEnv(t)
	offsets := env.createTopic(msg.OffsetsTopic, 1)[0]
	lease := &endingTransfer{}
	offsets.state.Lease = lease
	_, addr := env.startServer()
	if got := sendHeartbeat(dial(t, addr)); got != kerr.NotCoordinator.Code || lease.checks.Load() < 2 {
		t.Errorf("got error %d after %d checks of the transfer, want NOT_COORDINATOR after 2", got, lease.checks.Load())
	}
}

// endingTransfer is the lease of a partition whose transfer has ended when it is checked for the second time.
type endingTransfer struct {
	fixedLease
	checks atomic.Int32
}

func (l *endingTransfer) Moves() bool { return l.checks.Add(1) < 2 }
