package cluster

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/long"
)

// post sends an administrative request to the first node's HTTP listener.
func (o operator) post(t testing.TB, path string) {
	t.Helper()
	resp, err := http.Post(fmt.Sprintf("http://%s/admin/%s", o.cluster.Node(1).HTTP, path), "", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	answer, _ := io.ReadAll(resp.Body)
	t.Logf("POST /admin/%s: %s", path, bytes.TrimSpace(answer))
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("POST /admin/%s: %s", path, resp.Status)
	}
}

// leadersOn returns how many partitions of a topic a node leads, or -1 if no node answers.
func (o operator) leadersOn(t testing.TB, node msg.NodeID, topic string) int {
	t.Helper()
	all := o.partitions(t, topic)
	if len(all) == 0 {
		return -1
	}
	n := 0
	for _, p := range all {
		if p.Leader == node {
			n++
		}
	}
	return n
}

// A node is added, drained, undrained and decommissioned under load. No partition ever has fewer than three replicas.
func TestANodeIsAddedDrainedAndDecommissioned(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t)
	adm := admin(t, c)
	work := underLoad(t, c, 8)
	fewest := 3
	until := func(what string, holds func() bool) {
		t.Helper()
		await(t, 20*time.Second, what, func() bool {
			for _, p := range adm.partitions(t, traffic.Topic) {
				fewest = min(fewest, len(p.Replicas))
			}
			return holds()
		})
		work.mustContinue(what)
	}
	c.Add()
	adm.post(t, "balance")
	until("the new node holds replicas", func() bool {
		return adm.replicasOn(t, 4, traffic.Topic) >= 4 &&
			adm.isReplicated(t, traffic.Topic, 3)
	})
	adm.post(t, "balance") // of leaders, now that there are replicas to lead
	until("it leads", func() bool { return adm.leadersOn(t, 4, traffic.Topic) > 0 })
	adm.post(t, "nodes/4/drain")
	until("drained, it leads nothing", func() bool { return adm.leadersOn(t, 4, traffic.Topic) == 0 })
	adm.post(t, "nodes/4/undrain")
	adm.post(t, "balance")
	until("undrained, it leads again", func() bool { return adm.leadersOn(t, 4, traffic.Topic) > 0 })
	adm.post(t, "nodes/4/decommission")
	until("decommissioned, it holds nothing", func() bool {
		for _, p := range adm.partitions(t, traffic.Topic) {
			if slices.Contains(p.Replicas, 4) {
				return false
			}
		}
		return adm.isReplicated(t, traffic.Topic, 3) && len(adm.brokers(t)) == 3
	})
	c.Node(4).Kill()
	work.mustContinue("it is gone")
	if err := c.Node(4).TryStart(); err == nil || !strings.Contains(c.Node(4).Log(), "node 4 was decommissioned") {
		t.Errorf("started again with the directory that was decommissioned: %v", err)
	}
	if fewest < 3 {
		t.Errorf("a partition had only %d replicas meanwhile", fewest)
	}
	work.stopAndVerify()
}

// A consumer in each of three racks reads from the node in its own rack (KIP-392).
func TestConsumersFetchFromTheirRack(t *testing.T) {
	t.Parallel()
	c := Start(t, Racks("a", "b", "c"), Set("replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"))
	adm := admin(t, c)
	if _, err := adm.CreateTopic(t.Context(), 1, 3, nil, traffic.Topic); err != nil {
		t.Fatal(err)
	}
	for i := range 10 {
		if err := adm.raw.ProduceSync(t.Context(), &kgo.Record{Topic: traffic.Topic, Value: fmt.Append(nil, i)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	await(t, 30*time.Second, "all replicas are in sync", func() bool { return adm.isReplicated(t, traffic.Topic, 3) })
	for id, rack := range map[int32]string{1: "a", 2: "b", 3: "c"} {
		from := &fetchedFrom{nodes: map[int32]int{}}
		cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Rack(rack), kgo.ConsumeTopics(traffic.Topic),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(200*time.Millisecond), kgo.WithHooks(from))
		if err != nil {
			t.Fatal(err)
		}
		got := 0
		await(t, 30*time.Second, "a consumer in rack "+rack+" reads at its own node", func() bool {
			got += franz.Poll(t, cl, 0).NumRecords()
			return got == 10 && from.most() == id
		})
		cl.Close()
	}
}
