package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

// wideRequests measures producers each of whose requests has one record for every partition of a topic.
func wideRequests(width int, span time.Duration) measurement {
	const producers, every = 4, 100 * time.Millisecond
	return eachAlone(func(ctx context.Context, t *figures.Table, c *contender, round int) error {
		l := load{contender: c, topic: fmt.Sprint("wide-", round), size: 100}
		if err := l.create(ctx, width, nil); err != nil {
			return err
		}
		clients := make([]*kgo.Client, producers)
		for i := range clients {
			cl, err := l.client(kgo.DefaultProduceTopic(l.topic), kgo.ManualFlushing(), kgo.RecordPartitioner(kgo.ManualPartitioner()),
				kgo.ProducerBatchCompression(kgo.NoCompression()))
			if err != nil {
				return err
			}
			defer cl.Close()
			clients[i] = cl
		}
		value := perf.Noise(l.size)
		work := paced{producers, every, func(ctx context.Context, i int) error { return produceToAll(ctx, clients[i], width, value) }}
		latency, u, err := work.measure(ctx, l, span)
		if err != nil {
			return err
		}
		label := fmt.Sprintf("requests with %d partitions, ", width)
		t.Add(label+"broker CPU ms each", c.name, u.cpu*1000/float64(latency.Count))
		t.Add(label+"p50 ms", c.name, latency.P50)
		t.Add(label+"p99 ms", c.name, latency.P99)
		return l.remove(ctx)
	})
}

// produceToAll sends one record to each partition, in one request.
func produceToAll(ctx context.Context, cl *kgo.Client, partitions int, value []byte) error {
	return trio.ProduceAll(ctx, cl, partitions, func(i int) *kgo.Record { return &kgo.Record{Partition: int32(i), Value: value} })
}

// wideConsumers measures consumers that each read all partitions of a topic, of which only busy ones have traffic.
func wideConsumers(width, busy int, span time.Duration) measurement {
	const consumers, rate = 4, 200
	return eachAlone(func(ctx context.Context, t *figures.Table, c *contender, round int) error {
		l := load{contender: c, topic: fmt.Sprint("many-partitions-", round), size: 100}
		if err := l.create(ctx, width, nil); err != nil {
			return err
		}
		res, u, err := l.atRate(ctx, rate, span, func(work *perf.Latency) { work.Consumers, work.BusyPartitions = consumers, busy })
		if err != nil {
			return err
		}
		latency := res.EndToEndFromSend
		label := fmt.Sprintf("consumers of %d partitions, %d of them busy, ", width, busy)
		t.Add(label+"broker CPU µs per record received", c.name, u.cpu*1e6/float64(res.Received))
		t.Add(label+"p50 ms", c.name, latency.P50)
		t.Add(label+"p99 ms", c.name, latency.P99)
		return l.remove(ctx)
	})
}
