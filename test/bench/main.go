// Command bench compares Troupe with Apache Kafka on this machine, in one run. Both get the same load in turn. The
// command prints a table of medians and ratios, beside what the disk alone can do in the same minutes, and what the
// system calls alone cost (bare_node.go).
//
// Both get the same clients, the same topics and the same number of records, and each round measures them back to back.
// Loads at a fixed rate, loads that the broker limits, and percentiles are those of gateway/ops/perf, the engine of `troupe perf`.
// The command leaves no process or file behind. "Stolen" is the time for which the host of a virtual machine did not run its
// processors although they had work: then latencies are the host's. docs/reference/benchmarks.md has the current figures.
//
//	go run ./test/bench [-rounds 3] [-kafka=false] [-scale 1] [-only produce]
//	go run ./test/bench -nodes 3 [the same]
//	go run ./test/bench -security [-rounds 3] [-kafka=false] [-scale 1]
//	go run ./test/bench -cold [-rounds 3] [-kafka=false] [-scale 1] [-only troupe]
//	go run ./test/bench -partitions [-release FILE] [-troupe FILE] [-warm-up 1m] [-rounds 3] [-kafka=false] [-scale 1] [-only "a|b"]
//	go run ./test/bench -compare -rounds 6 [-commit COMMIT] [-release FILE] [-troupe FILE] [-dir DIR] [-scale 1] [-only "a|b"]
//
// With -nodes 3 it compares clusters of three nodes, with three replicas of everything (cluster.go).
// With -security it measures what TLS, SASL and ACLs cost instead (security.go).
// With -cold it measures starts with 10 GiB of data, and consumers that read data which is not in the page cache (cold.go).
// With -partitions it measures latency and throughput with up to 1,000 partitions, with and without syncs, also beside an earlier
// release (matrix.go). -only selects among its sections and rows (matrix_rows.go).
// With -compare it runs mixed loads on this checkout and on the last release, and marks what is worse beyond the noise (compare.go).
// With -write, -partitions replaces its tables in the manual and the README, as `make figures` has it do.
//
// Kafka needs Java 17 and Maven, which downloads its jars once into the user's cache directory.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"time"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
	"github.com/troupe/troupe/test/program"
)

func main() {
	actAsBareNode()
	actAsSlowDevice()
	actAsCrowd()
	var o figures.Options
	o.Flags(3, 40*time.Minute)
	kafka := flag.Bool("kafka", true, "run Apache Kafka beside Troupe")
	nodes := flag.Int("nodes", 1, "the nodes of each contender: 1 or 3")
	security := flag.Bool("security", false, "measure what TLS, SASL and ACLs cost")
	cold := flag.Bool("cold", false, "measure starts with 10 GiB of data, and consumers of old data")
	byPartitions := flag.Bool("partitions", false, "measure latency and throughput with few and many partitions")
	compare := flag.Bool("compare", false, "compare this checkout with the last release, and mark what is worse")
	commit := flag.String("commit", program.LastRelease, "with -compare: the commit to compare with")
	var m matrix
	flag.StringVar(&m.release, "release", "", "an earlier release's binary: one more contender for -partitions, or the broker of -commit")
	flag.BoolVar(&m.defaultsOnly, "defaults", false, "with -partitions: set topic configs only in the section durability, in half the time")
	flag.DurationVar(&m.kafkaWarmUp, "warm-up", time.Minute, "with -partitions: for how long Kafka gets the loads before they count")
	o.Main("bench", func(ctx context.Context, dir string) error {
		switch {
		case *compare:
			return runComparison(ctx, o, *commit, m.release, dir)
		case *security:
			return runSecurity(ctx, o, *kafka, dir)
		case *byPartitions:
			m.Options, m.kafka = o, *kafka
			return m.run(ctx, dir)
		case *cold:
			return runCold(ctx, o, *kafka, dir)
		case *nodes != 1 && *nodes != trio.Nodes:
			return fmt.Errorf("clusters of %d nodes are not measured: set -nodes to 1 or %d", *nodes, trio.Nodes)
		}
		return run(ctx, o, *kafka, *nodes, dir)
	})
}

func killAll(contenders []*contender) {
	for _, c := range contenders {
		c.kill()
	}
}

func run(ctx context.Context, o figures.Options, kafka bool, nodes int, dir string) error {
	start := prepare
	if nodes > 1 {
		start = prepareClusters
	}
	contenders, err := start(ctx, kafka, dir)
	defer func() { killAll(contenders) }()
	if err != nil {
		return err
	}
	t := &figures.Table{Quotients: figures.Dividing("troupe", "kafka")}
	for _, c := range contenders {
		if nodes == 1 {
			t.Add("start to first answer, s", c.name, c.started.Seconds())
		}
		t.Add("resident when idle, MiB", c.name, c.residentMiB())
	}
	defer t.Print(os.Stdout) // also what was measured before an error
	err = figures.Each(o, works(o.Scale, nodes), func(round int, w work) error { return w.do(ctx, t, contenders, round, dir) })
	if err != nil {
		return err
	}
	for _, c := range contenders {
		t.Add("resident after the load, MiB", c.name, c.residentMiB())
	}
	return nil
}

// prepare builds, downloads and starts the contenders. It returns those that run also with an error.
func prepare(ctx context.Context, beside bool, dir string) ([]*contender, error) {
	troupe, err := startTroupe(ctx, dir)
	if err != nil {
		return nil, err
	}
	if !beside {
		return []*contender{troupe}, nil
	}
	kafka, err := startKafka(ctx, dir)
	if err != nil {
		return []*contender{troupe}, err
	}
	return []*contender{troupe, kafka}, nil
}
