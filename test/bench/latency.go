package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

// latencyRow measures how long a producer waits for acknowledgements at a fixed rate, with one consumer at the end of the log.
func latencyRow(t *figures.Table, rate, partitions int) row {
	run := func(ctx context.Context, l load, span time.Duration) (result, error) {
		producer, err := l.eagerProducer()
		if err != nil {
			return result{}, err
		}
		defer producer.Close()
		consumer, err := l.client(kgo.ConsumeTopics(l.topic), kgo.FetchMaxWait(500*time.Millisecond))
		if err != nil {
			return result{}, err
		}
		defer consumer.Close()
		// A first record in each partition shows that its leader is ready, and that the consumer has found it.
		first := func(int) *kgo.Record { return &kgo.Record{Value: noise(l.size)} }
		if err := trio.ProduceAll(ctx, producer, partitions, first); err != nil {
			return result{}, err
		}
		for got := 0; got < partitions && ctx.Err() == nil; {
			got += consumer.PollFetches(ctx).NumRecords()
		}
		syncAll()
		reading, stop := context.WithCancel(ctx)
		var g errgroup.Group
		g.Go(func() error { return discard(reading, consumer) })
		res, err := l.acknowledgements(ctx, producer, rate, span)
		stop()
		return res, errors.Join(err, g.Wait())
	}
	return row{fmt.Sprintf("latency %d/s, %d partitions", rate, partitions), partitions, t, run}
}

// discard consumes until ctx ends.
func discard(ctx context.Context, cl *kgo.Client) error {
	for {
		if err := cl.PollFetches(ctx).Err(); ctx.Err() != nil {
			return nil
		} else if err != nil {
			return fmt.Errorf("consuming: %w", err)
		}
	}
}

// acknowledgements counts from the time at which a record was due, so that a stall of the machine counts for every record that it delays.
// The figures "from send" leave out how late the load itself was.
func (l load) acknowledgements(ctx context.Context, producer *kgo.Client, rate int, span time.Duration) (result, error) {
	if err := l.send(ctx, producer, rate, span/3); err != nil {
		return result{}, err
	}
	l.acked, l.sinceDue = &samples{}, &samples{}
	u, err := l.observe(func() error { return l.send(ctx, producer, rate, span) })
	due, errDue := l.sinceDue.percentiles()
	sent, errSent := l.acked.percentiles()
	return result{[]figure{{"ack p50, ms", due.p50, "p50"}, {"ack p99, ms", due.p99, "p99"},
		{"p50 from send, ms", sent.p50, ""}, {"p99 from send, ms", sent.p99, ""}}, u}, errors.Join(err, errDue, errSent)
}
