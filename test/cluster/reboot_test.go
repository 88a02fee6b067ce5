package cluster

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

var cached = map[string]*string{"write.caching": new("true")}

// awaitQuarantine waits until a node logs that one of its replicas may have lost records and no longer votes.
func awaitQuarantine(t *testing.T, c *Cluster, id msg.NodeID) {
	t.Helper()
	poll.Until(t, "the replica stands aside", func() bool {
		return strings.Contains(c.Node(id).Log(), "it gives up its vote")
	})
}

// One of three machines loses power. Its replica of a topic with write.caching may lack acknowledged records and is
// replaced. The replica of a topic without write.caching stays.
func TestReplicaWithWriteCachingIsReplacedAfterPowerLoss(t *testing.T) {
	t.Parallel()
	c := Start(t, Room(0))
	adm := admin(t, c)
	adm.create(t, "cached", 3, cached)
	adm.create(t, "synced", 3, nil)
	for _, topic := range []string{"cached", "synced"} {
		if err := produceOne(t, c, topic, "one"); err != nil {
			t.Fatal(err)
		}
		adm.awaitCopies(t, topic, 3)
	}
	before := map[string]map[uint64]msg.NodeID{"cached": adm.replicas(t, "cached", 0), "synced": adm.replicas(t, "synced", 0)}
	c.Node(2).Reboot()
	c.Node(2).Start()
	awaitQuarantine(t, c, 2)
	for _, topic := range []string{"cached", "synced"} {
		var all map[uint64]msg.NodeID
		poll.Until(t, "there are three replicas of "+topic+" again", func() bool {
			all = adm.replicas(t, topic, 0) // four during the replacement
			same := slices.Equal(ids(all), ids(before[topic]))
			return len(all) == 3 && same == (topic == "synced") && adm.isReplicated(t, topic, 3)
		})
		for id, node := range all {
			if _, was := before[topic][id]; was == (topic == "cached" && node == 2) {
				t.Errorf("the replica of %s on node %d is %d; before they were %v", topic, node, id, before[topic])
			}
		}
	}
	// The new replica has every record and counts for a majority.
	c.Node(1).Kill()
	if err := produceOne(t, c, "cached", "two"); err != nil {
		t.Fatal(err)
	}
	if got := consume(t, c, "cached", 2); !slices.Equal(got, []string{"one", "two"}) {
		t.Errorf("the topic holds %v", got)
	}
}

func ids(replicas map[uint64]msg.NodeID) []uint64 {
	var all []uint64
	for id := range replicas {
		all = append(all, id)
	}
	slices.Sort(all)
	return all
}

// All machines lose power at once. With write.caching, no replica surely has every acknowledged record, so the
// partition stays offline until an operator chooses one.
func TestWriteCachingStaysOfflineAfterPowerLossOfAllMachines(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Room(0))
	adm := admin(t, c)
	adm.create(t, "cached", 3, cached)
	adm.create(t, "alone", 1, cached)
	for _, topic := range []string{"cached", "alone"} {
		if err := produceOne(t, c, topic, "one"); err != nil {
			t.Fatal(err)
		}
	}
	adm.awaitCopies(t, "cached", 3)
	for _, n := range c.All() {
		n.Reboot()
	}
	c.StartAll()
	for _, n := range c.All() {
		awaitQuarantine(t, c, n.ID)
	}
	// A partition with a single replica continues with the records that are left.
	if err := produceOne(t, c, "alone", "two"); err != nil {
		t.Error(err)
	}
	// Nobody may be elected within four seconds, which is longer than an election takes, not even after a restart of
	// the process.
	c.Node(1).Kill()
	c.Node(1).Start()
	for until := time.Now().Add(4 * time.Second); time.Now().Before(until); time.Sleep(50 * time.Millisecond) {
		if p := adm.partitions(t, "cached")[0]; p.Leader > 0 {
			t.Fatalf("node %d leads, and may have forgotten what was acknowledged", p.Leader)
		}
	}
	var err error
	poll.Until(t, "the recovery is taken", func() bool {
		err = adm.recover(t, c.Node(1), "cached", 3)
		return err == nil
	})
	poll.Until(t, "there are three replicas again", func() bool { return adm.isReplicated(t, "cached", 3) })
	if err := produceOne(t, c, "cached", "two"); err != nil {
		t.Fatal(err)
	}
	if got := consume(t, c, "cached", 2); !slices.Equal(got, []string{"one", "two"}) {
		t.Errorf("the topic holds %v", got)
	}
}
