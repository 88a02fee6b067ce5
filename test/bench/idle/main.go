// Command idle measures what many idle partitions cost, on Troupe and on Apache Kafka, with default settings: the time to create
// them and to start the nodes again, memory, CPU, and the first record to a partition that nobody has used for a while.
//
//	go run ./test/bench/idle [-partitions 1000,10000] [-nodes 1] [-kafka=false]
//
// Every partition has one record, and a replica on each node. Memory per partition is the resident size of a node with the
// partitions, a minute after the last request, minus that of one without, divided by their number. Some partitions may not be
// closed by then, so it is measured again 15 s later. Nodes that are killed have just got records for 1,000 of the partitions.
// -scale multiplies the minute and the 15 s, to try the command in less time.
//
// Kafka needs Java 17 and Maven, which downloads its jars once into the user's cache directory.
package main

import (
	"context"
	"flag"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

func main() {
	var o figures.Options
	o.Flags(1, time.Hour)
	partitions := flag.String("partitions", "1000,10000", "numbers of partitions to measure")
	nodes := flag.Int("nodes", 1, "nodes of each cluster, 1 or 3")
	kafka := flag.Bool("kafka", true, "run Apache Kafka, too")
	o.Main("idle", func(ctx context.Context, dir string) error { return run(ctx, o, *partitions, *nodes, *kafka, dir) })
}

func run(ctx context.Context, o figures.Options, partitions string, nodes int, kafka bool, dir string) error {
	binary, err := trio.Build(ctx, dir)
	if err != nil {
		return err
	}
	var t figures.Table
	defer o.Report("idle", &t) // also print what was measured before an error
	var all []setup
	for _, text := range strings.Split(partitions, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return fmt.Errorf("-partitions %s: %q is not a number of partitions", partitions, text)
		}
		s := setup{name: "troupe", nodes: nodes, partitions: n, rest: time.Duration(o.Scale * float64(time.Minute)), table: &t}
		s.launch = func(_ context.Context, dir string) (*trio.Cluster, error) { return trio.Launch(dir, binary, nodes) }
		all = append(all, s)
		if kafka {
			s.name = "kafka"
			s.launch = func(ctx context.Context, dir string) (*trio.Cluster, error) { return trio.LaunchKafka(ctx, dir, nodes) }
			all = append(all, s)
		}
	}
	return figures.Each(o, all, func(_ int, s setup) error { return s.measure(ctx, dir) })
}
