package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"time"
)

const (
	// backlog is the number of records in a stream at scale 1. They have 100,000 keys, and 10,000 of them are a second of event time.
	backlog, keys, eventGap = 2_000_000, 100_000, 100 * time.Microsecond
	// longest is how long a contender may go on after its first result.
	longest = 10 * time.Second
	// largeKeys is the number of rows in the large table at scale 1. A row has a key of 16 bytes, and a value of 32.
	largeKeys, rowBytes = 10_000_000, 48
	noTable             = "-"
)

// epoch is the time of the tables' rows, after which the streams begin.
var epoch = time.Now().Add(-time.Hour)

func randomValue() []byte { return fmt.Appendf(nil, "%016x%016x", rand.Uint64(), rand.Uint64()) }

func (w *world) fillStream(ctx context.Context, topic string, records, keys int) error {
	before := int(w.sizes[topic])
	return w.fill(ctx, topic, records, func(i int) (int, []byte, time.Time) {
		return rand.IntN(keys), randomValue(), epoch.Add(time.Second + time.Duration(before+i)*eventGap)
	})
}

func (w *world) fillTable(ctx context.Context, topic string, keys int) error {
	return w.fill(ctx, topic, keys, func(i int) (int, []byte, time.Time) { return i, randomValue(), epoch })
}

// count counts the records of each key in tumbling windows of a minute.
func (w *world) count(ctx context.Context) error { return w.compare(ctx, "count", noTable) }

// join reads a table, and appends to each record of a stream the value of its key.
func (w *world) join(ctx context.Context) error {
	if w.sizes["rows"] == 0 {
		if err := w.fillTable(ctx, "rows", w.scaled(keys)); err != nil {
			return err
		}
	}
	return w.compare(ctx, "join", "rows")
}

func (w *world) compare(ctx context.Context, kind, table string) error {
	const stream = "events"
	if w.sizes[stream] == 0 {
		if err := w.fillStream(ctx, stream, w.scaled(backlog), w.scaled(keys)); err != nil {
			return err
		}
	}
	for _, c := range w.contenders {
		r, err := w.measure(ctx, c, kind, stream, table)
		if err != nil {
			return fmt.Errorf("%s: %w", c.name, err)
		}
		w.addRates(kind, c, r)
		w.table.Add(kind+": ms to the first result", c.name, float64(r.firstResult.at.Sub(r.start.at).Milliseconds()))
	}
	return nil
}

func (w *world) measure(ctx context.Context, c contender, kind, stream, table string) (r result, _ error) {
	p, err := c.start(ctx)
	if err != nil {
		return r, err
	}
	defer w.clearState(p)
	for counts := !c.warmsUp; ; counts = true {
		j, err := w.newJob(ctx, kind, stream, table)
		if err != nil {
			return r, err
		}
		if r, err = w.run(ctx, p, j, longest); err == nil && counts {
			err = w.check(ctx, p, j)
		}
		if err := errors.Join(err, w.remove(ctx, j.name)); err != nil || counts {
			return r, err
		}
	}
}

// clearState ends a process, and then removes the state that it has on disk.
func (w *world) clearState(p *process) {
	p.kill()
	if err := os.RemoveAll(w.stateDir()); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
}

func (w *world) addRates(title string, c contender, r result) {
	from := r.first
	if from.all == r.last.all { // one commit has had everything
		from = r.start
	}
	thousands := float64(r.last.all-from.all) / 1000
	w.table.Add(title+": 1,000 records/s", c.name, thousands/r.last.at.Sub(from.at).Seconds())
	w.table.Add(title+": 1,000 records per CPU second", c.name, thousands/(r.last.cpuSeconds-from.cpuSeconds))
	w.table.Add(title+": peak RSS, MiB", c.name, r.peakMiB)
}

// largeState has the join read a table that is ten times the cache, and look up random keys. Then new instances restore that state, each
// until it has the results of a few more records.
func (w *world) largeState(ctx context.Context) error {
	rows, name := w.scaled(largeKeys), w.newName("large")
	j, err := w.newJob(ctx, "join", name+"-events", name+"-rows")
	if err != nil {
		return err
	}
	if err := errors.Join(w.fillTable(ctx, j.table, rows), w.fillStream(ctx, j.stream, rows/20, rows)); err != nil {
		return err
	}
	cache := max(int64(rows)*rowBytes/10, 1<<20)
	onDisk := w.ours("Kafka", cache)
	r, err := w.runOnce(ctx, onDisk, j)
	if err != nil {
		return err
	}
	title := fmt.Sprintf("join with %d rows and a cache of %d MiB", rows, cache>>20)
	w.addRates(title, onDisk, r)
	title = fmt.Sprintf("restoring %d rows", rows)
	for _, c := range []contender{w.ours("Kafka", 0), w.ours("NATS", 0), onDisk} {
		if err := w.fillStream(ctx, j.stream, 25*partitions, rows); err != nil {
			return err
		}
		if r, err = w.runOnce(ctx, c, j); err != nil {
			return err
		}
		w.table.Add(title+": seconds", c.name, r.last.at.Sub(r.start.at).Seconds())
		w.table.Add(title+": CPU seconds", c.name, r.last.cpuSeconds-r.start.cpuSeconds)
		w.table.Add(title+": peak RSS, MiB", c.name, r.peakMiB)
	}
	return w.remove(ctx, name, j.name)
}

// runOnce runs a job to its end in a new process.
func (w *world) runOnce(ctx context.Context, c contender, j job) (r result, err error) {
	p, err := c.start(ctx)
	if err == nil {
		defer w.clearState(p)
		if r, err = w.run(ctx, p, j, time.Hour); err == nil {
			err = w.check(ctx, p, j)
		}
	}
	if err != nil {
		return r, fmt.Errorf("%s: %w", c.name, err)
	}
	return r, nil
}
