//go:build e2e

package stored

import (
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
	"github.com/troupe/troupe/test/scratch"
)

const (
	dropped = "dropped" // deleted after the last point
	journal = "journal" // has one more record in each point
)

// writePoints takes two restore points, of which the second shares objects with the first.
func writePoints(t *testing.T, n *process.Node) {
	run(t, *writer, n, "cluster", "config", "--set", "restore.points.retention.ms=6311520000000")
	cl := client(t, n)
	createTopic(t, n, dropped)
	createTopic(t, n, journal)
	put(t, cl, dropped, "k", "only")
	for _, value := range []string{"first", "second"} {
		put(t, cl, journal, "k", value)
		run(t, *writer, n, "cluster", "backup")
	}
	run(t, *writer, n, "topic", "delete", dropped)
}

// continuePoints restores a topic from each stored point, and from a new one that follows them.
func continuePoints(t *testing.T, n *process.Node, stored string) {
	restore := func(topic, as string, flags ...string) {
		run(t, program.Troupe(t), n, append([]string{"storage", "restore", topic, "--as", as}, flags...)...)
	}
	restore(dropped, "undeleted")
	checkTopic(t, n, "undeleted", kgo.ReadCommitted(), []string{"0 k=only"})

	_, first := firstPoint(t, stored)
	restore(journal, "oldest", "--at", first)
	checkTopic(t, n, "oldest", kgo.ReadCommitted(), []string{"0 k=first"})

	put(t, client(t, n), journal, "k", "third")
	run(t, program.Troupe(t), n, "cluster", "backup")
	restore(journal, "newest")
	checkTopic(t, n, "newest", kgo.ReadCommitted(), []string{"0 k=first", "1 k=second", "2 k=third"})
}

// firstPoint returns the storage id of a stored data directory, and the id of its oldest restore point.
func firstPoint(t *testing.T, stored string) (storage, point string) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(storeOf(stored), "*", "points", "*"))
	if err != nil || len(paths) != 2 {
		t.Fatalf("restore points of %s: got %v, %v, want two", stored, paths, err)
	}
	return filepath.Base(filepath.Dir(filepath.Dir(paths[0]))), filepath.Base(paths[0])
}

// TestClustersAreRestoredFromPointsOfEarlierReleases begins with an empty data directory, and only the stored object store.
func TestClustersAreRestoredFromPointsOfEarlierReleases(t *testing.T) {
	t.Parallel()
	for _, stored := range dirsWith(t, "killed", hasPoints) {
		t.Run(stored, func(t *testing.T) {
			t.Parallel()
			storage, _ := firstPoint(t, stored)
			n, sasl := start(t, process.Dir(scratch.Dir(t)), copyStore(t, stored), process.Args("--restore-from", storage))
			check(t, n, 1)
			checkFeatures(t, n, sasl)
			checkTiered(t, n)
			expectStreamsGroup(t, n, "Empty in epoch 3")
			checkBounds(t, n)
			checkBilled(t, n, 1)

			run(t, program.Troupe(t), n, "storage", "adopt", "--yes")
			run(t, program.Troupe(t), n, "cluster", "config", "--set", "delayed.delivery.enable=true")
			continueQueue(t, n)
			continueDelays(t, n)
			continueConditions(t, n)
			continuePoints(t, n, stored)
		})
	}
}
