//go:build e2e

package stored

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/scratch"
)

// storedCluster has the directories of three nodes at feature level 8, which were killed.
const storedCluster = "testdata/" + thirdRelease + "/cluster"

// The stored nodes know each other by these addresses.
var (
	clusterPeers  = []string{"127.0.0.1:21401", "127.0.0.1:21402", "127.0.0.1:21403"}
	clusterRoutes = []string{"127.0.0.1:21411", "127.0.0.1:21412", "127.0.0.1:21413"}
)

func TestClusterOfAnEarlierReleaseOpensWhole(t *testing.T) {
	if *writer != "" {
		writeCluster(t)
		return
	}
	long.Test(t)
	t.Parallel()
	claimClusterAddresses(t)
	t.Run("all nodes return", func(t *testing.T) {
		nodes := startMembers(t, copyMember(t, 1), copyMember(t, 2), copyMember(t, 3))
		check(t, nodes[0], 1)
		produce(t, nodes[0], 2)
		awaitWholeCluster(t, nodes)
		check(t, nodes[2], 2)
	})
	t.Run("the third node returns later", func(t *testing.T) {
		nodes := startMembers(t, copyMember(t, 1), copyMember(t, 2))
		const want = "the nodes [3] have an older release, and may still run: if this lasts, stop all nodes"
		if got := nodes[0].Log() + nodes[1].Log(); !strings.Contains(got, want) {
			t.Errorf("the logs: got %s, want %q in them", got, want)
		}
		awaitLevel(t, nodes[0], metadata.ServingLevel)
		check(t, nodes[0], 1)
		produce(t, nodes[0], 2)
		nodes = append(nodes, startMembers(t, copyMember(t, 3))...)
		awaitWholeCluster(t, nodes)
		nodes[0].Kill()
		check(t, nodes[2], 2)
	})
}

func writeCluster(t *testing.T) {
	claimClusterAddresses(t)
	var members [][]process.Option
	for id := 1; id <= len(clusterPeers); id++ {
		members = append(members, append(member(id), process.Binary(*writer), process.Args("--commit-log-size", "128KiB")))
	}
	nodes := startMembers(t, members...)
	prepare(t, nodes[0], 3)
	produce(t, nodes[0], 1)
	trim(t, nodes[0])
	check(t, nodes[0], 1)
	for _, n := range nodes {
		n.Kill()
	}
	for i, n := range nodes {
		keep(t, n, filepath.Join("cluster", fmt.Sprint(i+1)))
	}
}

func claimClusterAddresses(t *testing.T) {
	for _, address := range append(clusterPeers, clusterRoutes...) {
		poll.Until(t, address+" is free", func() bool { return ports.Claim(t, address) })
	}
}

func member(id int) []process.Option {
	return []process.Option{process.Args("--node-id", fmt.Sprint(id), "--peer", clusterPeers[id-1], "--nats-routes", clusterRoutes[id-1],
		"--seeds", strings.Join(clusterPeers, ","), "--set", "offsets.retention.minutes=100000000",
		"--set", "offsets.topic.num.partitions=1", "--set", "log.cleaner.enable=false")}
}

// copyMember returns the options of a node with a copy of its stored directory.
func copyMember(t *testing.T, id int) []process.Option {
	dir := filepath.Join(scratch.Dir(t), "data")
	must(t, os.CopyFS(dir, os.DirFS(filepath.Join(storedCluster, fmt.Sprint(id)))))
	return append(member(id), process.Dir(dir))
}

// startMembers starts nodes at the same time, since none is ready alone.
func startMembers(t *testing.T, members ...[]process.Option) []*process.Node {
	t.Helper()
	nodes := make([]*process.Node, len(members))
	var starting sync.WaitGroup
	for i, options := range members {
		starting.Go(func() { nodes[i] = process.Start(t, options...) })
	}
	starting.Wait()
	if t.Failed() {
		t.FailNow()
	}
	return nodes
}

// awaitWholeCluster waits until the cluster has this release's feature level, and three replicas of each partition in sync.
func awaitWholeCluster(t *testing.T, nodes []*process.Node) {
	t.Helper()
	for _, n := range nodes {
		awaitLevel(t, n, metadata.FeatureLevel)
	}
	adm := kadm.NewClient(client(t, nodes[0]))
	poll.NoError(t, func() error {
		topics, err := adm.ListTopicsWithInternal(patience(t))
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if len(p.ISR) != len(nodes) {
				err = fmt.Errorf("replicas in sync of %s/%d: got %v, want all nodes", p.Topic, p.Partition, p.ISR)
			}
		})
		return err
	})
}

func awaitLevel(t *testing.T, n *process.Node, level int) {
	t.Helper()
	want := fmt.Sprintf("\ntroupe_cluster_feature_level %d\n", level)
	poll.Until(t, "the metrics have"+want, func() bool { return strings.Contains(call(t, n, http.MethodGet, "/metrics", ""), want) })
}
