package kafka

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/leaders"
)

func TestLegacyClientsAreRecognizedByTheirProtocol(t *testing.T) {
	for name, tt := range map[string]struct {
		requests []kmsg.Request
		want     bool
	}{
		"kafka-go's transport":  {[]kmsg.Request{newAPIVersionsRequest(0), newMetadataRequest(8)}, true},
		"a member with kafkajs": {[]kmsg.Request{&kmsg.HeartbeatRequest{Version: 3}}, true},
		"a named library":       {[]kmsg.Request{newAPIVersionsRequest(3), &kmsg.HeartbeatRequest{Version: 3}}, false},
		"flexible versions":     {[]kmsg.Request{newMetadataRequest(9), &kmsg.HeartbeatRequest{Version: 4}}, false},
		"a health check":        {[]kmsg.Request{newAPIVersionsRequest(0)}, false},
	} {
		s, addr := newTestEnv(t).startServer()
		c := dial(t, addr)
		for _, req := range tt.requests {
			c.send(req)
			c.receive()
		}
		if got := s.HasLegacyClients(); got != tt.want {
			t.Errorf("%s: got %v, want %v", name, got, tt.want)
		}
	}
}

func TestFormerCoordinatorForwardsCommitsOfLegacyMembers(t *testing.T) {
	for name, tt := range map[string]struct {
		version      int16
		member       string
		remote, want error
	}{
		"accepted":         {2, "m", nil, nil},
		"rejected":         {2, "m", kerr.IllegalGeneration, kerr.IllegalGeneration},
		"lost":             {2, "m", kerr.UnknownServerError, kerr.NotCoordinator},
		"late":             {2, "m", kerr.RequestTimedOut, kerr.NotCoordinator},
		"no member":        {2, "", nil, kerr.NotCoordinator},
		"no legacy client": {8, "m", nil, kerr.NotCoordinator},
	} {
		env := newFiveNodeEnv(t)
		env.createTopic("t", 1)
		env.setLeader(2, 7, env.createRemoteTopic(msg.OffsetsTopic, 2, 1), 2, 1)
		_, addr := env.startServer(func(o *Options) {
			o.At = func(node msg.NodeID, _ string) msg.Target {
				if node != 2 {
					return failWith(kerr.NotCoordinator)
				}
				return fakeCoordinator(func(m msg.Message) error {
					m.(*msg.CommitOffsets).Answer(tt.remote)
					return nil
				})
			}
		})
		req := &kmsg.OffsetCommitRequest{Version: tt.version, Group: "g", MemberID: tt.member, Generation: 1,
			Topics: []kmsg.OffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 5}}}}}
		if got := roundTrip[*kmsg.OffsetCommitResponse](dial(t, addr), req).Topics[0].Partitions[0].ErrorCode; got != msg.Code(tt.want) {
			t.Errorf("%s: got error %d, want %v", name, got, tt.want)
		}
	}
}

// lateLeader knows the leader of a partition from its second lookup on.
type lateLeader struct {
	*testEnv
	id msg.TopicPartition
}

func (d lateLeader) Leadership(id msg.TopicPartition) (msg.Leadership, bool) {
	l, known := d.testEnv.Leadership(id)
	if id == d.id {
		d.setLeader(3, 8, id, 3)
	}
	return l, known
}

func TestMetadataWaitsForMissingLeaderOnlyForLegacyClients(t *testing.T) {
	for version, want := range map[int16]msg.NodeID{8: 3, 9: msg.NoNode} {
		env := newFiveNodeEnv(t)
		id := env.createRemoteTopic("moving", 2, 3)
		env.setLeader(msg.NoNode, 7, id)
		_, addr := env.startServer(func(o *Options) { o.Directory = lateLeader{env, id} })
		resp := roundTrip[*kmsg.MetadataResponse](dial(t, addr), newMetadataRequest(version, "moving"))
		if got := resp.Topics[0].Partitions[0].Leader; got != want {
			t.Errorf("v%d: got leader %d, want %d", version, got, want)
		}
	}
}

func TestMetadataWaitsOnlyOnceForAPartitionThatStaysOffline(t *testing.T) {
	env := newFiveNodeEnv(t)
	id := env.createRemoteTopic("offline", 2, 3)
	virtual := clock.NewVirtual(time.Now())
	s, _ := env.startServer(func(o *Options) { o.Clock, o.Leaders = virtual, leaders.NewWatch(virtual) })
	for i, step := range []struct {
		epoch int32
		waits bool
	}{{7, true}, {7, false}, {8, true}} {
		env.setLeader(msg.NoNode, step.epoch, id)
		responded := false
		s.awaitMissingLeaders([]msg.TopicPartition{id}, func() { responded = true })
		waits := !responded
		virtual.Advance(2 * electionsTimeout)
		if waits != step.waits || !responded {
			t.Errorf("request %d: got a wait: %t, and a response: %t, want %t and true", i, waits, responded, step.waits)
		}
	}
}

func TestStopWaitsForLibrdkafkaOnceItCommitsOffsetsInATransaction(t *testing.T) {
	for library, want := range map[string]bool{
		"librdkafka 1": true, "confluent-kafka-python 1": true, "wrapper 1-librdkafka-2": true, "apache-kafka-java 1": false,
	} {
		name, version, _ := strings.Cut(library, " ")
		s, addr := newTestEnv(t).startServer()
		c := dial(t, addr)
		c.send(&kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: name, ClientSoftwareVersion: version})
		c.receive()
		before := s.HasLegacyClients()
		c.send(&kmsg.TxnOffsetCommitRequest{Version: 3, TransactionalID: "x", Group: "g"})
		c.receive()
		if after := s.HasLegacyClients(); before || after != want {
			t.Errorf("%s: got %t before the commit and %t after it, want false and %t", library, before, after, want)
		}
	}
}
