//go:build e2e

package upgrade

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"testing"

	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
	"github.com/troupe/troupe/test/scratch"
)

// TestRestorePointsAreTakenWhileNodesAreUpgraded takes a point before the upgrade and after each node, while clients write. So nodes of
// both releases take part in one point, and build on each other's objects. Both releases can read all points, and the topic that is
// restored from each one has all records that were acknowledged before it.
func TestRestorePointsAreTakenWhileNodesAreUpgraded(t *testing.T) {
	earlier := earlierRelease(t)
	current, store := program.Troupe(t), scratch.Dir(t)
	w, nodes := startWorkloadWith(t, earlier, func(_ int, n *process.Node) { process.Args("--object-store", store)(n) })
	w.startWriters(map[string]worker{"Kafka publisher": w.publishKafka})
	w.awaitProgress("before the upgrade", noNode)
	w.restoreFromNewPoint(earlier, nodes[0], "restored-0")
	for i, n := range nodes {
		report(t, n.Stop())
		process.Binary(current)(n)
		process.Env(held)(n)
		n.Restart()
		awaitReplicas(t, w.bootstrap, len(nodes))
		w.awaitProgress(fmt.Sprintf("after the upgrade of %d nodes", i+1), noNode)
		w.restoreFromNewPoint(current, n, fmt.Sprint("restored-", i+1))
	}
	w.checkRecords()
	for _, binary := range []string{earlier, current} {
		report(t, w.command(binary, "storage", "points", "--object-store", store, "--verify-records"))
	}
}

// restoreFromNewPoint takes a point, and restores orders from it as another topic, which checkRecords then checks.
func (w *workload) restoreFromNewPoint(binary string, n *process.Node, topic string) {
	w.mu.Lock()
	w.acked[topic] = slices.Clone(w.acked[orders])
	w.mu.Unlock()
	run := func(args ...string) error {
		return w.command(binary, append(args, "--bootstrap", n.Bootstrap, "--operator", n.HTTP, "--timeout", maxWait.String())...)
	}
	poll.NoError(w, func() error { return run("cluster", "backup") }) // an attempt fails if a leader moves, or commits pause for a second
	if err := run("storage", "restore", orders, "--as", topic); err != nil {
		w.Fatal(err)
	}
}

func (w *workload) command(binary string, args ...string) error {
	ctx, cancel := context.WithTimeout(w.Context(), patience)
	defer cancel()
	if out, err := exec.CommandContext(ctx, binary, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("troupe %v: %w\n%s", args, err, out)
	}
	return nil
}
