package cluster

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// A node is started with an empty data directory, for example because its disk was not mounted, and gets new replicas.
// When it is started with the old directory again, the replicas there are obsolete and are replaced, too.
func TestOldDiskThatReturnsGetsNewReplicas(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Nodes(3), Room(0))
	adm := admin(t, c)
	adm.create(t, "orders", 3, nil)
	if err := produceOne(t, c, "orders", "one"); err != nil {
		t.Fatal(err)
	}
	adm.awaitCopies(t, "orders", 3)
	n := c.Node(adm.metadataLog(t).LeaderID%3 + 1)
	first, second := filepath.Join(t.TempDir(), "first"), filepath.Join(t.TempDir(), "second")
	n.Kill()
	if err := os.Rename(n.Dir, first); err != nil {
		t.Fatal(err)
	}
	n.Start()
	if err := produceOne(t, c, "orders", "two"); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the empty disk holds it all", func() bool { return adm.isReplicated(t, "orders", 3) && adm.quorum(t) == 3 })
	before := adm.replicas(t, "orders", 0)
	n.Kill()
	if err := os.Rename(n.Dir, second); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(first, n.Dir); err != nil {
		t.Fatal(err)
	}
	if err := n.launch(); err != nil {
		t.Fatal(err)
	}
	n.AwaitExit()
	if !strings.Contains(n.Log(), "was left behind") {
		t.Error("the node ended without saying why")
	}
	n.Start()
	adm.awaitReplacement(t, "orders", before)
	poll.Until(t, "all three vote on the metadata again", func() bool { return adm.quorum(t) == 3 })
	c.Node(n.ID%3 + 1).Kill() // now the one that came back counts
	if err := produceOne(t, c, "orders", "three"); err != nil {
		t.Fatal(err)
	}
	if got := consume(t, c, "orders", 3); !slices.Equal(got, []string{"one", "two", "three"}) {
		t.Errorf("the topic holds %v", got)
	}
}
