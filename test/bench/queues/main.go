// Command queues compares work queues on this machine, in one run: share groups on Troupe and on Apache Kafka, both with franz-go, and
// a JetStream work queue that syncs each write.
//
// Workers drain a backlog of 100-byte records from one partition or stream. Each has its own connection, and takes records, works on
// them, acknowledges them and waits for the confirmation, in turn. The clock starts when all have had records, or after joinWait.
//
//	go run ./test/bench/queues [-nodes 1] [-rounds 3] [-contenders troupe,kafka,jetstream] [-only single] [-scale 1] [-failover]
//
// Kafka needs Java 17 and Maven, and is warmed up first.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

// contender is a cluster with queues.
type contender struct {
	*trio.Cluster
	// fill creates a queue with a backlog.
	fill func(ctx context.Context, queue string, w work) error
	// join connects a worker that takes up to w.batch records at a time.
	join func(ctx context.Context, queue string, w work) (worker, error)
}

type worker interface {
	// take waits for records, and returns their number, which may be 0.
	take(ctx context.Context) (int, error)
	// acknowledge accepts them, and waits for the confirmation.
	acknowledge(ctx context.Context) error
	close()
}

// errUnconfirmed means that an acknowledgement does not count, as its records will be delivered again.
var errUnconfirmed = errors.New("the acknowledgement has failed")

// work is one measurement.
type work struct {
	workers, batch, backlog int
	// each is the time that a worker needs for a record.
	each time.Duration
	// partitions is 0 for one. compressed has them written in batches of 1 MB with zstd, instead of 16 KiB without a codec.
	// Neither applies to JetStream.
	partitions int32
	compressed bool
}

func (w work) Title() string {
	switch {
	case w.each > 0:
		return fmt.Sprintf("%d workers, %v per record", w.workers, w.each)
	case w.partitions > 0:
		return fmt.Sprintf("%d workers, one by one from %d partitions", w.workers, w.partitions)
	case w.compressed:
		return fmt.Sprintf("%d workers, one by one from compressed batches", w.workers)
	case w.batch == 1:
		return fmt.Sprintf("%d workers, single records", w.workers)
	}
	return fmt.Sprintf("%d workers, batches", w.workers)
}

var (
	spread = work{workers: 200, batch: 1, backlog: 400_000, partitions: 100}
	works  = []work{
		{workers: 1, batch: 500, backlog: 400_000}, {workers: 20, batch: 500, backlog: 400_000},
		{workers: 200, batch: 500, backlog: 400_000},
		{workers: 1, batch: 1, backlog: 100_000}, {workers: 20, batch: 1, backlog: 100_000}, {workers: 200, batch: 1, backlog: 100_000},
		{workers: 20, batch: 1, backlog: 100_000, compressed: true}, spread,
		{workers: 20, batch: 500, backlog: 30_000, each: 10 * time.Millisecond},
	}
)

func main() {
	trio.BecomeJetStreamNode()
	var o figures.Options
	o.Flags(3, 40*time.Minute)
	nodes := flag.Int("nodes", 1, "the nodes of each cluster, which all have a replica")
	names := flag.String("contenders", "troupe,kafka,jetstream", "what to compare")
	failover := flag.Bool("failover", false, "in the end, kill the coordinator of a busy group; needs three nodes")
	o.Main("queues", func(ctx context.Context, dir string) error {
		var all []contender
		for name := range strings.SplitSeq(*names, ",") {
			c, err := start(ctx, dir, name, *nodes)
			if c.Cluster != nil {
				defer c.Kill()
			}
			if err != nil {
				return fmt.Errorf("starting %s: %w", name, err)
			}
			all = append(all, c)
		}
		return run(ctx, o, all, *failover)
	})
}

func run(ctx context.Context, o figures.Options, all []contender, failover bool) error {
	t, span, queues := figures.Table{}, time.Duration(o.Scale*float64(3*time.Second)), 0
	defer t.Print(os.Stdout)
	measure := func(t *figures.Table, c contender, w work) error {
		queues++
		if err := w.measure(ctx, t, c, fmt.Sprint("queue", queues), span); err != nil {
			return fmt.Errorf("%s on %s: %w", w.Title(), c.Name, err)
		}
		return nil
	}
	if at := slices.IndexFunc(all, func(c contender) bool { return c.Name == "kafka" }); at >= 0 {
		for _, w := range []work{works[0], works[1], works[4]} {
			if err := measure(&figures.Table{}, all[at], w); err != nil {
				return err
			}
		}
	}
	err := figures.Each(o, works, func(_ int, w work) error {
		for _, c := range all {
			if c.Kafka == nil && (w.partitions > 0 || w.compressed) {
				continue
			}
			if err := measure(&t, c, w); err != nil {
				return err
			}
		}
		return nil
	})
	for _, c := range all {
		if err == nil && failover && c.Kafka != nil {
			err = measureFailover(ctx, &t, c, 10*span)
		}
	}
	return err
}
