package kafka

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker"
)

func sendFindCoordinator(c *client, version int16, kind int8, keys ...string) *kmsg.FindCoordinatorResponse {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.Version, req.CoordinatorKey, req.CoordinatorType, req.CoordinatorKeys = version, keys[0], kind, keys
	return roundTrip[*kmsg.FindCoordinatorResponse](c, req)
}

func TestOnlyGroupsAndTransactionsHaveCoordinators(t *testing.T) {
	_, addr := newTestEnv(t).startServer()
	c := dial(t, addr)
	for version := int16(0); version <= 6; version++ {
		for kind, want := range []*kerr.Error{nil, nil, kerr.CoordinatorNotAvailable, kerr.InvalidRequest} {
			if version == 0 && kind > groupKey {
				continue
			}
			if kind == shareKey && version < 6 {
				want = kerr.InvalidRequest
			}
			code, node := int16(0), msg.NodeID(1)
			if want != nil {
				code, node = want.Code, msg.NoNode
			}
			resp := sendFindCoordinator(c, version, int8(kind), "g", "h")
			if version < 4 && (resp.ErrorCode != code || resp.NodeID != node || len(resp.Coordinators) != 0) {
				t.Errorf("v%d, kind %d: got %+v, want node %d, error %d", version, kind, resp, node, code)
			}
			if version >= 4 && (len(resp.Coordinators) != 2 || resp.Coordinators[1].Key != "h" || resp.Coordinators[1].ErrorCode != code ||
				resp.Coordinators[1].NodeID != node) {
				t.Errorf("v%d, kind %d: got %+v, want two of node %d, error %d", version, kind, resp, node, code)
			}
		}
	}
}

// The first FindCoordinator request creates the offsets topic, and later ones do not create it again.
func TestFindCoordinatorCreatesOffsetsTopicOnce(t *testing.T) {
	env := newTestEnv(t)
	s, addr := env.startServer(func(o *Options) { o.Static = map[string]string{"offsets.topic.num.partitions": "7"} })
	c := dial(t, addr)
	if n := broker.NewInternalTopic(msg.OffsetsTopic, s.Image(), s.configs.Node().Broker(s.Image())); n.Partitions != 7 ||
		n.ReplicationFactor != -1 {
		t.Errorf("got %d partitions with replication factor %d, want 7 with -1, the default", n.Partitions, n.ReplicationFactor)
	}
	sendFindCoordinator(c, 2, groupKey, "g")
	sendFindCoordinator(c, 2, groupKey, "h")
	if _, ok := env.Image().Topic(msg.OffsetsTopic); !ok || env.controllerRequests() != 1 {
		t.Errorf("the controller was asked %d times, and the topic is there: %v; want once, and true", env.controllerRequests(), ok)
	}
}
