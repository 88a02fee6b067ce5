package cluster

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// brokenFor is how long links stay broken at least. It is longer than the second until a silent link is closed plus the six
// seconds after which the controller fences a node that it does not hear.
const brokenFor = 8 * time.Second

// maxLeaderChanges is how often a partition may change its leader meanwhile. Broken links are no reason for that, but a
// busy machine may be one. A flapping link breaks five times.
const maxLeaderChanges = 2

// TestClientsWriteWhileLinksAreBroken breaks links between nodes that all run, and that every client reaches. Each
// partition keeps a majority of replicas that can talk, so all of them must accept records. As long as any two nodes can
// reach each other, over a third one at least, all replicas must stay in sync, and leaders where they are.
// TestWritesContinueWhileLinksAreBroken in test/brokersim bounds how long records wait.
func TestClientsWriteWhileLinksAreBroken(t *testing.T) {
	long.Test(t)
	t.Parallel()
	for _, shape := range []struct {
		name  string
		nodes int
		// split means that some nodes can't reach each other. The controller fences those that it does not hear.
		split bool
		// cut breaks links. nodes are the cluster's, the leader of the metadata log first.
		cut func(c *Cluster, nodes []msg.NodeID)
	}{
		{"one link", 3, false, func(c *Cluster, n []msg.NodeID) { c.Cut(n[0], n[1]) }},
		{"one direction, from the metadata leader", 3, false, func(c *Cluster, n []msg.NodeID) { c.CutOneWay(n[0], n[1]) }},
		{"one direction, to the metadata leader", 3, false, func(c *Cluster, n []msg.NodeID) { c.CutOneWay(n[1], n[0]) }},
		{"a link that flaps", 3, false, func(c *Cluster, n []msg.NodeID) {
			for until := time.Now().Add(brokenFor); time.Now().Before(until); {
				c.Cut(n[0], n[1])
				time.Sleep(1500 * time.Millisecond)
				c.Heal()
				time.Sleep(500 * time.Millisecond)
			}
			c.Cut(n[0], n[1])
		}},
		{"a split with a bridge", 5, false, func(c *Cluster, n []msg.NodeID) { c.split(n[:2], n[3:]) }},
		// Some partitions have their majority on the smaller side, whose nodes the controller on the larger one fences.
		{"a split", 5, true, func(c *Cluster, n []msg.NodeID) { c.split(n[:2], n[2:]) }},
	} {
		t.Run(shape.name, func(t *testing.T) {
			t.Parallel()
			c := Start(t, Nodes(shape.nodes), Room(0))
			if shape.split {
				writeDuringSplit(t, c, shape.cut)
			} else {
				writeAroundBrokenLinks(t, c, shape.cut)
			}
		})
	}
}

// writeDuringSplit checks that all partitions acknowledge records after the larger side has elected a controller and fenced
// the other nodes.
func writeDuringSplit(t *testing.T, c *Cluster, cut func(c *Cluster, nodes []msg.NodeID)) {
	adm := admin(t, c)
	pulses := visitNewTopic(t, c, adm, "2")
	nodes, begun := metadataLeaderFirst(t, c, adm), time.Now()
	cut(c, nodes)
	poll.Until(t, "the smaller side is fenced", func() bool { return c.Node(nodes[2]).fencedNodes(t) >= 2 })
	awaitVisits(t, c, pulses, begun)
}

// writeAroundBrokenLinks checks that all partitions acknowledge records with all replicas in sync, that no node is fenced,
// and that leaders stay.
func writeAroundBrokenLinks(t *testing.T, c *Cluster, cut func(c *Cluster, nodes []msg.NodeID)) {
	adm := admin(t, c)
	pulses := visitNewTopic(t, c, adm, "3")
	for range maxAttempts {
		before, nodes, begun := adm.epochs(t, "pulse"), metadataLeaderFirst(t, c, adm), time.Now()
		cut(c, nodes)
		fenced := 0
		for more := true; more; time.Sleep(200 * time.Millisecond) {
			more = time.Now().Before(begun.Add(brokenFor))
			fenced = max(fenced, c.Node(nodes[0]).fencedNodes(t))
		}
		awaitVisits(t, c, pulses, begun)
		changes := int32(0)
		for n, epoch := range adm.epochs(t, "pulse") {
			changes = max(changes, epoch-before[n])
		}
		if fenced == 0 && changes <= maxLeaderChanges {
			return
		}
		t.Logf("got %d fenced nodes and %d leader changes of one partition, want 0 and at most %d", fenced, changes, maxLeaderChanges)
		c.Heal()
		poll.Until(t, "the cluster has recovered", func() bool {
			return c.Node(nodes[0]).fencedNodes(t) == 0 && adm.isReplicated(t, "pulse", 3)
		})
	}
	t.Errorf("nodes were fenced or leaders changed in all of %d attempts, want neither", maxAttempts)
}

// fencedNodes returns how many nodes are fenced according to this one.
func (n *Node) fencedNodes(t testing.TB) int {
	t.Helper()
	return int(Figure(t, n.HTTP, "troupe_cluster_nodes_fenced"))
}

// awaitVisits waits until each partition has acknowledged a record to clients that bootstrap from each of the nodes. It logs
// the longest time without an acknowledgement since begun.
func awaitVisits(t testing.TB, c *Cluster, pulses []*pulse, begun time.Time) {
	t.Helper()
	for range len(c.All()) + 1 { // the first record may have been on its way
		now := time.Now()
		for n, p := range pulses {
			if !p.after(now) {
				t.Fatalf("partition %d acknowledges no records while links are broken", n)
			}
		}
	}
	for n, p := range pulses {
		t.Logf("partition %d: %s without an acknowledgement", n, p.longestSince(begun).Round(time.Millisecond))
	}
}

