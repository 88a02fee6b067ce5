package brokersim

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// withMemoryLogs draws the seed's knobs without real files, which are not safe for the goroutines of nodes. It must follow Seed.
func withMemoryLogs(o *options) {
	knobs := drawKnobs(o.seed, Stream(o.seed, streamCluster))
	knobs.files = false
	o.knobs = &knobs
}

// onSimulation runs f on the simulation's goroutine, for a guest, and waits for it.
func (c *Cluster) onSimulation(f func()) {
	done := make(chan struct{})
	c.guests.ask(0, func() {
		defer close(done)
		f()
	})
	<-done
}

// awaitEnd runs the cluster until a node's process has ended, and returns how long that took.
func (c *Cluster) awaitEnd(id int) time.Duration {
	began := c.Now()
	c.Host(began+2*stopWithin, func() bool { return c.node(id).life.dead })
	return c.Now() - began
}

func TestCleanStopHandsOverBeforeTheProcessEnds(t *testing.T) {
	for seed := range uint64(4) {
		synctest.Test(t, func(t *testing.T) {
			c := New(t, Seed(seed), withMemoryLogs)
			c.ServeNATS()
			c.CreateTopic("orders", 6, 3)
			c.Produce("orders", 2)
			for id := 1; id <= 3; id++ {
				c.Run(3 * time.Second)
				c.StopNode(id)
				if took := c.awaitEnd(id); took > 3*time.Second {
					t.Errorf("seed %d: node %d stopped after %v, want at most 3s", seed, id, took)
				}
				for p := range 6 {
					leads := func(n *node) bool { return n.running() && c.state(n, "orders", p).Leads(n.id) }
					if !slices.ContainsFunc(c.nodes, leads) {
						t.Errorf("seed %d: got no leader of partition %d when node %d had stopped, want another node", seed, p, id)
					}
				}
				c.Run(200 * time.Millisecond) // far less than the node's lease lasts
				if self, _ := c.node(id%3 + 1).inside.Image().Node(c.node(id).id); !self.Fenced {
					t.Errorf("seed %d: node %d has stopped and is not fenced", seed, id)
				}
				c.Restart(id)
			}
			c.Check()
		})
	}
}

func TestCleanStopRespondsToAWaitingFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, Nodes(1), withMemoryLogs)
		c.CreateTopic("orders", 1, 1)
		a, err := c.asker(c.node(1), "reader")
		if err != nil {
			t.Fatal(err)
		}
		fetch := &kmsg.FetchRequest{Version: 4, ReplicaID: -1, MinBytes: 1, MaxBytes: 1000, MaxWaitMillis: 20_000,
			Topics: []kmsg.FetchRequestTopic{{Topic: "orders", Partitions: []kmsg.FetchRequestTopicPartition{{PartitionMaxBytes: 1000}}}}}
		var response kmsg.Response
		a.ask(fetch, func(r kmsg.Response) { response = r })
		c.Run(time.Second)
		c.StopNode(1)
		took := c.awaitEnd(1)
		c.Run(time.Second)
		if response == nil || took > time.Second {
			t.Errorf("got the response %v and a stop of %v, want a response and at most 1s", response, took)
		}
	})
}

func TestNodeCanBeKilledAtAnyMomentOfItsStop(t *testing.T) {
	for after := time.Duration(0); after < 20*time.Millisecond; after += 4 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			c := New(t, withMemoryLogs)
			c.ServeNATS()
			c.CreateTopic("orders", 3, 3)
			c.Produce("orders", 2)
			c.Run(time.Second)
			c.StopNode(1)
			c.Run(after)
			c.Restart(1)
			c.Run(time.Second)
			c.Check()
		})
	}
}
