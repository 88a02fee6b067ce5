//go:build e2e

//troupe:slow

package upgrade

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/internal/traffic"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
	"github.com/troupe/troupe/test/scratch"
)

var from = flag.String("upgrade.from", "", "the `binary` of the earlier release; by default the last one is built from git")

// earlierRelease returns the binary to upgrade from.
func earlierRelease(t *testing.T) string {
	t.Helper()
	if *from != "" {
		return *from
	}
	return program.ReleasedTroupe(t)
}

// maxWait limits how long a restarted node, an election or a rebalance may keep clients waiting.
const maxWait = 2 * time.Minute

// TestClientsWorkWhileNodesAreUpgraded upgrades three nodes, one after the other, under producers and a consumer group.
// Nothing acknowledged is lost. A transactional producer that was there before continues, without a restart.
func TestClientsWorkWhileNodesAreUpgraded(t *testing.T) {
	earlier := earlierRelease(t)
	current := process.Binary(program.Troupe(t))
	nodes := startCluster(t, earlier)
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
	handled := &handled{values: map[string]bool{}}
	transactions := startTransactions(t, bootstrap)
	producers.Go(func() { report(t, work.Run(working, 0)) })
	producers.Go(func() { report(t, work.Follow(working)) })
	producers.Go(func() { transactions.run(working) })
	for range 2 {
		consumers.Go(func() { report(t, handled.consume(consuming, bootstrap)) })
	}
	defer consumers.Wait()
	defer leave()
	defer producers.Wait()
	defer stop()

	progress(t, "before the upgrade", work, handled)
	for i, n := range nodes {
		if err := n.Stop(); err != nil {
			t.Error(err)
		}
		current(n)
		n.Restart()
		progress(t, fmt.Sprintf("after the upgrade of %d nodes", i+1), work, handled)
	}
	before := transactions.committed.Load()
	poll.Until(t, "the producer commits further transactions", func() bool { return transactions.committed.Load() > before+20 })

	stop()
	producers.Wait()
	broken, err := work.Verify(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, b := range broken {
		t.Error(b)
	}
	poll.Until(t, fmt.Sprintf("the group has read all %d records", work.Count()), func() bool { return handled.count() >= work.Count() })
}

// clusterConfigs make groups rebalance soon, also after a member was lost with its node.
var clusterConfigs = []string{
	"offsets.topic.num.partitions=4", "transaction.state.log.num.partitions=4", "group.initial.rebalance.delay.ms=0",
	"group.consumer.min.heartbeat.interval.ms=500", "group.consumer.heartbeat.interval.ms=500",
	"group.consumer.min.session.timeout.ms=6000", "group.consumer.session.timeout.ms=6000",
}

// startCluster starts three nodes that found a cluster. If there are options, each is for one node.
func startCluster(t *testing.T, binary string, each ...process.Option) []*process.Node {
	t.Helper()
	const count = 3
	free := ports.Free(t, 2*count)
	peers, routes := free[:count], free[count:]
	nodes := make([]*process.Node, count)
	var starting sync.WaitGroup
	for i := range nodes {
		starting.Go(func() {
			options := []process.Option{process.Binary(binary), process.Args("--node-id", fmt.Sprint(i+1), "--peer", peers[i],
				"--nats-routes", routes[i], "--seeds", strings.Join(peers, ",")), process.Dir(scratch.Dir(t))}
			for _, config := range clusterConfigs {
				options = append(options, process.Args("--set", config))
			}
			if each != nil {
				options = append(options, each[i])
			}
			nodes[i] = process.Start(t, options...)
		})
	}
	starting.Wait()
	if t.Failed() {
		t.FailNow()
	}
	return nodes
}

// createTopic creates a topic with three replicas, and waits until all nodes know it.
func createTopic(t *testing.T, bootstrap []string, topic string, partitions int32, configs map[string]*string) {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(bootstrap...))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if _, err := franz.CreateTopic(t.Context(), cl, partitions, 3, configs, topic); err != nil {
		t.Fatal(err)
	}
}

func report(t *testing.T, err error) {
	if err != nil {
		t.Error(err)
	}
}

// progress waits until producers and consumers have got on.
func progress(t *testing.T, when string, work *traffic.Traffic, h *handled) {
	t.Helper()
	acked, read := work.Count(), h.count()
	poll.Until(t, when+", records are acknowledged and read", func() bool { return work.Count() > acked+500 && h.count() > read+500 })
	t.Logf("%s: %d records acknowledged, %d read, longest gap %s", when, work.Count(), h.count(), work.Gap().Round(time.Millisecond))
}

// handled holds the values that a consumer group has read.
type handled struct {
	mu     sync.Mutex
	values map[string]bool
}

func (h *handled) count() int {
	h.mu.Lock()
	defer h.mu.Unlock()
	return len(h.values)
}

// consume is a member of the group until ctx ends.
func (h *handled) consume(ctx context.Context, bootstrap []string) error {
	cl, err := franz.NewClient(kgo.SeedBrokers(bootstrap...), kgo.ConsumerGroup("readers"), kgo.ConsumeTopics(traffic.Topic),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.AutoCommitInterval(200*time.Millisecond))
	if err != nil {
		return err
	}
	defer cl.Close()
	for ctx.Err() == nil {
		fetched := cl.PollFetches(ctx)
		h.mu.Lock()
		fetched.EachRecord(func(r *kgo.Record) { h.values[string(r.Value)] = true })
		h.mu.Unlock()
	}
	return nil
}

// transactional is a producer that attempts one transaction after the other, with one client.
type transactional struct {
	t         *testing.T
	client    *kgo.Client
	committed atomic.Int64
}

const transfers = "transfers"

func startTransactions(t *testing.T, bootstrap []string) *transactional {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(bootstrap...), kgo.TransactionalID("waiting"), kgo.DefaultProduceTopic(transfers))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	if _, err := kadm.NewClient(cl).CreateTopic(t.Context(), 3, 3, nil, transfers); err != nil {
		t.Fatal(err)
	}
	return &transactional{t: t, client: cl}
}

func (p *transactional) run(ctx context.Context) {
	for ctx.Err() == nil {
		if err := commit(ctx, p.client, kgo.StringRecord("a"), kgo.StringRecord("b")); err != nil {
			// After a failed EndTxn, franz-go begins no transaction until an abort has succeeded.
			aborted := p.client.EndTransaction(ctx, kgo.TryAbort)
			p.t.Logf("a transaction failed: %v; its abort: %v", err, aborted)
			time.Sleep(100 * time.Millisecond)
			continue
		}
		p.committed.Add(1)
	}
}
