package kafka

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/test/poll"
)

// newFiveNodeEnv returns the environment of node 1 in a cluster of five. Node 4 is fenced, and node 5 does not have
// the clients' listener.
func newFiveNodeEnv(t *testing.T) *testEnv {
	env := newTestEnv(t)
	env.registerNode(2, "", 9192)
	env.registerNode(3, "", 9292)
	env.registerNode(4, "", 9392)
	env.apply(metadata.NodeFenced{Node: 4}, metadatatest.Node(5, ""))
	return env
}

func TestMetadataReportsRemoteLeaders(t *testing.T) {
	env := newFiveNodeEnv(t)
	env.setLeader(2, 7, env.createRemoteTopic("led", 2, 3), 2, 3)
	env.createRemoteTopic("new", 2, 3)
	env.setLeader(msg.NoNode, 7, env.createRemoteTopic("lost", 2, 3), 3)
	env.setLeader(4, 7, env.createRemoteTopic("fenced", 4, 2), 4, 2)
	env.setLeader(5, 7, env.createRemoteTopic("unreachable", 5, 2), 5, 2)
	env.setLeader(1, 7, env.createRemoteTopic("circle", 1, 2), 2)
	_, addr := env.startServer()
	c := dial(t, addr)
	for _, tt := range []struct {
		topic         string
		err           *kerr.Error
		leader, epoch int32
		offline       []int32
	}{
		{"led", nil, 2, 7, nil},
		{"new", kerr.LeaderNotAvailable, -1, -1, nil},
		{"lost", kerr.LeaderNotAvailable, -1, 7, nil},
		{"fenced", kerr.LeaderNotAvailable, -1, 7, []int32{4}},
		{"unreachable", kerr.ListenerNotFound, -1, 7, []int32{5}},
		{"circle", kerr.LeaderNotAvailable, -1, 7, nil}, // this node is the last known leader, but does not host the partition
	} {
		t.Run(tt.topic, func(t *testing.T) {
			var want int16
			if tt.err != nil {
				want = tt.err.Code
			}
			got := roundTrip[*kmsg.MetadataResponse](c, newMetadataRequest(13, tt.topic)).Topics[0].Partitions[0]
			if got.ErrorCode != want || got.Leader != tt.leader || got.LeaderEpoch != tt.epoch ||
				!slices.Equal(got.OfflineReplicas, tt.offline) || len(got.Replicas) != 2 {
				t.Errorf("Metadata: %+v", got)
			}
			req := kmsg.NewPtrDescribeTopicPartitionsRequest()
			req.Topics = []kmsg.DescribeTopicPartitionsRequestTopic{{Topic: tt.topic}}
			p := roundTrip[*kmsg.DescribeTopicPartitionsResponse](c, req).Topics[0].Partitions[0]
			if p.ErrorCode != want || p.LeaderID != tt.leader || p.LeaderEpoch != tt.epoch ||
				!slices.Equal(p.OfflineReplicas, tt.offline) || len(p.Replicas) != 2 || !slices.Equal(p.ISR, got.ISR) {
				t.Errorf("DescribeTopicPartitions: %+v", p)
			}
		})
	}
	if got := roundTrip[*kmsg.MetadataResponse](c, newMetadataRequest(5, "unreachable")).
		Topics[0].Partitions[0]; got.ErrorCode != kerr.LeaderNotAvailable.Code {
		t.Errorf("before version 6, a leader out of reach is error %d", got.ErrorCode)
	}
}

func TestMetadataListsAliveNodes(t *testing.T) {
	env := newFiveNodeEnv(t)
	_, addr := env.startServer()
	c := dial(t, addr)
	for _, tt := range []struct {
		name       string
		leads      msg.NodeID // leader of the metadata log
		controller int32
	}{
		{"another node", 2, 2},
		{"none", msg.NoNode, 1},
		{"a fenced node", 4, 1},
		{"this node, which does not lead any more", 1, 1},
	} {
		env.setLeader(tt.leads, 3, metadataLog)
		resp := roundTrip[*kmsg.MetadataResponse](c, newMetadataRequest(12))
		var nodes []int32
		for _, b := range resp.Brokers {
			nodes = append(nodes, b.NodeID)
		}
		if resp.ControllerID != tt.controller || !slices.Equal(nodes, []int32{1, 2, 3}) {
			t.Errorf("%s leads the metadata log: Metadata returned controller %d, nodes %v", tt.name, resp.ControllerID, nodes)
		}
		req := kmsg.NewPtrDescribeClusterRequest()
		req.EndpointType = 1
		for _, fenced := range []bool{false, true} {
			req.Version, req.IncludeFencedBrokers = 2, fenced
			resp := roundTrip[*kmsg.DescribeClusterResponse](c, req)
			nodes, want := []int32{}, []int32{1, 2, 3}
			if fenced {
				want = append(want, 4)
			}
			for _, b := range resp.Brokers {
				nodes = append(nodes, b.NodeID)
				if b.IsFenced != (b.NodeID == 4) {
					t.Errorf("node %d: fenced is %v", b.NodeID, b.IsFenced)
				}
			}
			if resp.ControllerID != tt.controller || !slices.Equal(nodes, want) {
				t.Errorf("%s leads the metadata log: DescribeCluster returned controller %d, nodes %v, want %d, %v", tt.name,
					resp.ControllerID, nodes, tt.controller, want)
			}
		}
	}
}

