package main

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/figures"
)

// latencyRow measures how long a producer waits for acknowledgements at a fixed rate, with one consumer at the end of the log. It counts
// from the time at which a record was due. The figures "from send" leave out how late the load itself was.
func latencyRow(t *figures.Table, rate, partitions int) row {
	run := func(ctx context.Context, l load, span time.Duration) (result, error) {
		var u usage
		common, err := l.engine(span/3, span, l.observe, &u)
		if err != nil {
			return result{}, err
		}
		defer common.Client.Close()
		syncAll()
		res, err := perf.Latency{Load: common, Rate: rate}.Run(ctx)
		if err != nil {
			return result{}, err
		}
		due, sent := res.Acknowledgement, res.AcknowledgementFromSend
		return result{[]figure{{"ack p50, ms", due.P50, "p50"}, {"ack p99, ms", due.P99, "p99"},
			{"p50 from send, ms", sent.P50, ""}, {"p99 from send, ms", sent.P99, ""}}, u}, nil
	}
	return row{fmt.Sprintf("latency %d/s, %d partitions", rate, partitions), partitions, t, run}
}

// streamRow measures the throughput with the broker as the limit.
func streamRow(t *figures.Table, kind string, partitions, batchKiB, producers int) row {
	run := func(ctx context.Context, l load, span time.Duration) (result, error) {
		var u usage
		common, err := l.engine(span/3, span, l.observe, &u)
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
		return result{[]figure{{"million records/s", res.RecordsPerSecond / 1e6, "records"}, {"consumed", res.ReceivedPerSecond / 1e6, ""},
			{"ack p50, ms", res.Acknowledgement.P50, ""}, {"ack p99, ms", res.Acknowledgement.P99, ""}}, u}, nil
	}
	return row{fmt.Sprintf("%s %d x %d KiB x %d", kind, partitions, batchKiB, producers), partitions, t, run}
}
