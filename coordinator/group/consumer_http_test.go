package group

import (
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
)

func TestHTTPMemberExpiresWithItsNode(t *testing.T) {
	node, restarted := metadatatest.Node(2, ""), metadatatest.Node(2, "")
	restarted.Incarnation = "next"
	overHTTP := msg.HTTPMemberID([16]byte{1}, &node.Registration)
	fence := func(s *coreTest) { s.apply(metadata.NodeFenced{Node: 2}) }
	heartbeat := func(s *coreTest, id string) {
		s.core.Handle(&msg.HeartbeatConsumer{Group: "g", MemberID: id, Topics: []string{"t"}, Owned: []msg.AssignedTopic{},
			RebalanceTimeout: time.Minute}, s.now)
		s.print()
	}
	for name, c := range map[string]struct {
		id    string
		event func(*coreTest)
		want  time.Duration
	}{
		"the node is fenced":     {overHTTP, fence, 8 * time.Second},
		"the node has restarted": {overHTTP, func(s *coreTest) { s.apply(restarted) }, 8 * time.Second},
		"the node is fenced late": {overHTTP, func(s *coreTest) {
			s.advance(20 * time.Second)
			fence(s)
		}, 21 * time.Second},
		"the coordinator has failed over": {overHTTP, func(s *coreTest) {
			fence(s)
			s.reload(s.log)
		}, 8 * time.Second},
		"a fenced node sends a heartbeat": {overHTTP, func(s *coreTest) {
			fence(s)
			s.advance(5 * time.Second)
			heartbeat(s, overHTTP)
		}, 13 * time.Second},
		"the node is only slow":      {overHTTP, func(*coreTest) {}, 45 * time.Second},
		"a member of release 0.6.0":  {"http-0123456789abcdef0123456789abcdef", fence, 45 * time.Second},
		"a client has chosen the id": {"http-worker@host", fence, 45 * time.Second},
	} {
		s := newCoreTest(t)
		s.topic("t", 1)
		s.apply(node)
		heartbeat(s, c.id)
		c.event(s)
		for s.core.groups["g"].kind.size() > 0 && s.now.Sub(startTime) < time.Minute {
			s.advance(time.Second)
		}
		if got := s.now.Sub(startTime); got != c.want {
			t.Errorf("%s: got the member removed after %v, want %v", name, got, c.want)
		}
	}
}
