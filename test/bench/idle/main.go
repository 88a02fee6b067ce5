// Command idle measures what many idle partitions cost, on Troupe and on Apache Kafka, with default settings: the time to create
// them and to start the nodes again, memory, CPU, and the first record to a partition that nobody has used for a while.
//
//	go run ./test/bench/idle [-partitions 1000,10000] [-nodes 1] [-kafka=false] [-release FILE]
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

// comparison says what is measured.
type comparison struct {
	partitions, release string
	nodes               int
	kafka               bool
}

func main() {
	var o figures.Options
	o.Flags(1, time.Hour)
	var c comparison
	flag.StringVar(&c.partitions, "partitions", "1000,10000", "numbers of partitions to measure")
	flag.IntVar(&c.nodes, "nodes", 1, "nodes of each cluster, 1 or 3")
	flag.BoolVar(&c.kafka, "kafka", true, "run Apache Kafka, too")
	flag.StringVar(&c.release, "release", "", "the binary of an earlier release, as one more contender")
	o.Main("idle", func(ctx context.Context, dir string) error { return c.run(ctx, o, dir) })
}

func (c comparison) run(ctx context.Context, o figures.Options, dir string) error {
	binary, err := trio.Build(ctx, dir)
	if err != nil {
		return err
	}
	section := "idle"
	if c.nodes > 1 {
		section = "idle, replicated"
	}
	var t figures.Table
	defer o.Report(section, &t) // also print what was measured before an error
	var all []setup
	for _, text := range strings.Split(c.partitions, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			return fmt.Errorf("-partitions %s: %q is not a number of partitions", c.partitions, text)
		}
		s := setup{nodes: c.nodes, partitions: n, rest: o.Scaled(time.Minute), table: &t}
		all = append(all, s.ofTroupe("troupe", binary))
		if c.release != "" {
			all = append(all, s.ofTroupe("release", c.release))
		}
		if c.kafka {
			s.name = "kafka"
			s.launch = func(ctx context.Context, dir string) (*trio.Cluster, error) {
				return trio.LaunchKafka(ctx, dir, c.nodes)
			}
			all = append(all, s)
		}
	}
	return figures.Each(o, all, func(_ int, s setup) error { return s.measure(ctx, dir) })
}

func (s setup) ofTroupe(name, binary string) setup {
	s.name = name
	s.launch = func(_ context.Context, dir string) (*trio.Cluster, error) { return trio.Launch(dir, binary, s.nodes) }
	return s
}
