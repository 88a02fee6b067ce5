package main

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe/troupe/gateway/ops/perf"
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

// streamRow measures the throughput with the broker as the limit.
func streamRow(t *comparedTable, span time.Duration, partitions, batchKiB, producers int) row {
	run := func(ctx context.Context, l load, span time.Duration) (result, error) {
		var u usage
		common, err := l.engine(min(span/3, time.Second), span, l.observe, &u)
		if err != nil {
			return result{}, err
		}
		defer common.Client.Close()
		syncAll()
		work := perf.Throughput{Load: common, BatchSize: batchKiB << 10, Producers: producers}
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
		return result{[]figure{{"", res.RecordsPerSecond / 1e6}}, u}, nil
	}
	return row{fmt.Sprintf("%d x %d KiB x %d", partitions, batchKiB, producers), partitions, span, t, run}
}
