package cluster

import (
	"slices"
	"testing"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// One of a partition's two replicas loses its disk. The other one has every acknowledged record, and a new replica
// copies them.
func TestLostDiskOfOneOfTwoReplicasIsRestored(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Nodes(3), Room(0))
	adm := admin(t, c)
	on := adm.create(t, "orders", 2, nil)
	if err := produceOne(t, c, "orders", "one"); err != nil {
		t.Fatal(err)
	}
	adm.awaitCopies(t, "orders", 2)
	n := c.Node(on[0])
	n.Kill()
	n.Wipe()
	n.Start()
	poll.Until(t, "there are two replicas again", func() bool { return adm.isReplicated(t, "orders", 2) })
	if err := produceOne(t, c, "orders", "two"); err != nil {
		t.Fatal(err)
	}
	if got := consume(t, c, "orders", 2); !slices.Equal(got, []string{"one", "two"}) {
		t.Errorf("the topic holds %v", got)
	}
}