// Partitions that this node does not host, or whose leader lease has expired, fail in every API. The answers name the
// leader where the protocol allows it.
func TestRequestsFailWithoutActiveLeadership(t *testing.T) {
	env := newFiveNodeEnv(t)
	env.setLeader(2, 7, env.createRemoteTopic("topic", 2, 3), 2, 3)
	expired := env.createTopic("slept", 1)[0]
	expired.append("a")
	expired.state.Lease = fixedLease(time.Now().Add(-time.Millisecond))
	leading := env.createTopic("awake", 1)[0]
	leading.state.Lease = fixedLease(time.Now().Add(time.Hour))
	_, addr := env.startServer()
	c := dial(t, addr)
	for _, tt := range []struct {
		topic         string
		want          int16
		leader, epoch int32
		nodes         int
	}{
		{"topic", kerr.NotLeaderForPartition.Code, 2, 7, 1},
		{"slept", kerr.NotLeaderForPartition.Code, -1, 3, 0},
		{"awake", 0, -1, -1, 0},
	} {
		produced := roundTrip[*kmsg.ProduceResponse](c, newProduceRequest(10, tt.topic, 0, -1, newBatch("a")))
		p := onlyProduced(t, produced)
		if p.ErrorCode != tt.want || p.CurrentLeader.LeaderID != tt.leader || p.CurrentLeader.LeaderEpoch != tt.epoch ||
			len(produced.Brokers) != tt.nodes {
			t.Errorf("Produce to %s: %+v, nodes %v", tt.topic, p, produced.Brokers)
		}
		req := newFetchRequest(16, tt.topic, 0, 0)
		fetched := roundTrip[*kmsg.FetchResponse](c, req)
		f := onlyFetched(t, fetched)
		if f.ErrorCode != tt.want || f.CurrentLeader.LeaderID != tt.leader || f.CurrentLeader.LeaderEpoch != tt.epoch ||
			len(fetched.Brokers) != tt.nodes {
			t.Errorf("Fetch from %s: %+v, nodes %v", tt.topic, f, fetched.Brokers)
		}
		if tt.nodes == 1 && (fetched.Brokers[0].Port != 9192 || produced.Brokers[0].Port != 9192) {
			t.Errorf("the leader's address: %+v, %+v", fetched.Brokers, produced.Brokers)
		}
		listed := roundTrip[*kmsg.ListOffsetsResponse](c, newListOffsetsRequest(9, tt.topic, 0, -1, -1, 0))
		if got := listed.Topics[0].Partitions[0].ErrorCode; got != tt.want {
			t.Errorf("ListOffsets of %s: error %d", tt.topic, got)
		}
		ends := kmsg.NewPtrOffsetForLeaderEpochRequest()
		ends.Version = 4
		ends.Topics = []kmsg.OffsetForLeaderEpochRequestTopic{{Topic: tt.topic,
			Partitions: []kmsg.OffsetForLeaderEpochRequestTopicPartition{{CurrentLeaderEpoch: -1, LeaderEpoch: 3}}}}
		if got := roundTrip[*kmsg.OffsetForLeaderEpochResponse](c, ends).Topics[0].Partitions[0].ErrorCode; got != tt.want {
			t.Errorf("OffsetForLeaderEpoch of %s: error %d", tt.topic, got)
		}
		deleted := kmsg.NewPtrDeleteRecordsRequest()
		deleted.Version, deleted.TimeoutMillis = 2, 1000
		deleted.Topics = []kmsg.DeleteRecordsRequestTopic{{Topic: tt.topic,
			Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: -1}}}}
		if got := roundTrip[*kmsg.DeleteRecordsResponse](c, deleted).Topics[0].Partitions[0].ErrorCode; got != tt.want {
			t.Errorf("DeleteRecords of %s: error %d", tt.topic, got)
		}
	}
}

// After the loss of a leader's node, Metadata waits for the new leader, for a bounded time.
func TestMetadataWaitsForNewLeader(t *testing.T) {
	env := newFiveNodeEnv(t)
	id := env.createRemoteTopic("led", 2, 3)
	var since atomic.Pointer[time.Time]
	lostAt := func(at time.Time) { since.Store(&at) }
	_, addr := env.startServer(func(o *Options) {
		o.Lost = func(node msg.NodeID) (time.Time, bool) { return *since.Load(), node == 2 }
	})
	leader := func() int32 {
		return roundTrip[*kmsg.MetadataResponse](dial(t, addr), newMetadataRequest(12, "led")).Topics[0].Partitions[0].Leader
	}
	env.setLeader(2, 7, id, 2, 3)
	if lostAt(time.Now().Add(50*time.Millisecond - electionsTimeout)); leader() != 2 {
		t.Error("without a new leader, Metadata must return the last known one")
	}
	lostAt(time.Now())
	time.AfterFunc(50*time.Millisecond, func() { env.setLeader(3, 8, id, 3) })
	if got := leader(); got != 3 {
		t.Errorf("Metadata returned leader %d, want 3", got)
	}
}

