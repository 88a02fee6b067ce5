package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

// matrix measures loads with few and many partitions. Each contender gets each load on a new topic, while the others are idle.
type matrix struct {
	figures.Options
	troupe, release string // binaries
	kafka           bool
	defaultsOnly    bool // leaves out the variants with topic configs, except in the table of durability
	kafkaWarmUp     time.Duration

	topics   int // created so far
	failures []error
}

// row is one load of the matrix.
type row struct {
	name       string
	partitions int
	span       time.Duration // at scale 1
	table      *comparedTable
	// run measures for about span, after a warm-up. The topic exists, and is empty.
	run func(ctx context.Context, l load, span time.Duration) (result, error)
}

func (r row) Title() string { return r.table.section + " " + r.name }

const (
	// sustained is long enough for Kafka's writes to reach the disk.
	sustained = 20 * time.Second
	brief     = 5 * time.Second
)

// result is what one contender made of one row.
type result struct {
	figures []figure
	usage   usage
}

type figure struct {
	suffix string // of its row's name
	value  float64
}

func (m *matrix) run(ctx context.Context, dir string) (err error) {
	tables, one, three := matrixRows()
	one, three = m.selected(one), m.selected(three)
	if len(one)+len(three) == 0 {
		return fmt.Errorf("-only %q selects nothing: try latency, stream, shapes, Producer, durability, transactions, crowd or three",
			m.Only)
	}
	if m.troupe, err = trio.Build(ctx, dir); err != nil {
		return err
	}
	if err = m.measure(ctx, dir, 1, one); err == nil {
		err = m.measure(ctx, dir, trio.Nodes, three)
	}
	for _, t := range tables { // also what was measured before an error
		if !t.Empty() {
			m.Report(t.section, t)
		}
	}
	if summary := summarize(tables); summary != nil {
		m.Report("headlines", summary)
	}
	return errors.Join(append(m.failures, err)...)
}

func (m *matrix) selected(rows []row) []row {
	return slices.DeleteFunc(rows, func(r row) bool { return !m.Selects(r) })
}

// measure starts contenders with that many nodes, and does all rounds of the rows. A load that fails leaves a gap, and the others go on.
func (m *matrix) measure(ctx context.Context, dir string, nodes int, rows []row) error {
	if len(rows) == 0 {
		return nil
	}
	fmt.Fprintf(os.Stderr, "starting the contenders with %d nodes each\n", nodes)
	contenders, err := m.start(ctx, filepath.Join(dir, fmt.Sprint(nodes, "-nodes")), nodes)
	defer killAll(contenders)
	if err != nil {
		return err
	}
	if last := contenders[len(contenders)-1]; last.name == "kafka" {
		if err := m.warmUp(ctx, last, rows); err != nil {
			return err
		}
	}
	return figures.Each(m.Options, rows, func(round int, r row) error {
		results, span := map[string]result{}, time.Duration(m.Scale*float64(r.span))
		for _, v := range inTurns(variants, round) {
			at := slices.IndexFunc(contenders, func(c *contender) bool { return c.name == v.contender })
			if at < 0 || (nodes > 1 || m.defaultsOnly && r.table.section != durability) && v.configs != nil {
				continue
			}
			if res, err := m.turn(ctx, contenders[at], v, r, span); err == nil {
				results[v.column] = res
			} else {
				m.failures = append(m.failures, fmt.Errorf("round %d, %s, %s: %w", round+1, r.Title(), v.column, err))
			}
			if ctx.Err() != nil {
				return ctx.Err()
			}
		}
		r.table.add(r.name, results)
		return nil
	})
}

