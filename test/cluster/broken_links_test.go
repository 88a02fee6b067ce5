package cluster

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/long"
)

// maxWriteGap is the maximum time without an acknowledgement while links are broken: a second until a silent link is
// closed, an election, and some room for a busy machine. It is shorter than the six seconds after which the controller
// fences a node, so a partition that depends on that fails the test.
const maxWriteGap = 5 * time.Second

// brokenFor is how long links stay broken. It is longer than the time until a node is fenced plus maxWriteGap.
const brokenFor = 13 * time.Second

// maxSilence is how long a link may be silent before a node closes it. If the machine is stalled for longer, leaders
// change for that reason alone.
const maxSilence = time.Second

// maxLeaderChanges is how often a partition may change its leader meanwhile. Broken links are no reason for that, but a
// busy machine may be one. A flapping link breaks seven times.
const maxLeaderChanges = 2

// TestClientsWriteWhileLinksAreBroken breaks links between nodes that all run, and that every client reaches. Each
// partition keeps a majority of replicas that can talk, so all of them must accept records. As long as any two nodes can
// reach each other, over a third one at least, all replicas must stay in sync, and leaders where they are.
func TestClientsWriteWhileLinksAreBroken(t *testing.T) {
	long.Test(t)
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
		}},
		{"a split with a bridge", 5, false, func(c *Cluster, n []msg.NodeID) { c.split(n[:2], n[3:]) }},
		// Some partitions have their majority on the smaller side, whose nodes the controller on the larger one fences.
		{"a split", 5, true, func(c *Cluster, n []msg.NodeID) { c.split(n[:2], n[2:]) }},
	} {
		t.Run(shape.name, func(t *testing.T) {
			t.Parallel()
			c := Start(t, Nodes(shape.nodes), Room(0))
			if shape.split { // first the larger side elects another controller, which fences after six seconds
				writeWhile(t, c, "2", 20*time.Second, shape.cut)
				return
			}
			changes, stall := writeWhile(t, c, "3", brokenFor, shape.cut)
			if stall > maxSilence {
				t.Logf("the machine was stalled for %s, so changes of leaders are not judged: %v", stall, changes)
				return
			}
			for n, times := range changes {
				if times > maxLeaderChanges {
					t.Errorf("partition %d changed its leader %d times, want at most %d", n, times, maxLeaderChanges)
				}
			}
		})
	}
}

// writeWhile produces to a topic with three replicas while links are broken. It fails the test if a partition acknowledges
// no record for longer than maxWriteGap plus the longest stall of the machine. It returns how often each partition has
// changed its leader, and that stall.
func writeWhile(t *testing.T, c *Cluster, minInSync string, lasts time.Duration,
	cut func(c *Cluster, nodes []msg.NodeID)) (changes map[int32]int32, stall time.Duration) {
	t.Helper()
	adm := admin(t, c)
	partitions := int32(2 * len(c.All()))
	if _, err := adm.CreateTopic(t.Context(), partitions, 3, map[string]*string{"min.insync.replicas": &minInSync}, "pulse"); err != nil {
		t.Fatal(err)
	}
	pulses, end := visitAll(t, c, "pulse", partitions)
	defer end()
	before := adm.epochs(t, "pulse")

	machine := watchStalls(t.Context(), t)
	begun := time.Now()
	cut(c, metadataLeaderFirst(t, c, adm))
	time.Sleep(time.Until(begun.Add(lasts)))
	stall = machine.longest()
	most := maxWriteGap + stall
	for n, p := range pulses {
		gap := max(p.longestSince(begun).length(), p.silentFor())
		t.Logf("partition %d: %s without an acknowledgement", n, gap.Round(time.Millisecond))
		if gap > most {
			t.Errorf("partition %d took no record for %s, want at most %s", n, gap.Round(time.Millisecond), most.Round(time.Millisecond))
		}
	}
	changes = adm.epochs(t, "pulse")
	for n := range changes {
		changes[n] -= before[n]
	}
	return changes, stall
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
		cl, err := kgo.NewClient(kgo.SeedBrokers(append(bootstrap[first:len(bootstrap):len(bootstrap)], bootstrap[:first]...)...),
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
		time.Sleep(200 * time.Millisecond) // other clusters need the processors, too
	}
}

// visitAll starts visit for each partition, and waits for the first acknowledgements.
func visitAll(t testing.TB, c *Cluster, topic string, partitions int32) (pulses []*pulse, end func()) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for n := range partitions {
		p := &pulse{}
		pulses = append(pulses, p)
		running.Go(func() { p.visit(ctx, t, c.Bootstrap(), topic, n) })
	}
	end = func() {
		stop()
		running.Wait()
	}
	for n, p := range pulses {
		if !p.after(time.Now(), 20*time.Second) {
			end()
			t.Fatalf("partition %d takes no record though nothing is broken", n)
		}
	}
	return pulses, end
}

// silentFor returns the time since the last acknowledgement.
func (p *pulse) silentFor() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Since(p.acks[len(p.acks)-1])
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
				await(t, 20*time.Second, fmt.Sprintf("%s, and a client of node %d publishes to partition %d", change.what, node, n),
					func() bool {
						return publishes(t, c.Node(node), protocol.PartitionSubject("pulse", n))
					})
			}
		}
		for i, node := range nodes {
			name := fmt.Sprintf("troupe_link_relayed{peer=%q}", fmt.Sprint(nodes[1-i]))
			await(t, 30*time.Second, fmt.Sprintf("%s, and %s of node %d is %v", change.what, name, node, change.relayed), func() bool {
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
	conn, err := nats.Connect("nats://" + through.NATS)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	answer, err := conn.Request(subject, []byte("round"), time.Second)
	return err == nil && answer.Header.Get(protocol.ErrorName) == ""
}
