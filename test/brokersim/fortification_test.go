package brokersim

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/partitions/replica/replicatest"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/wal/record"
)

var promiseSeeds = flag.Uint64("sim.promises", 0, "how many seeds have faults of single replicas and kinds of messages")

// replicationCost is what all nodes together spend on replication.
type replicationCost struct{ ticks, messages, notices int }

func (c *Cluster) costOf(do func()) (cost replicationCost) {
	c.network.tap = func(k peerlink.Kind, frame []byte) {
		switch k {
		case peerlink.RaftEntries:
			cost.messages++
		case peerlink.Raft:
			cost.messages += partitions.CountMessages(frame)
		case peerlink.Notices:
			cost.notices += partitions.CountMessages(frame[16:]) // after the head
		}
	}
	for _, n := range c.nodes {
		cost.ticks -= int(n.inside.Host().Ticks())
	}
	do()
	for _, n := range c.nodes {
		cost.ticks += int(n.inside.Host().Ticks())
	}
	c.network.tap = nil
	return cost
}

type discardResponse struct{}

func (discardResponse) Appended(*msg.Append) {}

// appendOne appends a record at a partition's leader.
func (c *Cluster) appendOne(id msg.TopicPartition) {
	p, _ := c.serving(id).partition(id)
	a := &msg.Append{Batches: []record.Batch{replicatest.Batch(-1, 0, 0, 1, 1)}, Acks: -1, LeaderEpoch: -1, Sink: discardResponse{}}
	if err := p.Post(a); err != nil {
		c.t.Fatal(err)
	}
}

func newIdleCluster(t *testing.T, partitions int) (*Cluster, []msg.TopicPartition) {
	p := newPlan(1, 3, 0)
	p.knobs.files = false
	c := New(t, p.apply)
	c.createTopic("orders", partitions, 3, map[string]string{"retention.ms": "-1"})
	c.Run(5 * time.Second)
	return c, c.topicNamed("orders").partitions
}

func TestLoneRecordCostsFourMessagesAndNoTick(t *testing.T) {
	for _, n := range []int{10, long.Size(100, 1000)} {
		t.Run(fmt.Sprint(n, " partitions"), func(t *testing.T) {
			c, all := newIdleCluster(t, n)
			if got := c.costOf(func() { c.Run(2 * time.Second) }); got != (replicationCost{}) {
				t.Errorf("while idle: got %+v, want nothing", got)
			}
			got := c.costOf(func() {
				for _, id := range all {
					c.appendOne(id)
					c.Run(time.Millisecond)
				}
				c.Run(time.Second)
			})
			// If a sweep falls between the two acknowledgements, the first follower gets another notice: all members have the entry.
			if got.ticks != 0 || got.messages != 4*n || got.notices > 2*n+n/4 {
				t.Errorf("%d records: got %+v, want no ticks, and 4 messages and about 2 notices for each", n, got)
			}
			for _, node := range c.nodes {
				for i := range all {
					if got := c.state(node, "orders", i).HighWatermark; got != 1 {
						t.Fatalf("node %d, partition %d: got high watermark %d, want 1", node.id, i, got)
					}
				}
			}
		})
	}
}

func TestBusyGroupsStopTickingAfterEachFault(t *testing.T) {
	long.Test(t)
	c, _ := newIdleCluster(t, 3)
	c.ProduceEvery("orders", 3, 50*time.Millisecond)
	for _, kind := range []string{"kill", "cut", "reopen", "stick", "transfer", "drop-entries", "full"} {
		c.Suffer([]Fault{{At: c.Now(), Kind: kind, A: c.Leader("orders", 0), B: c.Leader("orders", 0)%3 + 1, For: time.Second}})
		c.Run(4 * time.Second)
		ticks := 1
		for try := 0; try < 3 && ticks > 0; try++ { // the controller moves leaders back at some time
			ticks = c.costOf(func() { c.Run(time.Second) }).ticks
		}
		if ticks != 0 {
			t.Errorf("after %s: got %d ticks in a second, want 0", kind, ticks)
		}
	}
	c.Check()
}

func TestFortifiedLeaderIsReplacedInTime(t *testing.T) {
	for kind, within := range map[string]time.Duration{
		"kill": 100 * time.Millisecond, "reopen": 200 * time.Millisecond,
		"power": 1200 * time.Millisecond, "stick": 1500 * time.Millisecond,
	} {
		t.Run(kind, func(t *testing.T) {
			c, all := newIdleCluster(t, 1)
			old := c.Leader("orders", 0)
			c.appendOne(all[0])
			c.Run(time.Second)
			c.Suffer([]Fault{{At: c.Now(), Kind: kind, A: old, For: 5 * time.Second}})
			c.Run(time.Millisecond)
			if kind == "stick" {
				c.appendOne(all[0])
			}
			c.Run(within)
			if got := c.Leader("orders", 0); got == 0 || got == old || c.broken != nil {
				t.Errorf("after %v: got leader %d and violation %v, want another leader than %d", within, got, c.Broken(), old)
			}
		})
	}
}

func TestPromisesHoldUnderFaultsOfReplicas(t *testing.T) {
	long.Test(t)
	kinds := []string{"kill", "power", "break", "isolate", "stall", "pause", "refuse", "move"}
	for _, k := range replicationFaults {
		kinds = append(kinds, k.kind, k.kind)
	}
	for seed := range max(*promiseSeeds, 8) {
		p := newPlan(seed, []int{3, 3, 4, 5}[seed%4], 20*time.Second)
		p.Works = []string{"orders", "idle", trickleTopic}
		p.Faults = drawOf(kinds, Stream(seed, streamFaults), p.Nodes, 2*time.Second, p.For, 500*time.Millisecond)
		o, err := Play(p)
		if err != nil {
			t.Fatal(err)
		}
		if o.Broken != nil {
			t.Errorf("got %v, want no violation; the plan:\n%v", o.Broken, p)
		}
	}
}
