package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/figures"
)

// transactions commits transactions of the given number of records for span, from several producers at the same time,
// each of which waits for its commit before it begins the next one.
func transactions(producers, records int, span time.Duration) measurement {
	return func(ctx context.Context, t *figures.Table, cs []*contender, round int, _ string) error {
		label := fmt.Sprintf("%d × %d", producers, records)
		for _, c := range cs {
			l := load{contender: c, topic: fmt.Sprintf("transactions-%d-%d-%d", producers, records, round), size: 100}
			if err := l.create(ctx, partitions, nil); err != nil {
				return err
			}
			commits, u, err := l.transact(ctx, producers, records, span)
			if err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			n := float64(commits.Count)
			t.Add("transactions "+label+", per second", c.name, n/u.wall.Seconds())
			t.Add("transactions "+label+", commit p50 ms", c.name, commits.P50)
			t.Add("transactions "+label+", commit p99 ms", c.name, commits.P99)
			t.Add("transactions "+label+", broker CPU ms each", c.name, u.cpu*1000/n)
			if err := l.remove(ctx); err != nil {
				return err
			}
		}
		return nil
	}
}

// transact returns how long the commits took.
func (l load) transact(ctx context.Context, producers, records int, span time.Duration) (commits perf.Summary, u usage, err error) {
	clients := make([]*kgo.Client, producers)
	for i := range clients {
		clients[i], err = l.client(kgo.DefaultProduceTopic(l.topic), kgo.TransactionalID(fmt.Sprintf("%s-%d", l.topic, i)),
			kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordPartitioner(kgo.StickyPartitioner()))
		if err != nil {
			return commits, u, err
		}
		defer clients[i].Close()
	}
	var all perf.Histogram
	during := func(span time.Duration) error {
		end := time.Now().Add(span)
		g, ctx := errgroup.WithContext(ctx)
		all.Reset()
		for _, cl := range clients {
			g.Go(func() error {
				for time.Now().Before(end) {
					took, err := l.transaction(ctx, cl, records)
					if err != nil {
						return err
					}
					all.Add(took)
				}
				return nil
			})
		}
		return g.Wait()
	}
	if err := during(span / 5); err != nil { // a warm-up, in which the producers are initialised
		return commits, u, err
	}
	u, err = l.meter(func() error { return during(span) })
	return all.Summary(), u, err
}

// transaction commits one transaction and returns how long the commit took.
func (l load) transaction(ctx context.Context, cl *kgo.Client, records int) (time.Duration, error) {
	if err := cl.BeginTransaction(); err != nil {
		return 0, err
	}
	batch := make([]*kgo.Record, records)
	for i := range batch {
		batch[i] = &kgo.Record{Value: perf.Noise(l.size)}
	}
	if err := cl.ProduceSync(ctx, batch...).FirstErr(); err != nil {
		return 0, err
	}
	at := time.Now()
	err := cl.EndTransaction(ctx, kgo.TryCommit)
	return time.Since(at), err
}