// split cuts every link between two groups of nodes.
func (c *Cluster) split(one, other []msg.NodeID) {
	for _, a := range one {
		for _, b := range other {
			c.Cut(a, b)
		}
	}
}

// metadataLeaderFirst returns all nodes, beginning with the leader of the metadata log.
func metadataLeaderFirst(t testing.TB, c *Cluster, adm operator) []msg.NodeID {
	t.Helper()
	leader := adm.metadataLog(t).LeaderID
	all := []msg.NodeID{leader}
	for _, n := range c.All() {
		if n.ID != leader {
			all = append(all, n.ID)
		}
	}
	return all
}

// visit produces to a partition with a new client for each record, as an older one might still use metadata from before
// the fault. Each client bootstraps from another node.
func (p *pulse) visit(ctx context.Context, t testing.TB, bootstrap []string, topic string, partition int32) {
	for n := int(partition); ctx.Err() == nil; n++ {
		first := n % len(bootstrap)
		cl, err := franz.NewClient(kgo.SeedBrokers(append(bootstrap[first:len(bootstrap):len(bootstrap)], bootstrap[:first]...)...),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.MetadataMinAge(50*time.Millisecond),
			kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }))
		if err != nil {
			t.Error(err)
			return
		}
		if cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Partition: partition, Value: []byte("visit")}).FirstErr() == nil {
			p.mu.Lock()
			p.acks = append(p.acks, time.Now())
			p.mu.Unlock()
		}
		cl.Close()
		time.Sleep(500 * time.Millisecond) // other clusters need the processors, too
	}
}

// visitNewTopic creates the topic pulse, runs visit for each partition until the test ends, and waits for the first
// acknowledgements.
func visitNewTopic(t testing.TB, c *Cluster, adm operator, minInSync string) (pulses []*pulse) {
	t.Helper()
	partitions := int32(2 * len(c.All()))
	if _, err := adm.CreateTopic(t.Context(), partitions, 3, map[string]*string{"min.insync.replicas": &minInSync}, "pulse"); err != nil {
		t.Fatal(err)
	}
	// A node reserves producer ids when it is first asked for one. On the smaller side of a split it can't, and new clients would wait.
	for _, n := range c.All() {
		poll.Until(t, fmt.Sprintf("node %d has producer ids", n.ID), func() bool {
			r, err := adm.raw.Broker(int(n.ID)).Request(t.Context(), kmsg.NewPtrInitProducerIDRequest())
			return err == nil && r.(*kmsg.InitProducerIDResponse).ErrorCode == 0
		})
	}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	begun := time.Now()
	for n := range partitions {
		p := &pulse{}
		pulses = append(pulses, p)
		running.Go(func() { p.visit(t.Context(), t, c.Bootstrap(), "pulse", n) })
	}
	for n, p := range pulses {
		if !p.after(begun) {
			t.Fatalf("partition %d takes no record though nothing is broken", n)
		}
	}
	return pulses
}

// epochs returns the leader epochs of a topic's partitions.
func (o operator) epochs(t testing.TB, topic string) map[int32]int32 {
	t.Helper()
	all := map[int32]int32{}
	for n, p := range o.partitions(t, topic) {
		all[n] = p.LeaderEpoch
	}
	return all
}

// Clients at both ends of a broken link publish to partitions whose leader is at the other end. The bus needs some
// seconds to give up its route and to relay over the third node.
func TestNATSClientsPublishAroundABrokenLink(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Room(0))
	adm := admin(t, c)
	const partitions = 6
	if _, err := adm.CreateTopic(t.Context(), partitions, 3, nil, "pulse"); err != nil {
		t.Fatal(err)
	}
	nodes := metadataLeaderFirst(t, c, adm)[:2]
	for _, change := range []struct {
		what string
		do   func()
		// relayed is what operators see of it.
		relayed float64
	}{
		{"the link is cut", func() { c.Cut(nodes[0], nodes[1]) }, 1},
		{"it is back", c.Heal, 0},
	} {
		change.do()
		begun := time.Now()
		for _, node := range nodes {
			for n := range int32(partitions) {
				poll.Until(t, fmt.Sprintf("%s, and a client of node %d publishes to partition %d", change.what, node, n),
					func() bool {
						return publishes(t, c.Node(node), protocol.PartitionSubject("pulse", n))
					})
			}
		}
		for i, node := range nodes {
			name := fmt.Sprintf("troupe_link_relayed{peer=%q}", fmt.Sprint(nodes[1-i]))
			poll.Until(t, fmt.Sprintf("%s, and %s of node %d is %v", change.what, name, node, change.relayed), func() bool {
				value, shown := c.Node(node).metrics(t)[name]
				return shown && value == change.relayed
			})
		}
		t.Logf("%s: after %s clients of both ends have published to all partitions", change.what, time.Since(begun).Round(time.Millisecond))
	}
}

// publishes reports whether a new NATS client of a node gets a record acknowledged within a second.
func publishes(t testing.TB, through *Node, subject string) bool {
	t.Helper()
	conn, err := nats.Connect("nats://"+through.NATS, nats.Timeout(time.Minute))
	if err != nil {
		t.Log(err)
		return false
	}
	defer conn.Close()
	answer, err := conn.Request(subject, []byte("round"), time.Second)
	return err == nil && answer.Header.Get(protocol.ErrorName) == ""
}
