//go:build e2e

package stored

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/process"
)

const replayed = "replayed" // only the commit log has its last record

// killWithUnsyncedRecord kills the node, and takes the last record out of its segment, as a power loss may. After SIGKILL alone the
// segments are complete, and a release that skipped the replay would pass.
func killWithUnsyncedRecord(t *testing.T, n *process.Node) {
	createTopic(t, n, replayed)
	cl := client(t, n)
	put(t, cl, replayed, "k", "in the segment")
	topics, err := kadm.NewClient(cl).ListTopics(patience(t), replayed)
	must(t, err)
	partition := msg.TopicPartition{Topic: msg.TopicID(topics[replayed].ID)}
	segment := filepath.Join(n.Dir, "partitions", partition.String(), "00000000000000000001")
	before, err := os.Stat(segment)
	must(t, err)
	put(t, cl, replayed, "k", "in the commit log")
	n.Kill()
	must(t, os.Truncate(segment, before.Size()))
	if out, err := exec.Command(*writer, "log", "verify", n.Dir).CombinedOutput(); err != nil {
		t.Fatalf("verifying the logs: %v; if a checkpoint had just synced %s, write the directories again\n%s", err, segment, out)
	}
}

func checkReplayed(t *testing.T, n *process.Node) {
	checkUpTo(t, n, replayed, "0 k=in the segment", "1 k=in the commit log")
}
