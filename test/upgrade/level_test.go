//go:build e2e

package upgrade

import (
	"os"
	"os/exec"
	"testing"

	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
	"github.com/troupe/troupe/test/scratch"
)

// copyLowerLevelDir returns the data directory of a single node at metadata.QueuesLevel, with its ACLs turned off.
func copyLowerLevelDir(t *testing.T) string {
	dir := scratch.Dir(t)
	report(t, os.CopyFS(dir, os.DirFS("../stored/testdata/5b429363/link/source")))
	n := process.Start(t, process.Dir(dir), process.Env(held), process.Args("--super-users", "User:ANONYMOUS"))
	cmd := exec.Command(program.Troupe(t), "acl", "mode", "off", "--bootstrap", n.Bootstrap)
	cmd.Env = []string{"TROUPE_OPERATOR=" + n.HTTP}
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("turning ACLs off: %v\n%s", err, out)
	}
	report(t, n.Stop())
	return dir
}

// TestClientsWorkWhileTheFeatureLevelRises adds two nodes to a cluster of a lower level, holds that level, and then lets it rise in a
// rolling restart. Nothing acknowledged is lost, and a feature of the new level works.
func TestClientsWorkWhileTheFeatureLevelRises(t *testing.T) {
	long.Test(t)
	t.Parallel()
	dir, store := copyLowerLevelDir(t), objectStore(t)
	w, nodes := startWorkloadWith(t, program.Troupe(t), func(index int, n *process.Node) {
		store(n)
		process.Env(held)(n)
		if index == 0 {
			n.Dir = dir
		}
	})
	w.startWriters(map[string]worker{"Kafka publisher": w.publishKafka})
	w.start(map[string]worker{"Kafka member": w.joinKafka})
	w.awaitFeatureLevel(nodes, metadata.QueuesLevel)

	w.restartAll(nodes, "without the hold", process.OnlyEnv())
	w.awaitFeatureLevel(nodes, metadata.FeatureLevel)
	w.startTiering()
	w.awaitProgress("with a tiered topic", noNode)
	w.checkRecords()
}
