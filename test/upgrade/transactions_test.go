//go:build e2e

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

const (
	spread           = "spread"
	spreadPartitions = 6
	// maxCommitting is much longer than a transaction that waits for its time-out.
	maxCommitting = 5 * time.Minute
)

// TestTransactionsEndWhileNodesAreUpgraded upgrades three nodes. Producers with both
// versions of the protocol commit throughout, though coordinators and partition leaders are of different releases, and each
// transaction is visible in all partitions.
func TestTransactionsEndWhileNodesAreUpgraded(t *testing.T) {
	earlier := earlierRelease(t)
	current := process.Binary(program.Troupe(t))
	nodes := startCluster(t, earlier)
	var bootstrap []string
	for _, n := range nodes {
		bootstrap = append(bootstrap, n.Bootstrap)
	}
	createTopic(t, bootstrap, spread, spreadPartitions, nil)
	working, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	producers := []*spreader{{id: "registers-first", versions: kversion.V3_9_0()}, {id: "registers-itself", versions: kversion.Stable()}}
	for _, p := range producers {
		running.Go(func() { report(t, p.run(working, bootstrap)) })
	}
	committing := func(when string) {
		for _, p := range producers {
			p.awaitCommits(t, when)
		}
		t.Log(when + ", all producers commit transactions")
	}
	committing("before the upgrade")
	for i, n := range nodes {
		if err := n.Stop(); err != nil {
			t.Error(err)
		}
		current(n)
		n.Restart()
		committing(fmt.Sprintf("after the upgrade of %d nodes", i+1))
	}
	stop()
	running.Wait()
	checkSpread(t, bootstrap, producers)
}

// spreader is a producer whose transactions write one record to each partition.
type spreader struct {
	id        string
	versions  *kversion.Versions
	committed atomic.Int64
	last      atomic.Value // error text
	names     []string     // of the committed transactions
}

// awaitCommits waits until the producer has committed twenty more transactions.
func (p *spreader) awaitCommits(t *testing.T, when string) {
	t.Helper()
	want := p.committed.Load() + 20
	poll.Within(t, maxCommitting, func() error {
		return poll.Want(p.committed.Load() >= want, "%s: %s has committed %d transactions, want %d; its last error: %v",
			when, p.id, p.committed.Load(), want, p.last.Load())
	})
}

func (p *spreader) run(working context.Context, bootstrap []string) error {
	for session := 0; working.Err() == nil; session++ {
		cl, err := franz.NewClient(kgo.SeedBrokers(bootstrap...), kgo.TransactionalID(p.id), kgo.MaxVersions(p.versions),
			kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DefaultProduceTopic(spread))
		if err != nil {
			return err
		}
		for n := 0; working.Err() == nil && err == nil; n++ {
			name := fmt.Sprintf("%s/%d/%d", p.id, session, n)
			if err = once(cl, name); err == nil {
				p.names = append(p.names, name)
				p.committed.Add(1)
			} else {
				p.last.Store(err.Error())
			}
		}
		cl.Close()
	}
	return nil
}

// once commits a transaction. After an error, a new client has to continue.
func once(cl *kgo.Client, name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), maxWait)
	defer cancel()
	var all []*kgo.Record
	for p := range int32(spreadPartitions) {
		all = append(all, &kgo.Record{Partition: p, Value: []byte(name)})
	}
	return commit(ctx, cl, all...)
}

// commit writes records in one transaction.
func commit(ctx context.Context, cl *kgo.Client, records ...*kgo.Record) error {
	if err := cl.BeginTransaction(); err != nil {
		return err
	}
	if err := cl.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return errors.Join(err, cl.EndTransaction(ctx, kgo.TryAbort))
	}
	return cl.EndTransaction(ctx, kgo.TryCommit)
}

// checkSpread checks that each transaction is visible in all partitions or in none, and the committed ones in all.
func checkSpread(t *testing.T, bootstrap []string, producers []*spreader) {
	t.Helper()
	visible := readSpread(t, bootstrap)
	for name, n := range visible {
		if n != spreadPartitions {
			t.Errorf("%s is visible in %d of %d partitions", name, n, spreadPartitions)
		}
	}
	for _, p := range producers {
		for _, name := range p.names {
			if visible[name] == 0 {
				t.Errorf("%s was committed, and is not visible", name)
			}
		}
		t.Logf("%s committed %d transactions", p.id, len(p.names))
	}
}

// readSpread counts the committed records of each transaction, once no transaction is open.
func readSpread(t *testing.T, bootstrap []string) map[string]int {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(bootstrap...), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.ConsumeTopics(spread), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var ends kadm.ListedOffsets
	poll.Until(t, "all transactions have ended", func() bool {
		stable, err := kadm.NewClient(cl).ListCommittedOffsets(t.Context(), spread)
		if err = errors.Join(err, stable.Error()); err != nil {
			return false
		}
		ends, err = kadm.NewClient(cl).ListEndOffsets(t.Context(), spread)
		return errors.Join(err, ends.Error()) == nil && sameOffsets(stable, ends)
	})
	visible, left := map[string]int{}, spreadPartitions
	ctx, cancel := context.WithTimeout(t.Context(), 2*maxWait)
	defer cancel()
	for left > 0 {
		fetched := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("the ends of %d partitions were not read: %v", left, ctx.Err())
		}
		fetched.EachRecord(func(r *kgo.Record) {
			if !r.Attrs.IsControl() {
				visible[string(r.Value)]++
			}
			if end, _ := ends.Lookup(r.Topic, r.Partition); r.Offset == end.Offset-1 { // the last marker
				left--
			}
		})
	}
	return visible
}

func sameOffsets(a, b kadm.ListedOffsets) bool {
	same := true
	a.Each(func(o kadm.ListedOffset) {
		other, _ := b.Lookup(o.Topic, o.Partition)
		same = same && other.Offset == o.Offset
	})
	return same
}
