package cluster

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// replicas returns the members of a partition's raft group by raft id, as its leader sees them. It waits until there is a leader.
func (o operator) replicas(t testing.TB, topic string, partition int32) map[uint64]msg.NodeID {
	t.Helper()
	all := map[uint64]msg.NodeID{}
	poll.Until(t, "the leader of "+topic+" names its replicas", func() bool {
		for _, r := range o.describe(topic, partition).Replicas {
			all[r.RaftID] = r.Node
		}
		return len(all) > 0
	})
	return all
}

// awaitReplacement waits until a topic's only partition has three replicas in sync, which differ from those before. A lost replica
// stays in the ISR for as long as it lacks no record.
func (o operator) awaitReplacement(t testing.TB, topic string, before map[uint64]msg.NodeID) {
	t.Helper()
	poll.Until(t, "a replica of "+topic+" is replaced", func() bool {
		return !maps.Equal(o.replicas(t, topic, 0), before) && o.isReplicated(t, topic, 3)
	})
}

// recover makes a replica the only voter of its partition. The request goes to the node through.
func (o operator) recover(t testing.TB, through *Node, topic string, survivor msg.NodeID) error {
	t.Helper()
	resp, err := http.Post(fmt.Sprintf("http://%s/admin/partitions/%s/0/recover-unsafe?node=%d", through.HTTP, topic, survivor), "", nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if text, _ := io.ReadAll(resp.Body); resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", resp.Status, text)
	}
	return nil
}

// produceOne produces a record and waits for its acknowledgement.
func produceOne(t testing.TB, c *Cluster, topic, text string) error {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.RecordDeliveryTimeout(hangAfter),
		kgo.MetadataMinAge(250*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	return cl.ProduceSync(t.Context(), &kgo.Record{Topic: topic, Value: []byte(text)}).FirstErr()
}

// consume returns the first n records of a topic.
func consume(t testing.TB, c *Cluster, topic string, n int) []string {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.ConsumeTopics(topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var all []string
	poll.Until(t, "all records are read", func() bool {
		franz.Poll(t, cl, n).EachRecord(func(r *kgo.Record) { all = append(all, string(r.Value)) })
		return len(all) >= n
	})
	return all
}

// create creates a topic with one partition, and returns the nodes of its replicas.
func (o operator) create(t testing.TB, topic string, replicas int16, configs map[string]*string) []msg.NodeID {
	t.Helper()
	if _, err := o.CreateTopic(t.Context(), 1, replicas, configs, topic); err != nil {
		t.Fatal(err)
	}
	return o.partitions(t, topic)[0].Replicas
}

// Two of three replicas are lost with their disks. An operator recovers the partition from the third, and the other two
// nodes get new replicas.
func TestPartitionIsRecoveredFromItsLastReplica(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Nodes(5), Room(0)) // so that the metadata log keeps its majority
	adm := admin(t, c)
	on := adm.create(t, "orders", 3, nil)
	if err := produceOne(t, c, "orders", "one"); err != nil {
		t.Fatal(err)
	}
	adm.awaitCopies(t, "orders", 3)
	old := adm.replicas(t, "orders", 0)
	survivor, lost := on[2], on[:2]
	through := c.All()[slices.IndexFunc(c.All(), func(n *Node) bool { return !slices.Contains(on, n.ID) })]
	if err := adm.recover(t, through, "orders", survivor); err == nil {
		t.Fatal("a partition that has a leader was recovered")
	}
	for _, id := range lost {
		c.Node(id).Kill()
		c.Node(id).Wipe()
	}
	var err error
	poll.Until(t, "the recovery is taken", func() bool {
		err = adm.recover(t, through, "orders", survivor)
		return err == nil
	})
	if err := produceOne(t, c, "orders", "two"); err != nil {
		t.Fatalf("the recovered partition takes nothing: %v", err)
	}
	poll.Until(t, "the controller knows", func() bool {
		p := adm.partitions(t, "orders")[0]
		return p.Leader == survivor && len(p.Replicas) == 3 // the new ones on their way
	})
	for _, id := range lost {
		if err := c.Node(id).launch(); err != nil {
			t.Fatal(err)
		}
	}
	for _, id := range lost {
		if err := c.Node(id).awaitReady(); err != nil {
			t.Fatal(err)
		}
	}
	poll.Until(t, "there are three replicas again", func() bool { return adm.isReplicated(t, "orders", 3) })
	for id, node := range adm.replicas(t, "orders", 0) {
		if _, was := old[id]; was && node != survivor {
			t.Errorf("node %d is back as %d, which it was before", node, id)
		}
	}
	// The new replicas count for a majority, so the survivor may fail.
	c.Node(survivor).Kill()
	if err := produceOne(t, c, "orders", "three"); err != nil {
		t.Fatal(err)
	}
	if got := consume(t, c, "orders", 3); !slices.Equal(got, []string{"one", "two", "three"}) {
		t.Errorf("the topic holds %v", got)
	}
}

// A partition is recovered from one replica while the other two nodes are down. These return with their disks, whose
// logs may differ from the recovered one, so they get new replicas, too.
func TestReplicasThatMissedARecoveryAreReplaced(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Nodes(5), Room(0))
	adm := admin(t, c)
	on := adm.create(t, "orders", 3, nil)
	if err := produceOne(t, c, "orders", "one"); err != nil {
		t.Fatal(err)
	}
	adm.awaitCopies(t, "orders", 3)
	old := adm.replicas(t, "orders", 0)
	survivor, left := on[0], on[1:]
	for _, id := range left {
		c.Node(id).Kill()
	}
	poll.Until(t, "the recovery is taken", func() bool { return adm.recover(t, c.Node(survivor), "orders", survivor) == nil })
	if err := produceOne(t, c, "orders", "two"); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the controller knows", func() bool {
		moves, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(t.Context(), adm.raw)
		return err == nil && len(moves.Topics) == 1
	})
	c.StartAll()
	poll.Until(t, "there are three replicas again", func() bool { return adm.isReplicated(t, "orders", 3) })
	for id, node := range adm.replicas(t, "orders", 0) {
		if _, was := old[id]; was && node != survivor {
			t.Errorf("node %d is back as %d, which it was before", node, id)
		}
	}
	c.Node(survivor).Kill()
	if got := consume(t, c, "orders", 2); !slices.Equal(got, []string{"one", "two"}) {
		t.Errorf("the topic holds %v", got)
	}
}
