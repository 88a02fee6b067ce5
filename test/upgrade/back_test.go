package upgrade

import (
	"context"
	"fmt"
	"os"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/internal/process"
	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/program"
)

// held keeps the features of the earlier release when all nodes are upgraded.
const held = "TROUPE_SET=auto.feature.upgrade.enable=false"

// TestClusterGoesBackToTheEarlierRelease upgrades three nodes, takes them back as the manual says, and upgrades them for good, while
// producers and a consumer group work. Nothing acknowledged is lost.
func TestClusterGoesBackToTheEarlierRelease(t *testing.T) {
	if *from == "" {
		t.Skip("needs -upgrade.from, the binary of an earlier release")
	}
	current := process.Binary(program.Troupe(t))
	nodes := startCluster(t, *from)
	var bootstrap []string
	for _, n := range nodes {
		bootstrap = append(bootstrap, n.Bootstrap)
	}
	work := traffic.New(bootstrap...)
	if err := work.Create(t.Context(), 6, 3); err != nil {
		t.Fatal(err)
	}
	working, stop := context.WithCancel(t.Context())
	consuming, leave := context.WithCancel(t.Context())
	var producers, consumers sync.WaitGroup
	read, transactions := &handled{values: map[string]bool{}}, startTransactions(t, bootstrap)
	producers.Go(func() { report(t, work.Run(working, 0)) })
	producers.Go(func() { report(t, work.Follow(working)) })
	producers.Go(func() { transactions.run(working) })
	consumers.Go(func() { report(t, read.consume(consuming, bootstrap)) })
	defer consumers.Wait()
	defer leave()
	defer producers.Wait()
	defer stop()
	progress(t, "before the upgrade", work, read)
	known := knowsTransactions(t, bootstrap)

	restart := func(what string, change func(*process.Node)) {
		for i, n := range nodes {
			if err := n.Stop(); err != nil {
				t.Error(err)
			}
			change(n)
			n.Restart()
			awaitReplicas(t, bootstrap, len(nodes))
			progress(t, fmt.Sprintf("%s, node %d", what, i+1), work, read)
		}
	}
	restart("upgraded", func(n *process.Node) { current(n); process.OnlyEnv(held)(n) })
	restart("back", func(n *process.Node) {
		process.Binary(*from)(n)
		process.OnlyEnv()(n)
		if err := os.RemoveAll(n.Dir); err != nil { // the earlier release can't read it any more
			t.Fatal(err)
		}
	})
	restart("upgraded again", func(n *process.Node) { current(n); process.OnlyEnv(held)(n) })
	if got := transactions.committed.Load(); got > 0 && !known {
		t.Errorf("%d transactions were committed, want none as long as the cluster can go back", got)
	}
	restart("for good", process.OnlyEnv())
	await(t, "the waiting producer commits transactions", func() bool { return transactions.committed.Load() > 20 })

	stop()
	producers.Wait()
	broken, err := work.Verify(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range broken {
		t.Error(b)
	}
	await(t, fmt.Sprintf("the group has read all %d records", work.Count()), func() bool { return read.count() >= work.Count() })
}

// awaitReplicas waits until all replicas of all partitions are in sync.
func awaitReplicas(t *testing.T, bootstrap []string, nodes int) {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(bootstrap...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	await(t, "all replicas are in sync", func() bool {
		topics, err := kadm.NewClient(cl).ListTopicsWithInternal(t.Context())
		if err != nil || len(topics) == 0 {
			return false
		}
		behind := false
		topics.EachPartition(func(p kadm.PartitionDetail) { behind = behind || len(p.ISR) != nodes || p.Err != nil })
		return !behind
	})
}
