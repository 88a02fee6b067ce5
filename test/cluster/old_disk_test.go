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

// A node's data directory is replaced by an older copy, such as a backup, which lacks records that the node has
// acknowledged since. Its replicas must not vote with that log. After a restart the node gets new ones.
func TestNodeWithOlderDiskGetsNewReplicas(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t, Nodes(3), Room(0))
	adm := admin(t, c)
	adm.create(t, "orders", 3, nil)
	if err := produceOne(t, c, "orders", "one"); err != nil {
		t.Fatal(err)
	}
	adm.awaitCopies(t, "orders", 3)
	old := c.Node(adm.metadataLog(t).LeaderID%3 + 1)
	copied := filepath.Join(t.TempDir(), "copy")
	if err := old.Stop(); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(copied, os.DirFS(old.Dir)); err != nil {
		t.Fatal(err)
	}
	old.Start()
	for _, word := range []string{"two", "three"} {
		if err := produceOne(t, c, "orders", word); err != nil {
			t.Fatal(err)
		}
	}
	adm.awaitCopies(t, "orders", 3)
	before := adm.replicas(t, "orders", 0)
	old.Kill()
	old.Wipe()
	if err := os.CopyFS(old.Dir, os.DirFS(copied)); err != nil {
		t.Fatal(err)
	}
	if err := old.launch(); err != nil {
		t.Fatal(err)
	}
	old.AwaitExit()
	if !strings.Contains(old.Log(), "was left behind") {
		t.Error("the node ended without saying why")
	}
	old.Start()
	adm.awaitReplacement(t, "orders", before)
	poll.Until(t, "all three vote on the metadata again", func() bool { return adm.quorum(t) == 3 })
	other := c.Node(old.ID%3 + 1)
	other.Kill() // now the one that came back counts
	if err := produceOne(t, c, "orders", "four"); err != nil {
		t.Fatal(err)
	}
	if got := consume(t, c, "orders", 4); !slices.Equal(got, []string{"one", "two", "three", "four"}) {
		t.Errorf("the topic holds %v", got)
	}
}
