package kafka

import (
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func newMetadataRequest(version int16, names ...string) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	req.Version = version
	req.Topics = []kmsg.MetadataRequestTopic{}
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: kmsg.StringPtr(name)})
	}
	return req
}

func TestMetadataInEveryVersion(t *testing.T) {
	env := newTestEnv(t)
	env.registerNode(2, "", 9192)
	p := env.createTopic("topic", 2)[1]
	p.state.Leader, p.state.Epoch = msg.NoNode, 4
	env.createTopic(msg.OffsetsTopic, 1)
	_, addr := env.startServer()
	c := dial(t, addr)
	for version := int16(0); version <= 13; version++ {
		resp := roundTrip[*kmsg.MetadataResponse](c, newMetadataRequest(version, "topic"))
		if len(resp.Brokers) != 2 || resp.Brokers[0].NodeID != 1 || resp.Brokers[0].Host != "127.0.0.1" || resp.Brokers[1].Port != 9192 {
			t.Errorf("v%d: nodes %+v", version, resp.Brokers)
		}
		if version >= 1 && resp.ControllerID != 1 || version >= 2 && *resp.ClusterID != metadatatest.ClusterID {
			t.Errorf("v%d: controller %d, cluster %v", version, resp.ControllerID, resp.ClusterID)
		}
		topic := resp.Topics[0]
		if topic.ErrorCode != 0 || *topic.Topic != "topic" || len(topic.Partitions) != 2 || version >= 10 &&
			topic.TopicID != topicID("topic") {
			t.Errorf("v%d: topic %+v", version, topic)
		}
		led, lost := topic.Partitions[0], topic.Partitions[1]
		if led.ErrorCode != 0 || led.Leader != 1 || version >= 7 && led.LeaderEpoch != 3 || len(led.Replicas) != 1 || len(led.ISR) != 1 {
			t.Errorf("v%d: partition 0 %+v", version, led)
		}
		if lost.ErrorCode != kerr.LeaderNotAvailable.Code || lost.Leader != -1 {
			t.Errorf("v%d: partition 1, which has no leader: %+v", version, lost)
		}
	}
}

