// Command record prints what one record costs a node that gets single records: one producer sends 1,000 per second, and one
// consumer waits for them at the end of the log. It counts, and estimates nothing: goroutine switches, threads that slept and were
// woken, system calls, syncs, allocations, and bytes that system calls copied.
//
//	go run ./test/bench/record [-rounds 3] [-scale 1] [-only "one partition"] [-beside ANOTHER_TROUPE]
//
// With -beside, each round also measures another build. perf counts the system calls; without it, they are missing in the table.
package main

import (
	"context"
	"flag"
	"os"
	"slices"
	"time"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

// setup is a cluster and its topic. Each node has a replica of each partition.
type setup struct {
	name              string
	nodes, partitions int
}

// Title implements figures.Work.
func (s setup) Title() string { return s.name }

var setups = []setup{{"one partition", 1, 1}, {"100 partitions", 1, 100}, {"three nodes", trio.Nodes, 1}}

func main() {
	var o figures.Options
	o.Flags(3, 20*time.Minute)
	beside := flag.String("beside", "", "also measure this binary of troupe")
	o.Main("record", func(ctx context.Context, dir string) error { return run(ctx, o, *beside, dir) })
}

func run(ctx context.Context, o figures.Options, beside, dir string) error {
	binary, err := trio.Build(ctx, dir)
	if err != nil {
		return err
	}
	builds := [][2]string{{binary, ""}}
	if beside != "" {
		builds = append(builds, [2]string{beside, ", other build"})
	}
	var t figures.Table
	defer o.Report("record", &t) // also what was measured before an error
	return figures.Each(o, setups, func(_ int, s setup) error {
		slices.Reverse(builds) // the first one is often slower
		for _, b := range builds {
			if err := s.measure(ctx, &t, b[0], b[1], dir, time.Duration(10*o.Scale*float64(time.Second))); err != nil {
				return err
			}
		}
		return nil
	})
}

// measure starts the nodes, sends records for span, and adds to the table what each record cost each node.
func (s setup) measure(ctx context.Context, t *figures.Table, binary, build, dir string, span time.Duration) error {
	dir, err := os.MkdirTemp(dir, "nodes")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	cluster, err := trio.Launch(dir, binary, s.nodes)
	defer cluster.Kill()
	if err == nil {
		err = cluster.AwaitNodes(ctx)
	}
	if err != nil {
		return err
	}
	l, err := connect(ctx, cluster, s.partitions)
	if err != nil {
		return err
	}
	defer l.close()
	if _, err := l.send(ctx, time.Second); err != nil { // fills pools and buffers
		return err
	}
	before, err := readAll(cluster)
	if err != nil {
		return err
	}
	records, err := l.send(ctx, span)
	if err != nil {
		return err
	}
	after, err := readAll(cluster)
	if err != nil {
		return err
	}
	counter := countCalls(cluster) // only now, as it takes time of the nodes' processor
	counted, err := l.send(ctx, span/2)
	calls := counter.stop()
	if err != nil {
		return err
	}
	for i := range cluster.Processes {
		column := s.column(i == l.leader) + build
		for _, f := range before[i].until(after[i]) {
			t.Add(f.name, column, f.value/float64(records))
		}
		for _, f := range calls[i] {
			t.Add(f.name, column, f.value/float64(counted))
		}
	}
	return nil
}

// column returns the column of a node. The leader is that of the first partition.
func (s setup) column(leader bool) string {
	switch {
	case s.nodes == 1:
		return s.name
	case leader:
		return "leader of " + s.name
	}
	return "follower"
}
