package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/wal/record"
)

// durability is the section that always has the variants with topic configs.
const durability = "durability"

// matrixRows returns the loads for one node and for three, and the tables that get their results.
func matrixRows() (tables []*comparedTable, one, three []row) {
	table := func(section, heading string) *comparedTable {
		tables = append(tables, newComparedTable(section, heading))
		return tables[len(tables)-1]
	}
	latency, stream := table("latency", "records over partitions"), table("stream", "partitions x batch x producers")
	shapes, equal, cluster := table("shapes", "load"), table(durability, "load"), table("three nodes", "load")
	first := table("ProducerPerformance", "records")
	one = slices.Concat([]row{
		latencyRow(latency, 1000, 4), latencyRow(latency, 20_000, 100), latencyRow(latency, 5000, 1000), deletionRow(latency),
		transactionsRow(table("transactions", "load")), crowdRow(table("crowd", "load")), streamRow(equal, sustained, 6, 16, 1),
		streamRow(stream, sustained, 6, 512, 1), streamRow(stream, sustained, 96, 1, 4),
	}, shapeRows(shapes), []row{
		producerPerformanceRow(first, "100 bytes", 100, 800_000), producerPerformanceRow(first, "1 KiB", 1024, 200_000),
	})
	three = []row{
		latencyRow(cluster, 1000, 4), latencyRow(cluster, 20_000, 100),
		streamRow(cluster, brief, 6, 16, 4), streamRow(cluster, brief, 6, 512, 1),
	}
	return tables, one, three
}

// latencyRow measures how long records take at a fixed rate.
func latencyRow(t *comparedTable, rate, partitions int) row {
	run := func(ctx context.Context, l load, span time.Duration) (result, error) {
		return l.endToEnd(ctx, rate, span, l.observe)
	}
	return row{fmt.Sprintf("%d/s over %d", rate, partitions), partitions, brief, t, run}
}

// deletionRow is a latencyRow whose measured time begins with the deletion of another topic, which has 1 GiB at scale 1.
func deletionRow(t *comparedTable) row {
	run := func(ctx context.Context, l load, span time.Duration) (result, error) {
		large := load{contender: l.contender, topic: l.topic + "-large", size: 1024}
		if err := large.create(ctx, partitions, nil); err != nil {
			return result{}, err
		}
		if _, err := large.produce(ctx, int(span<<20/brief)); err != nil {
			return result{}, err
		}
		l.contender.settle(ctx, 10*span)
		return l.endToEnd(ctx, 1000, span, func(measure func() error) (usage, error) {
			var g errgroup.Group
			g.Go(func() error { return large.remove(ctx) })
			u, err := l.observe(measure)
			return u, errors.Join(err, g.Wait())
		})
	}
	return row{"1000/s over 4, during a deletion", partitions, brief, t, run}
}

// endToEnd measures from the time at which records were due until a consumer has them.
func (l load) endToEnd(ctx context.Context, rate int, span time.Duration, watch func(func() error) (usage, error)) (result, error) {
	var u usage
	common, err := l.engine(min(span/3, time.Second), span, watch, &u)
	if err != nil {
		return result{}, err
	}
	defer common.Client.Close()
	syncAll()
	res, err := perf.Latency{Load: common, Rate: rate}.Run(ctx)
	if err != nil {
		return result{}, err
	}
	return result{[]figure{{"p50 ms", res.EndToEnd.P50}, {"p99 ms", res.EndToEnd.P99}}, u}, nil
}

// transactionsRow measures producers that each commit one transaction of ten records after the other.
func transactionsRow(t *comparedTable) row {
	run := func(ctx context.Context, l load, span time.Duration) (result, error) {
		commits, u, err := l.transact(ctx, 4, 10, span)
		rate := float64(commits.Count) / u.wall.Seconds()
		return result{[]figure{{"transactions/s", rate}, {"commit p50 ms", commits.P50}, {"commit p99 ms", commits.P99}}, u}, err
	}
	return row{"4 producers", partitions, sustained, t, run}
}

// crowdRow measures a light client beside producers that send as fast as the broker accepts.
func crowdRow(t *comparedTable) row {
	run := func(ctx context.Context, l load, span time.Duration) (res result, err error) {
		l.size = heavyRecord
		res.usage, err = l.observe(func() (err error) {
			res.figures, err = trial{load: l, span: span}.crowd(ctx)
			return err
		})
		return res, err
	}
	return row{"8 producers", heavyPartitions, brief, t, run}
}

// shape is a load with the broker as its limit.
type shape struct {
	partitions, batchKiB, recordSize, producers, consumers int
	codec                                                  record.Compression
}

// streamRow measures the throughput of small records.
func streamRow(t *comparedTable, span time.Duration, partitions, batchKiB, producers int) row {
	s := shape{partitions: partitions, batchKiB: batchKiB, recordSize: 100, producers: producers, consumers: 1}
	return s.row(t, fmt.Sprintf("%d x %d KiB x %d", partitions, batchKiB, producers), span)
}

// shapeRows measure the throughput with compression, many clients and large records.
func shapeRows(t *comparedTable) (rows []row) {
	add := func(name string, s shape) { rows = append(rows, s.row(t, name, brief)) }
	for _, codec := range []record.Compression{record.Lz4, record.Zstd} {
		add(codec.String(), shape{partitions: 12, batchKiB: 64, recordSize: 1000, producers: 4, consumers: 1, codec: codec})
	}
	add("500 producers", shape{partitions: 4, batchKiB: 1, recordSize: 1000, producers: 500, consumers: 1})
	add("50 consumers", shape{partitions: 12, batchKiB: 16, recordSize: 1000, producers: 1, consumers: 50})
	add("records of 900 kB", shape{partitions: 6, batchKiB: 1000, recordSize: 900_000, producers: 2, consumers: 1})
	return rows
}

// row measures the throughput of values, before compression.
func (s shape) row(t *comparedTable, name string, span time.Duration) row {
	run := func(ctx context.Context, l load, span time.Duration) (result, error) {
		var u usage
		common, err := l.engine(min(span/3, time.Second), span, l.observe, &u)
		if err != nil {
			return result{}, err
		}
		defer common.Client.Close()
		syncAll()
		common.RecordSize, common.Consumers = s.recordSize, s.consumers
		work := perf.Throughput{Load: common, BatchSize: s.batchKiB << 10, Producers: s.producers, Compression: s.codec}
		res, err := work.Run(ctx)
		for attempts := 1; err == nil && res.Interruptions > 0 && attempts < 3; attempts++ { // a leader has moved
			res, err = work.Run(ctx)
		}
		if err != nil {
			return result{}, err
		}
		if res.Interruptions > 0 {
			return result{}, fmt.Errorf("the load was interrupted: %q", res.Warnings)
		}
		return result{bulkFigures(res.RecordsPerSecond*u.wall.Seconds()*float64(s.recordSize)/(1<<20), u), u}, nil
	}
	return row{name, s.partitions, span, t, run}
}