// start returns the contenders that run also with an error. Kafka is the last, and only runs as one node: three JVMs on a small machine
// would measure the machine.
func (m *matrix) start(ctx context.Context, dir string, nodes int) (all []*contender, err error) {
	for _, who := range []struct {
		name, binary string
		runs         bool
	}{{"troupe", m.troupe, true}, {"release", m.release, m.release != ""}, {"kafka", "", m.kafka && nodes == 1}} {
		if !who.runs {
			continue
		}
		home := filepath.Join(dir, who.name)
		if err := os.MkdirAll(home, 0o700); err != nil {
			return all, err
		}
		var c *trio.Cluster
		if who.binary != "" {
			c, err = trio.Launch(home, who.binary, nodes)
		} else { // its session outlasts the pauses of turn, and it deletes files soon, without polling for them every millisecond
			c, err = trio.LaunchKafka(ctx, home, nodes, "broker.session.timeout.ms=3600000", "log.initial.task.delay.ms=0",
				"log.segment.delete.delay.ms=100")
		}
		c.Name = who.name
		all = append(all, contenderOf(c))
		if err == nil {
			err = c.AwaitNodes(ctx)
		}
		if err != nil {
			return all, err
		}
	}
	return all, nil
}

// warmUp gives Kafka every load at least once, as a JVM compiles code only once it has run for a while.
func (m *matrix) warmUp(ctx context.Context, kafka *contender, rows []row) error {
	span := min(3*time.Second, m.kafkaWarmUp/time.Duration(len(rows)))
	fmt.Fprintln(os.Stderr, "warming Kafka up for", m.kafkaWarmUp)
	for begun, i := time.Now(), 0; m.kafkaWarmUp > 0 && (i < len(rows) || time.Since(begun) < m.kafkaWarmUp); i++ {
		if _, err := m.turn(ctx, kafka, variant{column: "warm-up"}, rows[i%len(rows)], span); err != nil {
			return fmt.Errorf("warming Kafka up: %w", err)
		}
	}
	return pause(kafka, syscall.SIGSTOP)
}

// pause stops or continues Kafka, whose compiler and timers would otherwise work while others are measured.
func pause(c *contender, signal syscall.Signal) error {
	if c.name != "kafka" {
		return nil
	}
	return c.nodes[0].Process.Signal(signal)
}

// turn is one contender's part of a row. It leaves no data, no dirty pages and no work behind.
func (m *matrix) turn(ctx context.Context, c *contender, v variant, r row, span time.Duration) (res result, err error) {
	begun := time.Now()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute+10*span)
	defer cancel()
	m.topics++
	l := load{contender: c, topic: fmt.Sprint("matrix-", m.topics), size: 100}
	if err = pause(c, syscall.SIGCONT); err == nil {
		err = l.create(ctx, r.partitions, v.configs)
	}
	var ran time.Duration
	if err == nil {
		res, err = r.run(ctx, l, span)
		ran = time.Since(begun)
		err = errors.Join(err, l.remove(ctx))
	}
	c.settle(ctx, 10*span)
	err = errors.Join(err, pause(c, syscall.SIGSTOP))
	outcome := fmt.Sprint(err)
	if err == nil {
		u := res.usage
		outcome = fmt.Sprintf("%.2f with %.2f cores, %.0f disk writes/s, %.0f group commits/s and %.2f s stolen", res.figures[0].value,
			u.cpu/u.wall.Seconds(), u.diskWrites/u.wall.Seconds(), u.groupCommits/u.wall.Seconds(), u.stolen)
	}
	fmt.Fprintf(os.Stderr, "  %s, %s: %s (%.1f s, and %.1f s to clean up)\n", r.Title(), v.column, outcome, ran.Seconds(),
		(time.Since(begun) - ran).Seconds())
	return res, err
}

// settle waits until the contender and the disks are nearly idle, or the limit has passed. A file system frees and discards the blocks of a
// deleted topic later, which would delay the syncs of the next load.
func (c *contender) settle(ctx context.Context, limit time.Duration) {
	const interval = 750 * time.Millisecond
	for begun := time.Now(); time.Since(begun) < limit && ctx.Err() == nil; {
		cpu, disk := c.cpuSeconds(), figures.DiskBusySeconds()
		syncAll()
		time.Sleep(min(interval, limit))
		if max(c.cpuSeconds()-cpu, figures.DiskBusySeconds()-disk) < interval.Seconds()/10 {
			break
		}
	}
}