// A client that needs one partition does not wait for all idle ones of its topic. It must not try to reach a node that has
// ended.
func TestMetadataDoesNotWaitForIdlePartitions(t *testing.T) {
	env := newFiveNodeEnv(t)
	id := env.createRemoteTopic("idle", 2, 3)
	env.setLeader(2, 7, id, 2, 3)
	lost := time.Now().Add(time.Hour) // so that nothing else ends the wait
	_, addr := env.startServer(func(o *Options) {
		o.Lost = func(node msg.NodeID) (time.Time, bool) { return lost, node == 2 }
		o.Silent = func(msg.NodeID) bool { return false }
		o.Quiet = func(tp msg.TopicPartition) bool { return tp == id }
	})
	p := roundTrip[*kmsg.MetadataResponse](dial(t, addr), newMetadataRequest(12, "idle")).Topics[0].Partitions[0]
	if p.Leader != -1 || p.ErrorCode != kerr.LeaderNotAvailable.Code {
		t.Errorf("Metadata returned leader %d and error %d, want -1 and %d", p.Leader, p.ErrorCode, kerr.LeaderNotAvailable.Code)
	}
}

// Clients get an answer that names the new leader. If they were rejected at once, some would look for the leader only
// after seconds.
func TestClientsWaitWhileLeadershipMoves(t *testing.T) {
	env := newFiveNodeEnv(t)
	p := env.createTopic("moving", 1)[0]
	p.holdAppends, p.appendErr = true, kerr.NotLeaderForPartition
	p.state.Role, p.state.Leader, p.state.Lease = msg.Follower, msg.NoNode, movingLease{}
	_, addr := env.startServer()
	producer, consumer := dial(t, addr), dial(t, addr)
	// the version before fetching from followers
	produce, fetch := newProduceRequest(10, "moving", 0, -1, newBatch("a")), newFetchRequest(10, "moving", 0, 0)
	fetch.MaxWaitMillis, fetch.MinBytes = 10_000, 1
	producer.send(produce)
	consumer.send(fetch)
	poll.NoError(t, func() error {
		return poll.Want(p.waiterCount() > 0 && p.receivedAppends() > 0,
			"%d fetches and %d appends have arrived, want one of each", p.waiterCount(), p.receivedAppends())
	})
	id := msg.TopicPartition{Topic: topicID("moving")}
	env.setLeader(1, 3, id, 1) // as announced before the move
	if got := roundTrip[*kmsg.MetadataResponse](dial(t, addr), newMetadataRequest(12, "moving")).Topics[0].Partitions[0]; got.Leader != 1 ||
		got.ErrorCode != 0 {
		t.Errorf("Metadata: %+v", got)
	}
	env.setLeader(2, 7, id, 2)
	p.update(func(p *fakePartition) { p.state.Leader, p.state.Epoch, p.state.Lease = 2, 7, nil })
	p.answerHeld()
	_, body := producer.receive()
	if got := onlyProduced(t, decodeReply[*kmsg.ProduceResponse](t, produce, body)); got.ErrorCode != kerr.NotLeaderForPartition.Code ||
		got.CurrentLeader.LeaderID != 2 {
		t.Errorf("the producer got %+v, want NOT_LEADER_OR_FOLLOWER with leader 2", got)
	}
	_, body = consumer.receive()
	if got := onlyFetched(t, decodeReply[*kmsg.FetchResponse](t, fetch, body)); got.ErrorCode != kerr.NotLeaderForPartition.Code {
		t.Errorf("the consumer got %+v, want NOT_LEADER_OR_FOLLOWER", got)
	}
}

// movingLease is the lease of a partition whose leadership is moving.
type movingLease struct{ fixedLease }

func (movingLease) Moves() bool { return true }

func TestAwaitLeadersWaitsForRemoteLeaders(t *testing.T) {
	env := newFiveNodeEnv(t)
	tp := env.createRemoteTopic("new", 2, 3)
	virtual := clock.NewVirtual(time.Unix(1_000_000, 0))
	watch := leaders.NewWatch(virtual)
	s, _ := env.startServer(func(o *Options) { o.Clock, o.Leaders = virtual, watch })
	known := false
	s.Broker.AwaitLeaders([]msg.TopicID{tp.Topic}, func() { known = true })
	virtual.Advance(broker.LeadersTimeout / 2)
	if known {
		t.Fatal("it did not wait for the leader")
	}
	env.setLeader(2, 1, tp, 2)
	watch.Changed(tp)
	virtual.Advance(time.Millisecond)
	if !known {
		t.Error("it still waits after the leader was known")
	}
}

// fixedLease is a lease that is never renewed.
type fixedLease time.Time

func (l fixedLease) Until() time.Time { return time.Time(l) }
func (l fixedLease) Moves() bool      { return false }
