package main

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/client"
)

func TestCommandsConsoleAndMetricsShowAStreamsGroup(t *testing.T) {
	kafka, operator, nats := nodetest.Serve(t)
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	defer cancel()
	test := &txnTest{T: t, ctx: ctx, env: map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": operator}}
	test.admin = kadm.NewClient(test.connect())
	test.want("", "topic create orders -p 1", "created")
	test.want("", "group alter app --set streams.initial.rebalance.delay.ms=0 --set streams.assignment.interval.ms=0", "altered")
	test.want("", "group reset app --topic orders --to start --execute", "orders")
	cl, none := test.connect(), []kmsg.TaskIDs{}
	join := func() {
		req := &kmsg.StreamsGroupHeartbeatRequest{Group: "app", MemberID: "m", ProcessID: new("p"), ActiveTasks: none, StandbyTasks: none,
			WarmupTasks: none, UserEndpoint: &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: "shop", Port: 80},
			Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
				{SubtopologyID: "0", SourceTopics: []string{"clicks", "orders"}}}}}
		if resp, err := req.RequestWith(test.ctx, cl.Broker(1)); err != nil || resp.ErrorCode != 0 {
			t.Fatalf("joining: got %+v, %v", resp, err)
		}
	}
	join()
	test.want("", "group describe app", "app: streams, NotReady, 1 member", "missing topics: clicks")
	test.want("", "group why app", "assigns no tasks: source topics of the topology are missing")
	test.wantHTTP("GET /console/api/groups/app", "", `"missing_topics":["clicks"]`)

	test.fill("clicks", 2, 3)
	join()
	test.want("", "group list", "app    Stable  streams  1            5")
	test.want("", "group describe app", "Stable, 1 member, lag 5", "m       p        shop:80   0_0,0_1  -")
	test.want("", "group reset app --to end", "has members")
	test.want("", "group why app", "moves 2 tasks")
	test.wantHTTP("GET /console/api/groups/app", "", `"type":"streams"`, `"active_tasks":["0_0","0_1"]`,
		`{"topic":"orders","partitions":[0]}`)
	test.wantHTTP("GET /console/api/topics/clicks/groups", "", `"members":1`)
	for _, url := range []string{"kafka://" + kafka, "nats://" + nats} {
		c, err := client.Connect(test.ctx, url)
		if err != nil {
			t.Fatal(err)
		}
		g, err := c.Admin().Group(test.ctx, "app")
		if err != nil || len(g.Members) != 1 || len(g.Members[0].Assigned) != 3 {
			t.Errorf("%s: got %+v, %v, want one member with three partitions", url, g, err)
		}
		c.Close()
	}

	// The group has no offsets in clicks, which counts because of the member's tasks. Joining again renews its session.
	join()
	const clicks, orders = `{group="app",topic="clicks"} `, `{group="app",topic="orders"} `
	test.awaitMetrics("group_lag_records"+clicks+"5", "group_lag_seconds"+clicks+".*[1-9].*", "group_lag_records"+orders+"0")
}
