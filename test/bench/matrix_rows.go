package main

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/wal/record"
)

// latencyRow measures how long records take at a fixed rate, from the time at which they were due until a consumer has them.
func latencyRow(t *comparedTable, rate, partitions int) row {
	run := func(ctx context.Context, l load, span time.Duration) (result, error) {
		var u usage
		common, err := l.engine(min(span/3, time.Second), span, l.observe, &u)
		if err != nil {
			return result{}, err
		}
		defer common.Client.Close()
		syncAll()
		res, err := perf.Latency{Load: common, Rate: rate}.Run(ctx)
		if err != nil {
			return result{}, err
		}
		return result{[]figure{{": p50", res.EndToEnd.P50}, {": p99", res.EndToEnd.P99}}, u}, nil
	}
	return row{fmt.Sprintf("%d/s over %d", rate, partitions), partitions, brief, t, run}
}

// shape is a load with the broker as its limit.
type shape struct {
	partitions, batchKiB, recordSize, producers, consumers int
	codec                                                  record.Compression
}

// streamRow measures millions of small records per second.
func streamRow(t *comparedTable, span time.Duration, partitions, batchKiB, producers int) row {
	s := shape{partitions: partitions, batchKiB: batchKiB, recordSize: 100, producers: producers, consumers: 1}
	return s.row(t, fmt.Sprintf("%d x %d KiB x %d", partitions, batchKiB, producers), span, 1e-6)
}

// shapeRows measure MiB of values per second with compression, many clients and large records.
func shapeRows(t *comparedTable) (rows []row) {
	add := func(name string, s shape) { rows = append(rows, s.row(t, name, brief, float64(s.recordSize)/(1<<20))) }
	for _, codec := range []record.Compression{record.Lz4, record.Zstd, record.Gzip} {
		add(codec.String(), shape{partitions: 12, batchKiB: 64, recordSize: 1000, producers: 4, consumers: 1, codec: codec})
	}
	add("500 producers", shape{partitions: 4, batchKiB: 1, recordSize: 1000, producers: 500, consumers: 1})
	add("50 consumers", shape{partitions: 12, batchKiB: 16, recordSize: 1000, producers: 1, consumers: 50})
	add("records of 900 kB", shape{partitions: 6, batchKiB: 1000, recordSize: 900_000, producers: 2, consumers: 1})
	return rows
}

// row measures the throughput in a unit of which a record has perRecord.
func (s shape) row(t *comparedTable, name string, span time.Duration, perRecord float64) row {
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
		return result{[]figure{{"", res.RecordsPerSecond * perRecord}}, u}, nil
	}
	return row{name, s.partitions, span, t, run}
}
