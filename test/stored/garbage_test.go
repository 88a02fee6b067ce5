//go:build e2e

package stored

import (
	"path/filepath"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
)

const grace = "remote.log.gc.grace.ms"

// writeGarbage deletes a tiered topic, and has the collector complete the round that finds its objects, and stores that result.
func writeGarbage(t *testing.T, n *process.Node, store string) {
	const discarded = "discarded"
	createTopic(t, n, discarded, "remote.storage.enable=true", "local.retention.ms=1", "segment.ms=1")
	cl := client(t, n)
	put(t, cl, discarded, "k", "garbage")
	awaitOffset(t, kadm.NewClient(cl).ListLocalLogStartOffsets, discarded, 1)
	run(t, *writer, n, "topic", "delete", discarded)
	run(t, *writer, n, "cluster", "config", "--set", grace+"=5000")
	poll.Until(t, "a result of the collector", func() bool { return len(results(t, store)) > 0 })
	run(t, *writer, n, "cluster", "config", "--unset", grace)
}

// results returns the paths of what the collector has handed over in an object store.
func results(t *testing.T, store string) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(store, "*", "garbage", "*"))
	must(t, err)
	return paths
}

// endOfRound matches the collector's log line, with the number of objects that are garbage, and of those that it deletes now.
var endOfRound = regexp.MustCompile(`"objects":(\d+),"due":(\d+)`)

// Without the stored result, a collector would delete nothing in its first round.
func TestCollectorContinuesWithTheGarbageOfEarlierReleases(t *testing.T) {
	t.Parallel()
	for _, stored := range dirsWith(t, "*", hasHandover) {
		t.Run(stored, func(t *testing.T) {
			t.Parallel()
			if got := results(t, storeOf(stored)); len(got) != 1 {
				t.Fatalf("results of the collector: got %v, want one", got)
			}
			// The port 0 stands for the writer's, since a node at new addresses would suspend deletion.
			n, _ := startCopy(t, stored, process.Args("--set", grace+"=1000", "--kafka-advertise", "SASL_PLAINTEXT=127.0.0.1:0"))
			var first []string
			poll.Until(t, "the end of a round", func() bool { first = endOfRound.FindStringSubmatch(n.Log()); return first != nil })
			if garbage, due := first[1], first[2]; due == "0" {
				t.Errorf("the first round deletes none of %s objects, want those that the stored result has", garbage)
			}
			checkTiered(t, n)
		})
	}
}
