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

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// post sends an administrative request to the node's HTTP listener, and returns the response. It repeats the request after errors that
// an election causes.
func (n *Node) post(t testing.TB, path string, body []byte) (answer []byte) {
	t.Helper()
	poll.Until(t, "POST /admin/"+path+" succeeds", func() bool {
		resp, err := http.Post("http://"+n.HTTP+"/admin/"+path, "application/json", bytes.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if answer, err = io.ReadAll(resp.Body); err != nil {
			t.Fatal(err)
		}
		t.Logf("POST /admin/%s: %s", path, bytes.TrimSpace(answer))
		retriable := resp.StatusCode == http.StatusServiceUnavailable || bytes.Contains(answer, []byte(kerr.NotLeaderForPartition.Message))
		if resp.StatusCode != http.StatusOK && !retriable {
			t.Fatalf("POST /admin/%s: got %s, want 200", path, resp.Status)
		}
		return resp.StatusCode == http.StatusOK
	})
	return answer
}

// setService drains, undrains or decommissions a node, through this one.
func (n *Node) setService(t testing.TB, id msg.NodeID, what string) {
	t.Helper()
	n.post(t, fmt.Sprintf("nodes/%d/%s", id, what), nil)
}

// awaitUndrained waits until a node that was undrained through this one leads again.
func (n *Node) awaitUndrained(t testing.TB, id msg.NodeID, leads func() bool) {
	t.Helper()
	awaitTransfers(t, fmt.Sprintf("node %d leads again", id), func() {
		n.setService(t, id, "drain")
		n.setService(t, id, "undrain")
	}, leads)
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
	work := underLoad(t, c, 8, traffic.Light)
	fewest := 3
	balance := func() { c.Node(1).post(t, "balance", nil) }
	until := func(what string, again func(), holds func() bool) {
		t.Helper()
		awaitTransfers(t, what, again, func() bool {
			for _, p := range adm.partitions(t, traffic.Topic) {
				fewest = min(fewest, len(p.Replicas))
			}
			return holds()
		})
		work.mustContinue(what)
	}
	c.Add()
	balance()
	until("the new node holds replicas", balance, func() bool {
		return adm.replicasOn(t, 4, traffic.Topic) >= 4 &&
			adm.isReplicated(t, traffic.Topic, 3)
	})
	balance() // of leaders, now that there are replicas to lead
	until("it leads", balance, func() bool { return adm.leadersOn(t, 4, traffic.Topic) > 0 })
	c.Node(1).setService(t, 4, "drain")
	until("drained, it leads nothing", func() {}, func() bool { return adm.leadersOn(t, 4, traffic.Topic) == 0 })
	c.Node(1).setService(t, 4, "undrain")
	balance()
	until("undrained, it leads again", balance, func() bool { return adm.leadersOn(t, 4, traffic.Topic) > 0 })
	c.Node(1).setService(t, 4, "decommission")
	until("decommissioned, it holds nothing", func() {}, func() bool {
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
	adm.awaitCopies(t, traffic.Topic, 3)
	for id, rack := range map[int32]string{1: "a", 2: "b", 3: "c"} {
		from := &fetchedFrom{nodes: map[int32]int{}}
		cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Rack(rack), kgo.ConsumeTopics(traffic.Topic),
			kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(200*time.Millisecond), kgo.WithHooks(from))
		if err != nil {
			t.Fatal(err)
		}
		got := 0
		poll.Until(t, "a consumer in rack "+rack+" reads at its own node", func() bool {
			got += franz.Poll(t, cl, 0).NumRecords()
			return got == 10 && from.most() == id
		})
		cl.Close()
	}
}
