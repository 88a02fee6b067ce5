// Command failover measures how long producers wait when one of three nodes is killed, beside many idle partitions, on Troupe
// and on Apache Kafka.
//
// Ten partitions have a producer each, which sends one record after the other with acks=all. The others are in topics of
// their own, and idle. Everything has three replicas. Each round starts new nodes, kills one of them with SIGKILL, and
// measures the longest time in which a partition's producer got no answer, and the time until all partitions have leaders.
//
//	go run ./test/bench/failover [-rounds 3] [-kafka=false] [-scale 1]
//
// With -scale 1 there are 3,000 partitions. Kafka needs Java 17 and Maven, which downloads its jars once into the user's cache
// directory.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
	"github.com/troupe/troupe/test/internal/franz"
)

const (
	partitions = 3000
	busy       = 10
	// settle is how long the idle partitions are left alone before the kill; fewer of them get less.
	settle = 10 * time.Second
)

func main() {
	var o figures.Options
	o.Flags(3, 20*time.Minute)
	kafka := flag.Bool("kafka", true, "run Apache Kafka, too")
	o.Main("failover", func(ctx context.Context, dir string) error { return run(ctx, o, *kafka, dir) })
}

// contender starts one of the clusters.
type contender struct {
	name  string
	start func(ctx context.Context, dir string, sets ...string) (*trio.Cluster, error)
}

func (c contender) Title() string { return c.name }

func run(ctx context.Context, o figures.Options, kafka bool, dir string) error {
	all := []contender{{"troupe", trio.StartTroupe}}
	if kafka {
		all = append(all, contender{"kafka", trio.StartKafka})
	}
	var t figures.Table
	defer o.Report("failover", &t) // also print what was measured before an error
	idle := max(1, int(partitions*o.Scale)-busy)
	return figures.Each(o, all, func(_ int, c contender) error {
		waits, led, err := c.measure(ctx, dir, idle)
		if err != nil {
			return err
		}
		slices.Sort(waits)
		t.Add("median wait of a partition's producer, ms", c.name, milliseconds(waits[len(waits)/2]))
		t.Add("longest wait, ms", c.name, milliseconds(waits[len(waits)-1]))
		t.Add("until all partitions have leaders again, ms", c.name, milliseconds(led))
		return nil
	})
}

func milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }

// measure kills the last node, and returns how long each busy partition's producer waited, and when all partitions had
// leaders again.
func (c contender) measure(ctx context.Context, dir string, idle int) (waits []time.Duration, led time.Duration, err error) {
	dir, err = os.MkdirTemp(dir, c.name)
	if err != nil {
		return nil, 0, err
	}
	defer os.RemoveAll(dir)
	cluster, err := c.start(ctx, dir)
	defer cluster.Kill()
	if err == nil {
		err = cluster.AwaitNodes(ctx)
	}
	if err == nil {
		err = create(ctx, cluster, idle)
	}
	if err == nil {
		err = trio.AwaitLeaders(ctx, cluster.Kafka, busy+idle)
	}
	if err != nil {
		return nil, 0, err
	}
	p, err := startProducers(ctx, cluster)
	if err != nil {
		return nil, 0, err
	}
	defer p.stop()
	time.Sleep(settle * time.Duration(min(busy+idle, partitions)) / partitions)
	killed := time.Now()
	if err := cluster.Processes[trio.Nodes-1].Process.Kill(); err != nil {
		return nil, 0, fmt.Errorf("killing a node: %w", err)
	}
	var all errgroup.Group
	all.Go(func() error {
		defer func() { led = time.Since(killed) }()
		return trio.AwaitLeaders(ctx, cluster.Kafka[:trio.Nodes-1], busy+idle)
	})
	all.Go(func() (err error) {
		waits, err = p.waits(ctx, killed)
		return err
	})
	err = all.Wait()
	return waits, led, err
}

func create(ctx context.Context, cluster *trio.Cluster, idle int) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(cluster.Kafka...))
	if err != nil {
		return err
	}
	defer cl.Close()
	if _, err := franz.CreateTopic(ctx, cl, busy, trio.Nodes, nil, "busy"); err != nil {
		return fmt.Errorf("creating the partitions of the producers: %w", err)
	}
	return trio.CreateIdle(ctx, cluster, idle)
}
