//go:build e2e

package stored

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/process"
)

const (
	application = "counter" // the streams group
	thread      = "thread"  // its member
	changelog   = "counter-changelog"
)

// writeStreamsGroup leaves a member with both tasks. Its session begins anew when the group is loaded, and outlasts the checks.
func writeStreamsGroup(t *testing.T, n *process.Node) {
	run(t, *writer, n, "topic", "create", changelog, "--partitions", "2")
	run(t, *writer, n, "group", "alter", application, "--set", "streams.initial.rebalance.delay.ms=0",
		"--set", "streams.assignment.interval.ms=0", "--set", "streams.session.timeout.ms=3600000")
	none := []kmsg.TaskIDs{}
	heartbeat(t, n, &kmsg.StreamsGroupHeartbeatRequest{
		ProcessID: new("process"), ActiveTasks: none, StandbyTasks: none, WarmupTasks: none,
		UserEndpoint: &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: "shop", Port: 80},
		ClientTags:   []kmsg.StreamsGroupHeartbeatRequestClientTag{{Key: "zone", Value: "a"}},
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{plain}, StateChangelogTopics: []kmsg.TopicInfo{{Topic: changelog}}},
		}},
	})
	checkStreamsGroup(t, n)
}

// checkStreamsGroup compares the group's description, and has its member continue without joining again.
func checkStreamsGroup(t *testing.T, n *process.Node) {
	t.Helper()
	epoch := expectStreamsGroup(t, n, "Stable in epoch 2", "thread of process at shop:80", "zone=a", "runs 0 [0 1]")
	heartbeat(t, n, &kmsg.StreamsGroupHeartbeatRequest{MemberEpoch: epoch, RebalanceTimeoutMillis: -1})
}

func expectStreamsGroup(t *testing.T, n *process.Node, state string, members ...string) (epoch int32) {
	t.Helper()
	q := &kmsg.StreamsGroupDescribeRequest{Groups: []string{application}}
	response, err := q.RequestWith(patience(t), client(t, n).Broker(1))
	must(t, err)
	g := response.Groups[0]
	must(t, kerr.ErrorForCode(g.ErrorCode))
	want := append([]string{state, "0 reads [plain]", "writes " + changelog}, members...)
	if got := describeStreamsGroup(g); !slices.Equal(got, want) {
		t.Fatalf("the streams group:\n got %q\nwant %q", got, want)
	}
	return g.Epoch
}

func describeStreamsGroup(g kmsg.StreamsGroupDescribeResponseGroup) (facts []string) {
	add := func(format string, args ...any) { facts = append(facts, fmt.Sprintf(format, args...)) }
	add("%s in epoch %d", g.State, g.Epoch)
	for _, s := range g.Topology.Subtopologies {
		add("%s reads %v", s.SubtopologyID, s.SourceTopics)
		for _, topic := range s.StateChangelogTopics {
			add("writes %s", topic.Topic)
		}
	}
	for _, m := range g.Members {
		add("%s of %s at %s:%d", m.MemberID, m.ProcessID, m.UserEndpoint.Host, m.UserEndpoint.Port)
		for _, tag := range m.ClientTags {
			add("%s=%s", tag.Key, tag.Value)
		}
		for _, tasks := range m.Assignment.ActiveTasks {
			add("runs %s %v", tasks.SubtopologyID, tasks.Partitions)
		}
	}
	return facts
}

func heartbeat(t *testing.T, n *process.Node, q *kmsg.StreamsGroupHeartbeatRequest) {
	t.Helper()
	q.Group, q.MemberID = application, thread
	response, err := q.RequestWith(patience(t), client(t, n).Broker(1))
	must(t, err)
	must(t, kerr.ErrorForCode(response.ErrorCode))
}
