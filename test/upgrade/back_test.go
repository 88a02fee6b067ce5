//go:build e2e

package upgrade

import (
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

// held keeps the features of the earlier release when all nodes are upgraded.
const held = "TROUPE_SET=auto.feature.upgrade.enable=false"

// TestClusterGoesBackToTheEarlierRelease upgrades three nodes, takes them back as the manual says, and upgrades them for good, while
// clients work. Nothing acknowledged is lost.
func TestClusterGoesBackToTheEarlierRelease(t *testing.T) {
	earlier := earlierRelease(t)
	t.Parallel()
	current := process.Binary(program.Troupe(t))
	w, nodes := startWorkload(t, earlier)
	w.startWriters(map[string]worker{"Kafka publisher": w.publishKafka})
	w.start(map[string]worker{"Kafka member": w.joinKafka})
	w.awaitProgress("before the upgrade", noNode)

	report(t, w.command(earlier, "cluster", "config", "-b", w.bootstrap[0], "--set", "auto.feature.upgrade.enable=false"))
	w.restartAll(nodes, "upgraded", current)
	w.restartAll(nodes, "back", func(n *process.Node) {
		process.Binary(earlier)(n)
		if n == nodes[1] { // the others keep their directories
			report(t, os.RemoveAll(n.Dir))
		}
	})
	w.restartAll(nodes, "upgraded for good", current)
	report(t, w.command(program.Troupe(t), "cluster", "config", "-b", w.bootstrap[0], "--unset", "auto.feature.upgrade.enable"))
	w.awaitFeatureLevel(nodes, metadata.FeatureLevel)
	w.checkRecords()
}

// awaitReplicas waits until all replicas of all partitions are in sync.
func awaitReplicas(t *testing.T, bootstrap []string, nodes int) {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(bootstrap...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	poll.Until(t, "all replicas are in sync", func() bool {
		topics, err := kadm.NewClient(cl).ListTopicsWithInternal(t.Context())
		if err != nil || len(topics) == 0 {
			return false
		}
		behind := false
		topics.EachPartition(func(p kadm.PartitionDetail) { behind = behind || len(p.ISR) != nodes || p.Err != nil })
		return !behind
	})
}
