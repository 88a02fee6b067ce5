package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/figures"
)

const bystanderRate = 200 // records per second

// bystander measures the latency of a light producer, while a crowd sends to another topic.
func bystander(span time.Duration) measurement {
	return eachAlone(func(ctx context.Context, t *figures.Table, c *contender, round int) error {
		light := load{contender: c, topic: fmt.Sprint("light-", round), size: 100}
		heavy := load{contender: c, topic: fmt.Sprint("heavy-", round), size: heavyRecord}
		if err := light.create(ctx, partitions, nil); err != nil {
			return err
		}
		if err := heavy.create(ctx, heavyPartitions, nil); err != nil {
			return err
		}
		producers, err := heavy.startCrowd(ctx)
		if err != nil {
			return err
		}
		began, stolen := time.Now(), figures.StolenSeconds()
		// Without Observe nothing is synced first, which would take as long as the heavy clients write.
		res, _, err := light.atRate(ctx, bystanderRate, span, func(l *perf.Latency) { l.Observe = nil })
		mib, progressErr := producers.acknowledgedMiB()
		mibPerSecond := mib / time.Since(began).Seconds()
		if err := errors.Join(err, progressErr, producers.stop()); err != nil {
			return err
		}
		label := fmt.Sprintf("beside %d heavy producers", crowdProducers)
		t.Add(label+", p50 ms", c.name, res.AcknowledgementFromSend.P50)
		t.Add(label+", p99 ms", c.name, res.AcknowledgementFromSend.P99)
		t.Add(label+", their MiB/s", c.name, mibPerSecond)
		t.Add(label+", stolen s", c.name, figures.StolenSeconds()-stolen)
		return heavy.remove(ctx)
	})
}
