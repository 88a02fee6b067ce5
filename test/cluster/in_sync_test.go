package cluster

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/adminapi"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// An orchestrator stops the next node when this one says that its replicas are in sync.
func TestRestartedNodeIsInSyncOnceItHasEverything(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t)
	adm := admin(t, c)
	const topic, records = "orders", 60
	if _, err := adm.CreateTopic(t.Context(), 1, 3, nil, topic); err != nil {
		t.Fatal(err)
	}
	adm.leaderOf(t, topic, 0)
	late := c.Node(3)
	if err := late.Stop(); err != nil {
		t.Fatal(err)
	}
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic(topic),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for range records {
		if err := cl.ProduceSync(t.Context(), &kgo.Record{Value: make([]byte, 900_000)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	late.Start()
	late.SlowDisk(50 * time.Millisecond)
	refusals := 0
	poll.Until(t, "the replicas of node 3 are in sync", func() bool {
		status, body := late.get("/readyz?replicas=in-sync")
		if strings.Contains(body, "in sync yet") {
			refusals++
		}
		return status == http.StatusOK
	})
	t.Logf("node 3 was refused %d times", refusals)
	_, body := c.Node(1).get("/admin/partitions/" + topic + "/0")
	var answer adminapi.Partition
	if err := json.Unmarshal([]byte(body), &answer); err != nil {
		t.Fatalf("%v: %s", err, body)
	}
	for _, r := range answer.Replicas {
		if r.Node == late.ID && r.LogEnd < records {
			t.Errorf("node 3 is in sync with records up to %d, want all %d", r.LogEnd, records)
		}
	}
}
