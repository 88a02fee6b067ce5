package cluster

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/poll"
)

// mustRefuseStart starts a node whose process must end with an error that contains why.
func mustRefuseStart(t testing.TB, n *Node, why string) {
	t.Helper()
	if err := n.launch(); err != nil {
		t.Fatal(err)
	}
	if code := n.AwaitExit(); code != 1 || !strings.Contains(n.Log(), why) {
		t.Errorf("node %d ended with exit code %d, and did not say %q", n.ID, code, why)
	}
}

func TestDirectoryOfAnotherNodeOrVersionIsRefused(t *testing.T) {
	t.Parallel()
	c := Start(t)
	twin := c.unusedNode()
	twin.spec.ID, twin.spec.Dir = 2, c.Node(2).Dir
	mustRefuseStart(t, twin, "is in use by another process")

	twin.spec.ID = 7
	mustRefuseStart(t, twin, "shows that this directory belongs to node 2")

	n := c.Node(2)
	n.Kill()
	for file, change := range map[string]struct{ old, new, why string }{
		"node.json": {`"checksum":`, `"version":92,"new":`, "use a newer version of troupe"},
		"format":    {"format ", "format 9", "has a format that this version does not know"},
	} {
		path := filepath.Join(n.Dir, file)
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(strings.Replace(string(text), change.old, change.new, 1)), 0o600); err != nil {
			t.Fatal(err)
		}
		mustRefuseStart(t, n, change.why)
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	n.Start() // nothing was touched
}

// A node that is restarted with seeds of another cluster stays in its own and logs a warning. An empty node whose seeds
// belong to two clusters joins neither.
func TestSeedsOfAnotherClusterAreIgnored(t *testing.T) {
	t.Parallel()
	ours, theirs := Start(t, Nodes(2), Room(1)), Start(t, Nodes(1), Room(0))
	n := ours.Node(2)
	n.Kill()
	n.spec.Seeds = theirs.seeds()
	n.Start()
	poll.Until(t, "it says that the seed belongs to another cluster", func() bool {
		return strings.Contains(n.Log(), "belongs to another cluster; take it out of --seeds")
	})
	// They must not know the next node, which accepts connections and never responds.
	admins := map[*Cluster]operator{ours: admin(t, ours), theirs: admin(t, theirs)}
	lost := ours.unusedNode()
	lost.spec.Seeds = append(ours.seeds(), theirs.seeds()...)
	if err := lost.launch(); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "an empty node joins neither",
		func() bool { return strings.Contains(lost.Log(), "name seeds of one cluster only") })
	for c, adm := range admins {
		poll.Until(t, "the cluster has its own nodes and no other", func() bool { return len(adm.brokers(t)) == len(c.seeds()) })
		if _, err := adm.CreateTopic(t.Context(), 1, 1, nil, traffic.Topic); err != nil {
			t.Error(err)
		}
		if err := adm.raw.ProduceSync(t.Context(), &kgo.Record{Topic: traffic.Topic, Value: []byte("r000-p0 here")}).
			FirstErr(); err != nil {
			t.Error(err)
		}
	}
}
