//go:build e2e

package console

import (
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/http/console"
	"github.com/troupe/troupe/gateway/ops/overview"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// get returns the response of node 1 to a request of the pages.
func get[T any](t *testing.T, c *cluster.Cluster, path string) (got T) {
	t.Helper()
	a, err := (&http.Client{Timeout: time.Minute}).Get("http://" + c.Node(1).HTTP + "/console/api/" + path)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	if err := json.NewDecoder(a.Body).Decode(&got); err != nil || a.StatusCode != http.StatusOK {
		t.Fatalf("GET %s: got status %d and error %v, want 200", path, a.StatusCode, err)
	}
	return got
}

// await repeats a request of the pages until its response is as wanted.
func await[T any](t *testing.T, c *cluster.Cluster, path, want string, holds func(T) bool) {
	t.Helper()
	poll.NoError(t, func() error {
		got := get[T](t, c, path)
		return poll.Want(holds(got), "GET %s: got %+v, want %s", path, got, want)
	})
}

func connectToNode1(t *testing.T, c *cluster.Cluster) *kgo.Client {
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Node(1).Kafka), kgo.DefaultProduceTopic("orders"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

// startWithOrders starts three nodes with a replica of the topic orders each, which has a record.
func startWithOrders(t *testing.T) *cluster.Cluster {
	c := cluster.Start(t, cluster.Nodes(3))
	cl := connectToNode1(t, c)
	if _, err := franz.CreateTopic(t.Context(), cl, 1, 3, nil, "orders"); err != nil {
		t.Fatal(err)
	}
	if err := cl.ProduceSync(t.Context(), kgo.StringRecord("order")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	await(t, c, "cluster", "three nodes with data", func(got console.Cluster) bool {
		return len(got.Nodes) == 3 && !slices.ContainsFunc(got.Nodes, func(n console.Node) bool { return n.Bytes <= 0 })
	})
	return c
}

// A Kafka client sends what any node can answer to each in turn. So the pages are loaded often enough to meet the dead one.
func TestOnlyAKilledNodeIsShownAsNotResponding(t *testing.T) {
	t.Parallel()
	c := startWithOrders(t)
	c.Node(3).Kill()
	for range 10 {
		nodes := get[console.Cluster](t, c, "cluster").Nodes
		here, dead := nodes[0], nodes[2]
		if here.State != overview.Alive || here.Bytes <= 0 || dead.State == overview.Alive || dead.Bytes >= 0 {
			t.Fatalf("got %+v, want node 1 alive with its size, and node 3 not alive with an unknown size", nodes)
		}
		topics := get[[]console.Topic](t, c, "topics")
		if !slices.ContainsFunc(topics, func(o console.Topic) bool { return o.Name == "orders" && o.Bytes > 0 && o.RetentionMs != "" }) {
			t.Fatalf("got %+v, want orders with its size and retention", topics)
		}
	}
	await(t, c, "cluster", "node 2 alive", func(got console.Cluster) bool { return got.Nodes[1].State == overview.Alive })
}

// A paused node accepts connections and never responds. overview.Collect is also what `troupe cluster status` prints.
func TestAPausedNodeHidesNothingOfTheOthers(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := startWithOrders(t)
	for _, path := range []string{"throughput", "topics/orders/throughput"} {
		await(t, c, path, "an interval with records", func(got console.Throughput) bool {
			return slices.ContainsFunc(got.Intervals, func(i console.Interval) bool { return i.RecordsIn > 0 && i.BytesIn > 0 })
		})
	}
	// A request that times out ends its connection, so concurrent looks can't share a client.
	clients := make([]*kgo.Client, 4)
	for i := range clients {
		clients[i] = connectToNode1(t, c)
		for range i + 1 { // so that it knows the nodes, and another one is next in turn
			if _, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), clients[i]); err != nil {
				t.Fatal(err)
			}
		}
	}
	c.Node(3).Pause()
	defer c.Node(3).Resume()
	var looks sync.WaitGroup
	for _, cl := range clients {
		looks.Go(func() {
			seen, err := overview.Collect(t.Context(), cl, 50*time.Second) // a node has a fifth of it
			if err != nil {
				t.Errorf("got error %v, want the state of the cluster", err)
				return
			}
			for _, n := range seen.Nodes {
				if runs := n.ID != 3; (n.State == overview.Alive) != runs || (n.Bytes > 0) != runs {
					t.Errorf("got %+v, want that it is alive and has a size: %v", n, runs)
				}
			}
		})
	}
	looks.Wait()
	await(t, c, "throughput", "a latest interval without node 3", func(got console.Throughput) bool {
		return len(got.Intervals) > 0 && slices.Equal(got.Intervals[len(got.Intervals)-1].Missing, []msg.NodeID{3})
	})
}