func TestMetadataReturnsRequestedTopics(t *testing.T) {
	env := newTestEnv(t)
	env.createTopic("topic", 1)
	env.createTopic(msg.OffsetsTopic, 1)
	_, addr := env.startServer()
	c := dial(t, addr)
	null := func(version int16) *kmsg.MetadataRequest {
		req := newMetadataRequest(version)
		req.Topics = nil
		return req
	}
	byID := func(version int16, name string) *kmsg.MetadataRequest {
		req := newMetadataRequest(version)
		req.Topics = []kmsg.MetadataRequestTopic{{TopicID: topicID(name)}}
		return req
	}
	unnamed := newMetadataRequest(12)
	unnamed.Topics = []kmsg.MetadataRequestTopic{{}}
	for _, tt := range []struct {
		name string
		req  *kmsg.MetadataRequest
		want string
	}{
		{"v0, none means all", newMetadataRequest(0), "__consumer_offsets topic"},
		{"v1, none means none", newMetadataRequest(1), ""},
		{"null means all", null(1), "__consumer_offsets topic"},
		{"null means all in flexible versions", null(12), "__consumer_offsets topic"},
		{"an unknown topic", newMetadataRequest(12, "nowhere"), "nowhere!3"},
		{"invalid names", newMetadataRequest(12, "a b", "", "..", strings.Repeat("x", 250)),
			"a b!17 !17 ..!17 " + strings.Repeat("x", 250) + "!17"},
		{"repeated names", newMetadataRequest(12, "topic", "nowhere", "topic", "nowhere", "topic"), "topic nowhere!3"},
		{"by id", byID(12, "topic"), "topic"},
		{"by an unknown id", byID(12, "nowhere"), "null!100"},
		{"by id before v12", byID(10, "topic"), "!42"},
		{"neither name nor id", unnamed, "!42"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			tt.req.AllowAutoTopicCreation = false
			var got []string
			for _, topic := range roundTrip[*kmsg.MetadataResponse](c, tt.req).Topics {
				s := "null"
				if topic.Topic != nil {
					s = *topic.Topic
				}
				if topic.ErrorCode != 0 {
					s += "!" + strconv.Itoa(int(topic.ErrorCode))
				}
				if tt.req.Version > 0 && topic.IsInternal != strings.HasPrefix(s, "_") {
					t.Errorf("%s: internal is %v", s, topic.IsInternal)
				}
				got = append(got, s)
			}
			if strings.Join(got, " ") != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
	if env.controllerRequests() != 0 {
		t.Error("the controller was asked")
	}
}

func TestMetadataReturnsAuthorizedOperations(t *testing.T) {
	env := newTestEnv(t)
	env.createTopic("topic", 1)
	_, addr := env.startServer()
	c := dial(t, addr)
	req := newMetadataRequest(9, "topic")
	if resp := roundTrip[*kmsg.MetadataResponse](c, req); resp.AuthorizedOperations != math.MinInt32 ||
		resp.Topics[0].AuthorizedOperations != math.MinInt32 {
		t.Errorf("operations that were not asked for: %d, %d", resp.AuthorizedOperations, resp.Topics[0].AuthorizedOperations)
	}
	req.IncludeClusterAuthorizedOperations, req.IncludeTopicAuthorizedOperations = true, true
	if resp := roundTrip[*kmsg.MetadataResponse](c, req); resp.AuthorizedOperations != 8096 || resp.Topics[0].AuthorizedOperations != 3576 {
		t.Errorf("operations: got %d, %d; Kafka without ACLs says 8096, 3576", resp.AuthorizedOperations,
			resp.Topics[0].AuthorizedOperations)
	}
}

func TestMetadataCreatesTopicsIfAllowed(t *testing.T) {
	env := newTestEnv(t)
	_, addr := env.startServer()
	c := dial(t, addr)
	for _, tt := range []struct {
		name    string
		version int16
		allow   bool
		enable  string // auto.create.topics.enable
		refuse  error
		want    int16
	}{
		{"made", 4, true, "true", nil, 0},
		{"made-by-old-clients", 1, false, "true", nil, 0},
		{"not-allowed", 4, false, "true", nil, kerr.UnknownTopicOrPartition.Code},
		{"not-enabled", 4, true, "false", nil, kerr.UnknownTopicOrPartition.Code},
		{"refused", 4, true, "true", kerr.InvalidReplicationFactor, kerr.InvalidReplicationFactor.Code},
		{"not a name", 4, true, "true", nil, kerr.InvalidTopicException.Code},
	} {
		env.apply(metadata.SetConfig(msg.BrokerResource, "", "auto.create.topics.enable", tt.enable))
		env.mu.Lock()
		env.controllerErr = tt.refuse
		env.mu.Unlock()
		req := newMetadataRequest(tt.version, tt.name)
		req.AllowAutoTopicCreation = tt.allow
		got := roundTrip[*kmsg.MetadataResponse](c, req).Topics[0]
		if got.ErrorCode != tt.want || tt.want == 0 && (len(got.Partitions) != 1 || got.Partitions[0].Leader != 1) {
			t.Errorf("%s: got %+v, want error %d", tt.name, got, tt.want)
		}
	}
}

// Monitoring tools read the offsets topic, possibly before the first group exists.
func TestMetadataCreatesNoInternalTopicExceptOffsets(t *testing.T) {
	env := newTestEnv(t)
	_, addr := env.startServer()
	c := dial(t, addr)
	req := newMetadataRequest(4, msg.OffsetsTopic, "__transaction_state", "mine")
	req.AllowAutoTopicCreation = true
	got := roundTrip[*kmsg.MetadataResponse](c, req).Topics
	for i, want := range []int16{0, kerr.UnknownTopicOrPartition.Code, 0} {
		if got[i].ErrorCode != want {
			t.Errorf("%s: error %d, want %d", *got[i].Topic, got[i].ErrorCode, want)
		}
	}
}
