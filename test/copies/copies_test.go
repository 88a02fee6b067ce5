//go:build e2e

package copies

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/program"
)

var (
	soak   = flag.Duration("copies.for", 0, "begin rounds for this long, with a source of three nodes")
	seed   = flag.Uint64("copies.seed", 0, "the seed of the first round's choices; 0 for a random one")
	binary = flag.String("copies.binary", "", "the `troupe` that makes the copies; by default that of this tree")
)

// segmentTime is a little more than the segment.ms of topics with compaction or retention.
const segmentTime = 250 * time.Millisecond

// site is a cluster with a client.
type site struct {
	*cluster.Cluster
	client *kgo.Client
	admin  *kadm.Client
}

func startSite(t *testing.T, opts ...cluster.Option) site {
	c := cluster.Start(t, append(opts, cluster.Direct(), cluster.Room(0), cluster.Set("auto.create.topics.enable", "false"))...)
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.ProducerBatchCompression(kgo.NoCompression()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return site{c, cl, kadm.NewClient(cl)}
}

// round has topics of its own, and checks their copies when its producers have stopped.
type round struct {
	*testing.T
	model
	source, target site
	binary         string
	random         *rand.Rand
	pace           time.Duration // a producer's pause between two writes
	allowed        chan struct{} // one item for each write, so that a slow machine doesn't make the logs longer
	began          time.Time
	topics         []topic
	copies         []*snapshot
	rejected       int
	// plain and holder write what the round itself needs, without transactions and with them.
	plain, holder *kgo.Client
}

func TestCopiesMatchTheModel(t *testing.T) {
	long.Test(t)
	if *binary == "" {
		*binary = program.Troupe(t)
	}
	nodes, pace, writes := 1, 10*time.Millisecond, 25
	if *soak > 0 {
		nodes, pace, writes = 3, 2*time.Millisecond, 50
	}
	source := startSite(t, cluster.Nodes(nodes), cluster.Set("log.cleaner.backoff.ms", "150"),
		cluster.Set("log.retention.check.interval.ms", "400"), cluster.Set("transaction.state.log.num.partitions", "3"))
	// Copies stay as they were made, so that they can be read.
	target := startSite(t, cluster.Nodes(1), cluster.Tiered(), cluster.Set("log.cleaner.enable", "false"),
		cluster.Set("log.retention.check.interval.ms", "86400000"))
	next := *seed
	if next == 0 {
		next = rand.Uint64N(1 << 32)
	}
	for end, first := time.Now().Add(*soak), true; first || time.Now().Before(end) && !t.Failed(); next, first = next+1, false {
		t.Run(fmt.Sprint("seed ", next), func(t *testing.T) {
			r := &round{T: t, source: source, target: target, binary: *binary, random: rand.New(rand.NewPCG(next, 0)), pace: pace,
				allowed: make(chan struct{}, writes)}
			r.createTopics(fmt.Sprint("r", next))
			r.run()
		})
	}
}

func (r *round) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *round) createTopics(prefix string) {
	chosen := kinds
	if *soak == 0 { // one that is compacted, and one that is not
		chosen = []kind{kinds[1+r.random.IntN(2)], kinds[3*r.random.IntN(2)]}
	}
	for _, k := range chosen {
		configs := map[string]*string{}
		if k.compacted || k.expires {
			configs["segment.ms"] = new("200")
		}
		if k.compacted {
			configs["cleanup.policy"], configs["min.cleanable.dirty.ratio"] = new("compact"), new("0.001")
		}
		if k.purged {
			configs["delete.retention.ms"] = new("50")
		}
		if k.expires {
			configs["retention.bytes"] = new("3000")
		}
		t := topic{prefix + "-" + k.suffix, k}
		_, err := franz.CreateTopic(r.Context(), r.source.client, partitions, -1, configs, t.name)
		r.must(err)
		r.topics = append(r.topics, t)
	}
}

func (r *round) run() {
	working, stop := context.WithCancel(r.Context())
	var producers sync.WaitGroup
	defer producers.Wait()
	defer stop()
	r.began = time.Now()
	r.plain, r.holder = r.newProducer(0), r.newProducer(6)
	for number := range 5 {
		cl, random := r.newProducer(number), rand.New(rand.NewPCG(r.random.Uint64(), 0))
		producers.Go(func() {
			if err := r.produce(working, cl, number, random); err != nil {
				r.Error(err)
				stop()
			}
		})
	}
	r.copyBesideImport()
	if working.Err() != nil {
		return // a producer has failed, and the model lacks the outcome of its write
	}
	stop()
	producers.Wait()
	r.copyAtRest()
	r.restoreFlippedBit()
	records := 0
	for _, s := range r.copies {
		records += len(s.records)
		if err := r.check(s); err != nil {
			r.Errorf("%s: %v", s.what, err)
		}
	}
	r.Logf("%d writes; %d copies with %d records were checked, and %d rejected", len(r.writes), len(r.copies), records, r.rejected)
	for _, t := range r.topics {
		_, err := r.source.admin.DeleteTopic(r.Context(), t.name)
		r.must(err)
	}
}

// copyBesideImport forks and backs up each topic. An import follows the source until two steps before the end, so it may miss a tombstone.
func (r *round) copyBesideImport() {
	var removals []func() *kgo.Record
	for _, t := range r.topics {
		removals = append(removals, r.doom(t, "imported"))
	}
	follower, steps := r.follow(), r.random.Perm(3*len(r.topics))
	step := func(i int) {
		forkPast := []func(topic){r.forkAtTime, r.forkAtOffset}[r.random.IntN(2)]
		[]func(topic){r.forkNow, forkPast, r.backUpAndRestore}[i%3](r.topics[i/3])
	}
	for _, i := range steps[2:] {
		step(i)
		if r.random.IntN(8) == 0 {
			r.suspend(follower.Process)
		}
	}
	r.must(follower.Process.Kill())
	_ = follower.Wait() // it was killed
	for _, remove := range removals {
		remove()
	}
	step(steps[0])
	step(steps[1])
}

// copyAtRest finishes the imports, and meanwhile forks at points within transactions. The producers have stopped.
func (r *round) copyAtRest() {
	compacted := r.topics[slices.IndexFunc(r.topics, func(t topic) bool { return t.compacted })]
	ends := r.commitAcrossLastFile(compacted)
	r.finishImports(func() {
		for _, t := range r.topics {
			if !t.compacted {
				r.forkWithinTransactions(t)
			}
		}
	})
	r.forkAt(compacted, ends)
}
