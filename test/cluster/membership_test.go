package cluster

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

func TestANodeJoinsThroughOneSeed(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Nodes(1), Room(2))
	adm := admin(t, c)
	if _, err := adm.CreateTopic(t.Context(), 3, -1, nil, traffic.Topic); err != nil {
		t.Fatal(err)
	}
	work := traffic.New(c.Bootstrap()...)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- work.Run(ctx, 0) }()
	c.Add()
	c.Add()
	poll.Until(t, "all three nodes are there for clients", func() bool { return len(adm.brokers(t)) == 3 })
	// A topic without an explicit replication factor gets three replicas.
	poll.Until(t, "the topic has three replicas", func() bool { return adm.isReplicated(t, traffic.Topic, 3) })
	stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
	// The first node is no longer needed for a majority.
	c.Node(1).Kill()
	verify(t, traffic.Continued(work, c.Bootstrap()[1:]...))
}

// verify checks that all acknowledged records are there, once and in order.
func verify(t testing.TB, work *traffic.Traffic) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
	defer cancel()
	broken, err := work.Verify(ctx)
	if err != nil {
		t.Error(err)
	}
	for _, b := range broken[:min(len(broken), 20)] {
		t.Error(b)
	}
	t.Logf("%d records acknowledged, %d promises broken", work.Count(), len(broken))
}

func TestAWipedNodeComesBackAsANewReplica(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t)
	adm := admin(t, c)
	work := traffic.New(c.Bootstrap()...)
	if err := work.Create(t.Context(), 6, 3); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- work.Run(ctx, 0) }()
	poll.Until(t, "work is under way", func() bool { return work.Count() > 5000 })
	n := c.Node(2)
	n.Kill()
	n.Wipe()
	n.Start()
	poll.Until(t, "the wiped node holds every partition again", func() bool { return adm.replicasOn(t, 2, traffic.Topic) == 6 })
	poll.Until(t, "every partition has three replicas in sync", func() bool { return adm.isReplicated(t, traffic.Topic, 3) })
	stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
	// The wiped node counts for a majority again, so another one may fail.
	c.Node(1).Kill()
	verify(t, work)
}

func TestWipedSeedsFoundNoSecondCluster(t *testing.T) {
	t.Parallel()
	c := Start(t)
	for _, id := range []msg.NodeID{1, 2} {
		c.Node(id).Kill()
		c.Node(id).Wipe()
	}
	c.Node(3).Kill()
	for _, id := range []msg.NodeID{1, 2} {
		if err := c.Node(id).launch(); err != nil {
			t.Fatal(err)
		}
	}
	poll.Until(t, "the wiped seeds wait for the third", func() bool {
		return strings.Contains(c.Node(1).Log(), "no response from seeds") && strings.Contains(c.Node(2).Log(), "no response from seeds")
	})
	time.Sleep(time.Second) // they must go on waiting
	for _, id := range []msg.NodeID{1, 2} {
		if strings.Contains(c.Node(id).child.Output(), "ready") {
			t.Errorf("node %d serves: there are two clusters now", id)
		}
	}
}

// A node that stops has itself fenced, so clients don't see it any more. A killed node is listed until its lease
// expires.
func TestMetadataOmitsStoppedNodes(t *testing.T) {
	t.Parallel()
	c := Start(t)
	adm := admin(t, c)
	for _, id := range []msg.NodeID{2, 1} { // the first founder leads the metadata log, as a rule
		// A stop waits only briefly for the controller, which a busy machine can exceed.
		unfenced := func() int {
			return strings.Count(c.Node(id).Log(), "can't notify the cluster that this node is stopping")
		}
		for stops, fenced := 0, false; !fenced; stops++ {
			if stops == 5 {
				t.Fatalf("node %d has stopped %d times without being fenced", id, stops)
			}
			before := unfenced()
			if err := c.Node(id).Stop(); err != nil {
				t.Fatal(err)
			}
			fenced = unfenced() == before
			poll.Until(t, "Metadata lists two nodes", func() bool { return len(adm.brokers(t)) == 2 })
			c.Node(id).Start()
			poll.Until(t, "Metadata lists three nodes again", func() bool { return len(adm.brokers(t)) == 3 })
		}
	}
}

func TestSecondNodeWithTheSameIDDoesNotJoin(t *testing.T) {
	t.Parallel()
	c := Start(t)
	adm := admin(t, c) // it must not know the next node, which accepts connections and never responds
	again := c.unusedNode()
	again.spec.ID = 2 // in a directory of its own
	if err := again.launch(); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the second node knows the first", func() bool {
		return strings.Contains(again.Log(), "is alive")
	})
	poll.Until(t, "Metadata lists three nodes", func() bool { return len(adm.brokers(t)) == 3 })
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Node(2).Kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := cl.Ping(t.Context()); err != nil {
		t.Errorf("the first node 2: %v", err)
	}
}

func TestAcknowledgedRecordsSurviveTheKillOfAllNodes(t *testing.T) {
	t.Parallel()
	c := Start(t)
	work := traffic.New(c.Bootstrap()...)
	if err := work.Create(t.Context(), 12, 3); err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- work.Run(ctx, 0) }()
	poll.Until(t, "work is under way", func() bool { return work.Count() > 5000 })
	c.KillAll()
	begun := time.Now()
	c.StartAll()
	before := work.Count()
	poll.Until(t, "records are acknowledged again", func() bool { return work.Count() > before })
	t.Logf("killed all at once, whole again %s after their start", time.Since(begun).Round(time.Millisecond))
	stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
	verify(t, work)
}
