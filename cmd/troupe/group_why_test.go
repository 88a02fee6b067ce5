package main

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/ops/explain"
)

// The command explains the lag of three real members: one sends only heartbeats, one reads and never commits, one is
// gone.
func TestWhyGroupsLag(t *testing.T) {
	t.Parallel()
	addr, operator, _ := nodetest.Serve(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	connect := func(opts ...kgo.Opt) *kgo.Client {
		cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(addr), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cl.Close)
		return cl
	}
	cl := connect()
	adm := kadm.NewClient(cl)
	if _, err := adm.CreateTopic(ctx, 2, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	for p := range int32(2) {
		if err := cl.ProduceSync(ctx, &kgo.Record{Topic: "orders", Partition: p, Value: []byte("x")}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	commitFor(t, ctx, adm, "gone")
	reader := connect(kgo.ConsumerGroup("forgetful"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	for n := 0; n < 2; n += reader.PollFetches(ctx).NumRecords() {
		if ctx.Err() != nil {
			t.Fatal("no records came")
		}
	}
	for group, want := range map[string]string{"gone": "no owner", "stuck": "not polling", "forgetful": "not committing"} {
		if group == "stuck" { // only now, so that its one heartbeat is recent
			heartbeatOnly(t, ctx, connect(kgo.ClientID("stuck")), group)
		}
		var story explain.GroupStory
		out := runShell(t, map[string]string{"TROUPE_OPERATOR": operator}, "", "group", "why", group, "--json")
		if err := json.Unmarshal([]byte(out), &story); err != nil {
			t.Fatalf("group %s: %v\n%s", group, err, out)
		}
		if len(story.Partitions) == 0 {
			t.Errorf("group %s: no partitions\n%s", group, out)
		}
		for _, p := range story.Partitions {
			if p.Reason != want || p.Lag != 1 || p.Why == "" {
				t.Errorf("group %s, partition %d lags by %d for the reason %q (%s), want %q", group, p.Partition, p.Lag, p.Reason, p.Why,
					want)
			}
		}
	}
}

func commitFor(t *testing.T, ctx context.Context, adm *kadm.Client, group string) {
	t.Helper()
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "orders", Partition: 0, At: 0, LeaderEpoch: -1})
	if err := adm.CommitAllOffsets(ctx, group, offsets); err != nil {
		t.Fatal(err)
	}
}

// heartbeatOnly joins a consumer group (KIP-848) and does nothing.
func heartbeatOnly(t *testing.T, ctx context.Context, cl *kgo.Client, group string) {
	t.Helper()
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Group, req.MemberID, req.RebalanceTimeoutMillis = group, "AAAAAAAAAAAAAAAAAAAAAA", 60_000
	req.SubscribedTopicNames, req.Topics = []string{"orders"}, []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	resp, err := req.RequestWith(ctx, cl)
	if err = errors.Join(err, kerr.ErrorForCode(resp.ErrorCode)); err != nil {
		t.Fatal(err)
	}
}
