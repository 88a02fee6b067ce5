package cluster

import (
	"context"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// grownMiB returns how much data the cluster has when the fourth node joins. TROUPE_GROW_MIB overrides it.
func grownMiB() int {
	if n, err := strconv.Atoi(os.Getenv("TROUPE_GROW_MIB")); err == nil {
		return n
	}
	return 64
}

// meter produces records of 1 KiB at a steady rate, and measures the time from when each one is due to its
// acknowledgement. So it includes the time that a record waits in the client.
type meter struct {
	client *kgo.Client
	topic  string

	mu     sync.Mutex
	waited []time.Duration
	failed error
}

const (
	meterRate = 1000 // records a second
	meterTick = 10 * time.Millisecond
)

func (m *meter) run(ctx context.Context) {
	value := make([]byte, 1024)
	ticks := time.NewTicker(meterTick)
	defer ticks.Stop()
	for due := time.Now(); ; due = due.Add(time.Second / meterRate) {
		for time.Now().Before(due) {
			select {
			case <-ctx.Done():
				return
			case <-ticks.C:
			}
		}
		m.client.Produce(context.Background(), &kgo.Record{Topic: m.topic, Value: value}, func(_ *kgo.Record, err error) {
			m.mu.Lock()
			defer m.mu.Unlock()
			m.waited = append(m.waited, time.Since(due))
			if err != nil {
				m.failed = err
			}
		})
	}
}

// report waits until that many records were acknowledged since the last call, and logs their latencies.
func (m *meter) report(t testing.TB, when string, records int) {
	t.Helper()
	poll.Until(t, when+", records are acknowledged", func() bool {
		m.mu.Lock()
		defer m.mu.Unlock()
		return len(m.waited) >= records
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.failed != nil {
		t.Errorf("%s: a record was refused: %v", when, m.failed)
	}
	all := m.waited
	m.waited = nil
	slices.Sort(all)
	t.Logf("%s: %d records acknowledged, p50 %.1f ms, p99 %.1f ms, worst %.1f ms", when, len(all),
		ms(all[len(all)/2]), ms(all[len(all)*99/100]), ms(all[len(all)-1]))
}

func ms(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// fill produces mib MiB as fast as possible.
func fill(t testing.TB, c *Cluster, topic string, mib int) {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic(topic),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.MaxBufferedRecords(8192), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	value := make([]byte, 64<<10)
	began := time.Now()
	for range mib * 16 {
		cl.Produce(t.Context(), &kgo.Record{Value: value}, func(_ *kgo.Record, err error) {
			if err != nil {
				t.Error(err)
			}
		})
	}
	if err := cl.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	t.Logf("%d MiB written to three replicas in %.1f s", mib, time.Since(began).Seconds())
}

// A node joins a cluster that has data and is written to at a steady rate. The controller balances the replicas without
// being asked.
func TestAFourthNodeTakesItsShare(t *testing.T) {
	long.Test(t)
	t.Parallel()
	c := Start(t)
	adm := admin(t, c)
	const topic, partitions = "orders", 12
	if _, err := adm.CreateTopic(t.Context(), partitions, 3, nil, topic); err != nil {
		t.Fatal(err)
	}
	adm.leaderOf(t, topic, 0)
	fill(t, c, topic, grownMiB())
	cl, err := franz.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.ProducerLinger(0))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	m := &meter{client: cl, topic: topic}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { m.run(ctx); close(done) }()
	m.report(t, "with three nodes", meterRate)
	added := time.Now()
	c.Add()
	t.Logf("the fourth node is there after %.1f s", time.Since(added).Seconds())
	poll.Within(t, 10*time.Minute, func() error {
		got := adm.replicasOn(t, 4, topic)
		return poll.Want(got == partitions*3/4 && adm.isReplicated(t, topic, 3), "got %d replicas on node 4, want a quarter, in sync", got)
	})
	t.Logf("balanced %.1f s after the fourth node was started", time.Since(added).Seconds())
	m.report(t, "meanwhile", 1)
	m.report(t, "with four nodes", meterRate)
	stop()
	<-done
	if err := cl.Flush(t.Context()); err != nil {
		t.Error(err)
	}
}
