//go:build e2e

package transactions

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
)

const (
	accountPartitions = 8
	tokenPartitions   = 6
	tokenCount        = 60
)

// workers are the transactional ids that work during the faults, and the time-outs of their transactions.
var workers = map[string]time.Duration{
	"transfer-1": 15 * time.Second, "transfer-2": 15 * time.Second, "transfer-slow": 2 * time.Second,
	"chain-1": 15 * time.Second, "chain-2": 15 * time.Second, "chain-slow": 2 * time.Second,
}

// Transactions run on three nodes while faults are injected. Each one is visible as a whole or not at all, as its
// client was told. Consumed offsets are committed together with the outputs, and no transaction hangs.
func TestTransactionsHoldUnderFaults(t *testing.T) {
	long.Test(t)
	t.Parallel()
	checkWhile(t, func(c *cluster.Cluster, work clients) {
		for until := time.Now().Add(faultTime()); time.Now().Before(until) && !t.Failed(); {
			f := faults[rand.IntN(len(faults))]
			f.run(t, c)
			awaitCommits(t, work, "after "+strconv.Quote(f.name))
		}
	})
}

// TestTransactionsSurviveTheLossOfEachDisk empties the data directory of one node after the other, so that in the end every
// replica is a copy that was made while transactions were open.
func TestTransactionsSurviveTheLossOfEachDisk(t *testing.T) {
	long.Test(t)
	t.Parallel()
	checkWhile(t, func(c *cluster.Cluster, work clients) {
		for _, n := range c.All() {
			n.Kill()
			n.Wipe()
			n.Start()
			awaitReplicas(t, c, n)
			awaitCommits(t, work, fmt.Sprintf("after the disk of node %d was replaced", n.ID))
		}
	})
}

// checkWhile runs transactions on three nodes while they are disturbed, and checks the history afterwards.
func checkWhile(t *testing.T, disturb func(*cluster.Cluster, clients)) {
	t.Helper()
	c := cluster.Start(t, cluster.Room(0), cluster.SegmentBytes(64<<10), cluster.Set("offsets.topic.num.partitions", "4"),
		cluster.Set("transaction.state.log.num.partitions", "4"), cluster.Set("group.initial.rebalance.delay.ms", "0"),
		cluster.Set("transaction.abort.timed.out.transaction.cleanup.interval.ms", "1000"), cluster.RoundTrip(long.RoundTrip(0)))
	h := newHistory()
	work := clients{c.Bootstrap(), h}
	createTopics(t, c)
	if err := work.seed(t.Context(), tokenCount); err != nil {
		t.Fatal(err)
	}
	var e evidence
	e.tokens = tokenCount
	following, unfollow := context.WithCancel(t.Context())
	var followers sync.WaitGroup
	followers.Go(func() { e.followedStable = h.follow(following, c.Bootstrap(), kgo.ReadCommitted()) })
	followers.Go(func() { e.followedAll = h.follow(following, c.Bootstrap(), kgo.ReadUncommitted()) })
	runWorkers(t, work, func() { disturb(c, work) })
	ctx, cancel := context.WithTimeout(t.Context(), maxEnd)
	defer cancel()
	if err := awaitEnds(ctx, c.Bootstrap()); err != nil {
		t.Error(err)
	}
	unfollow()
	followers.Wait()
	e.collect(ctx, t, c)
	for _, broken := range h.check(e) {
		t.Error(broken)
	}
	t.Logf("outcomes: %v; %d records are committed, %d were written", h.outcomes(), len(e.stable), len(e.all))
}

func createTopics(t *testing.T, c *cluster.Cluster) {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for name, partitions := range map[string]int32{accounts: accountPartitions, tokens: tokenPartitions} {
		if _, err := franz.CreateTopic(t.Context(), cl, partitions, 3, nil, name); err != nil {
			t.Fatal(err)
		}
	}
}

// runWorkers runs all workers during a function, and returns when they have ended.
func runWorkers(t *testing.T, work clients, during func()) {
	t.Helper()
	working, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	for id, timeout := range workers {
		if id[0] == 't' {
			running.Go(func() { work.transfer(working, id, timeout) })
		} else {
			running.Go(func() { work.chain(working, id, timeout) })
		}
	}
	awaitCommits(t, work, "at first")
	during()
}

// awaitCommits waits until transfers and chains have committed some more transactions.
func awaitCommits(t *testing.T, work clients, when string) {
	t.Helper()
	const enough = 5
	begun := time.Now()
	kinds := map[string][]string{"transfers": {"transfer-1", "transfer-2"}, "chains": {"chain-1", "chain-2"}}
	before, took := map[string]int{}, map[string]time.Duration{}
	for len(took) < len(kinds) && time.Since(begun) < maxEnd {
		for kind, ids := range kinds {
			count := 0
			for _, id := range ids {
				count += work.committedBy(id)
			}
			if _, known := before[kind]; !known {
				before[kind] = count
			}
			if took[kind] == 0 && count >= before[kind]+enough {
				took[kind] = time.Since(begun).Round(time.Millisecond)
			}
			if took[kind] == 0 {
				delete(took, kind)
			}
		}
		time.Sleep(20 * time.Millisecond)
	}
	t.Logf("%s: %d more transactions are committed after %v", when, enough, took)
	for kind := range kinds {
		if took[kind] == 0 {
			t.Errorf("%s: fewer than %d %s were committed within %s", when, enough, kind, maxEnd)
		}
	}
}

// collect reads the logs and the group's offsets.
func (e *evidence) collect(ctx context.Context, t *testing.T, c *cluster.Cluster) {
	t.Helper()
	var err error
	if e.stable, err = readAll(ctx, c.Bootstrap(), kgo.ReadCommitted()); err != nil {
		t.Fatal(err)
	}
	if e.all, err = readAll(ctx, c.Bootstrap(), kgo.ReadUncommitted()); err != nil {
		t.Fatal(err)
	}
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	offsets, err := kadm.NewClient(cl).FetchOffsets(ctx, group)
	if err != nil {
		t.Fatal(err)
	}
	e.offsets = map[int32]int64{}
	offsets.Each(func(o kadm.OffsetResponse) { e.offsets[o.Partition] = o.At })
}
