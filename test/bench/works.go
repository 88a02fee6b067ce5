package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/figures"
)

// work is one measurement, which every contender does in each round.
type work struct {
	name string
	do   measurement
}

type measurement func(ctx context.Context, t *figures.Table, cs []*contender, round int, dir string) error

func (w work) Title() string { return w.name }

// works returns what a node does, or else a cluster of several.
func works(scale float64, nodes int) []work {
	count := func(n int) int { return int(float64(n) * scale) }
	span := time.Duration(float64(10*time.Second) * scale)
	if nodes > 1 {
		return []work{
			{"produce 100 B", throughput(100, count(4_000_000))},
			{"produce and consume 1 KiB", throughput(1024, count(800_000))},
			{"latency at 1000/s", pace(1000, span)},
			{"bystander", bystander(span)},
		}
	}
	return []work{
		{"produce 100 B", throughput(100, count(6_000_000))},
		{"produce and consume 1 KiB", throughput(1024, count(1_000_000))},
		{"latency at 1000/s", pace(1000, span)},
		{"latency at 5000/s", pace(5000, span)},
		{"latency at 20000/s", pace(20_000, span)},
		{"bystander", bystander(span)},
		{"transactions of one producer", transactions(1, 1, span)},
		{"transactions of 10 records", transactions(1, 10, span)},
		{"transactions of 100 records", transactions(1, 100, span)},
		{"transactions of 10000 records", transactions(1, 10_000, span)},
		{"transactions of 50 producers", transactions(50, 1, span)},
		{"transactions of 10 records and 50 producers", transactions(50, 10, span)},
		{"transactions of 100 records and 50 producers", transactions(50, 100, span)},
		{"many clients", manyClients(2000, span)},
		{"many partitions in each request", wideRequests(200, span)},
		{"many partitions for each consumer", wideConsumers(1000, 10, span)},
		{"compacted topic", compacted(10_000, span)},
	}
}

// eachAlone does a measurement with one contender after the other.
func eachAlone(measure func(ctx context.Context, t *figures.Table, c *contender, round int) error) measurement {
	return func(ctx context.Context, t *figures.Table, cs []*contender, round int, _ string) error {
		for _, c := range inTurns(cs, round) {
			if err := measure(ctx, t, c, round); err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
		}
		return nil
	}
}

// inTurns returns the contenders in an order that changes with each round: on a virtual machine, the first one waits while the host
// provides memory, and the second one uses the same memory again.
func inTurns[C any](cs []C, round int) []C {
	if cs = slices.Clone(cs); round%2 == 1 {
		slices.Reverse(cs)
	}
	return cs
}

// throughput produces n records of size bytes with acks=all and an idempotent producer, and then reads them back, one
// contender after the other. A pass that does not count comes first, as a JVM compiles code only once it has run for a
// while. The disk alone writes the same bytes once for each replica.
func throughput(size, n int) measurement {
	return func(ctx context.Context, t *figures.Table, cs []*contender, round int, dir string) error {
		if round == 0 {
			for _, c := range cs {
				if err := pass(ctx, new(figures.Table), c, fmt.Sprintf("warm-up-%d", size), size, n); err != nil {
					return err
				}
			}
		}
		rate, err := writeRate(dir)
		if err != nil {
			return err
		}
		t.Add(fmt.Sprintf("produce %d B, thousand records/s", size), "disk alone", rate/float64(size*len(cs[0].nodes))/1000)
		for _, c := range inTurns(cs, round) {
			if err := pass(ctx, t, c, fmt.Sprintf("%d-%d", size, round), size, n); err != nil {
				return err
			}
		}
		return bareThroughput(t, dir, len(cs[0].nodes), size, n)
	}
}

// passPrefix begins the name of each pass's topic. The ACLs of -security allow no others.
const passPrefix = "bench-"

// pass is one contender's part of throughput.
func pass(ctx context.Context, t *figures.Table, c *contender, name string, size, n int) error {
	l := load{contender: c, topic: passPrefix + name, size: size}
	if err := l.create(ctx, partitions, nil); err != nil {
		return err
	}
	for _, phase := range []struct {
		name string
		run  func(context.Context, int) (usage, error)
	}{{"produce", l.produce}, {"consume", l.consume}} {
		u, err := phase.run(ctx, n)
		if err != nil {
			return fmt.Errorf("%s, %s: %w", c.name, phase.name, err)
		}
		t.Add(fmt.Sprintf("%s %d B, thousand records/s", phase.name, size), c.name, float64(n)/u.wall.Seconds()/1000)
		t.Add(fmt.Sprintf("%s %d B, broker CPU s/GiB", phase.name, size), c.name, u.cpu/(float64(n)*float64(size)/(1<<30)))
		t.Add(fmt.Sprintf("%s %d B, stolen s", phase.name, size), c.name, u.stolen)
	}
	return l.remove(ctx)
}

// pace sends records at a fixed rate and measures the latency from send to receipt. It measures Troupe also with
// write.caching, bare nodes, and the disk alone.
func pace(rate int, span time.Duration) measurement {
	return func(ctx context.Context, t *figures.Table, cs []*contender, round int, dir string) error {
		floor, err := diskFloor(ctx, dir, len(cs[0].nodes), rate, span)
		if err != nil {
			return err
		}
		t.Add(fmt.Sprintf("at %d/s, p50 ms", rate), "disk alone", floor.P50)
		t.Add(fmt.Sprintf("at %d/s, p99 ms", rate), "disk alone", floor.P99)
		if err := barePace(ctx, t, dir, len(cs[0].nodes), rate, span); err != nil {
			return err
		}
		for _, c := range cs {
			l := load{contender: c, topic: fmt.Sprintf("pace-%d-%d", rate, round), size: 100}
			if err := paceOne(ctx, t, l, c.name, rate, span, nil); err != nil {
				return err
			}
			if c.name != "troupe" {
				continue
			}
			l.topic += "-cached"
			if err := paceOne(ctx, t, l, "troupe, write.caching", rate, span, map[string]string{"write.caching": "true"}); err != nil {
				return err
			}
		}
		return nil
	}
}

func paceOne(ctx context.Context, t *figures.Table, l load, column string, rate int, span time.Duration, configs map[string]string) error {
	if err := l.create(ctx, partitions, configs); err != nil {
		return err
	}
	res, u, err := l.atRate(ctx, rate, span, nil)
	if err != nil {
		return fmt.Errorf("%s: %w", column, err)
	}
	addPace(t, column, rate, res.EndToEndFromSend, u)
	return l.remove(ctx)
}

func addPace(t *figures.Table, column string, rate int, p perf.Summary, u usage) {
	t.Add(fmt.Sprintf("at %d/s, broker cores", rate), column, u.cpu/u.wall.Seconds())
	t.Add(fmt.Sprintf("at %d/s, p50 ms", rate), column, p.P50)
	t.Add(fmt.Sprintf("at %d/s, p99 ms", rate), column, p.P99)
	t.Add(fmt.Sprintf("at %d/s, stolen s", rate), column, u.stolen)
}
