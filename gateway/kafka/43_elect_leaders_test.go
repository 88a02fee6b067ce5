package kafka

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
)

func newElectLeadersRequest(version int16, kind int8, topics ...string) *kmsg.ElectLeadersRequest {
	req := kmsg.NewPtrElectLeadersRequest()
	req.Version, req.ElectionType, req.TimeoutMillis = version, kind, 10_000
	for _, t := range topics {
		req.Topics = append(req.Topics, kmsg.ElectLeadersRequestTopic{Topic: t, Partitions: []int32{0}})
	}
	return req
}

// electionResults returns an answer as text: each partition with its error code.
func electionResults(resp *kmsg.ElectLeadersResponse) string {
	var all []string
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			all = append(all, fmt.Sprintf("%s-%d:%d", t.Topic, p.Partition, p.ErrorCode))
			if p.ErrorCode != 0 && p.ErrorCode != kerr.ElectionNotNeeded.Code && p.ErrorMessage == nil {
				all = append(all, "without a message")
			}
		}
	}
	return strings.Join(all, " ")
}

func TestElectLeaders(t *testing.T) {
	for _, tt := range []struct {
		name string
		req  *kmsg.ElectLeadersRequest
		want string
	}{
		{"the preferred leader leads", newElectLeadersRequest(2, 0, "well"), "well-0:84"},
		{"another leads", newElectLeadersRequest(2, 0, "turned"), "turned-0:0"},
		{"in the first version", newElectLeadersRequest(0, 0, "turned"), "turned-0:0"},
		{"leadership has just returned", newElectLeadersRequest(2, 0, "returned"), "returned-0:84"},
		{"the leader refuses", newElectLeadersRequest(2, 0, "behind"), "behind-0:80"},
		{"the preferred leader is fenced", newElectLeadersRequest(2, 0, "fenced"), "fenced-0:80"},
		{"nobody leads", newElectLeadersRequest(2, 0, "lost"), "lost-0:80"},
		{"no such topic", newElectLeadersRequest(2, 0, "nowhere"), "nowhere-0:3"},
		{"all, without those that need none", newElectLeadersRequest(2, 0), "behind-0:80 fenced-0:80 lost-0:80 turned-0:0"},
		{"unclean, and led", newElectLeadersRequest(2, 1, "turned"), "turned-0:84"},
		{"unclean, and not led", newElectLeadersRequest(2, 1, "lost"), "lost-0:83"},
		{"unclean, all", newElectLeadersRequest(2, 1), "lost-0:83"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			env := newFiveNodeEnv(t)
			env.setLeader(2, 7, env.createRemoteTopic("well", 2, 3), 2, 3)
			turned := env.createRemoteTopic("turned", 2, 3)
			env.setLeader(3, 7, turned, 2, 3)
			env.setLeader(2, 7, env.createRemoteTopic("behind", 3, 2), 2)
			env.setLeader(2, 7, env.createRemoteTopic("fenced", 4, 2), 2)
			env.setLeader(3, 7, env.createRemoteTopic("returned", 2, 3), 2, 3)
			env.createRemoteTopic("lost", 2, 3)
			_, addr := env.startServer()
			resp := roundTrip[*kmsg.ElectLeadersResponse](dial(t, addr), tt.req)
			if got := electionResults(resp); resp.ErrorCode != 0 || got != tt.want {
				t.Errorf("error %d, %s; want %s", resp.ErrorCode, got, tt.want)
			}
			if l, _ := env.Leadership(turned); strings.Contains(tt.want, "turned-0:0") && l.Leader != 2 {
				t.Errorf("node %d leads", l.Leader)
			}
		})
	}
	env := newTestEnv(t)
	_, addr := env.startServer()
	if resp := roundTrip[*kmsg.ElectLeadersResponse](dial(t, addr),
		newElectLeadersRequest(2, 2, "a")); resp.ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("an unknown election type: got error %d, want INVALID_REQUEST", resp.ErrorCode)
	}
}

func TestElectLeadersWaitsUntilNewLeaderIsKnown(t *testing.T) {
	env := newFiveNodeEnv(t)
	id := env.createRemoteTopic("topic", 2, 3)
	env.setLeader(3, 7, id, 2, 3)
	s, _ := env.startServer()
	e := &election{server: s, image: env.Image(), elected: map[msg.TopicPartition]msg.NodeID{id: 2}}
	seen := make(chan struct{})
	e.awaitNewLeaders(s.Clock.Now().Add(testTimeout), func() { close(seen) })
	select {
	case <-seen:
		t.Fatal("it did not wait")
	default:
	}
	env.setLeader(2, 8, id, 2, 3)
	<-seen
}
