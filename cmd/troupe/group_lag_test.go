package main

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/ops/explain"
)

// Records that retention has removed can't be read any more: they are no lag, whichever command tells it.
func TestGroupLagLeavesOutRemovedRecords(t *testing.T) {
	addr, operator, _ := nodetest.Serve(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.DefaultProduceTopic("orders"))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	adm := kadm.NewClient(cl)
	if _, err := adm.CreateTopic(ctx, 1, 1, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	for range 5 {
		if err := cl.ProduceSync(ctx, kgo.StringRecord("x")).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	commitFor(t, ctx, adm, "billing") // offset 0
	removed := kadm.Offsets{}
	removed.Add(kadm.Offset{Topic: "orders", At: 3})
	if _, err := adm.DeleteRecords(ctx, removed); err != nil {
		t.Fatal(err)
	}
	var story explain.GroupStory
	var views []struct{ Partitions []struct{ Lag int64 } }
	for command, into := range map[string]any{"why": &story, "describe": &views} {
		out := runShell(t, map[string]string{"TROUPE_OPERATOR": operator, "TROUPE_BOOTSTRAP": addr}, "", "group", command, "billing",
			"--json")
		if err := json.Unmarshal([]byte(out), into); err != nil {
			t.Fatalf("group %s: %v\n%s", command, err, out)
		}
	}
	if len(story.Partitions) != 1 || len(views) != 1 || len(views[0].Partitions) != 1 {
		t.Fatalf("got partitions %+v from why and %+v from describe, want one each", story.Partitions, views)
	}
	if why, described := story.Partitions[0].Lag, views[0].Partitions[0].Lag; why != 2 || described != 2 {
		t.Errorf("got a lag of %d from why and of %d from describe, want 2 from both", why, described)
	}
}
