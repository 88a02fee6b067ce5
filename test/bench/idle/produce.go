package main

import (
	"context"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/trio"
)

// connect returns a client that also waits for partitions which Kafka has created and not opened yet.
func connect(c *trio.Cluster) (*kgo.Client, error) {
	return kgo.NewClient(kgo.SeedBrokers(c.Kafka...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.MetadataMinAge(20*time.Millisecond), trio.QuickRetries, kgo.UnknownTopicRetries(-1))
}

// record returns a record for one of the idle partitions.
func record(i int) *kgo.Record {
	topic, partition := trio.Idle(i)
	return &kgo.Record{Topic: topic, Partition: partition, Value: make([]byte, 100)}
}

// fill writes a record to each partition.
func fill(ctx context.Context, c *trio.Cluster, partitions int) error {
	cl, err := connect(c)
	if err != nil {
		return err
	}
	defer cl.Close()
	return trio.ProduceAll(ctx, cl, partitions, record)
}

// awaitProduce waits until the nodes, which may still be starting, acknowledge a record.
func awaitProduce(ctx context.Context, c *trio.Cluster) error {
	cl, err := connect(c)
	if err != nil {
		return err
	}
	defer cl.Close()
	for ctx.Err() == nil && cl.ProduceSync(ctx, record(0)).FirstErr() != nil {
	}
	return ctx.Err()
}

// firstProduces writes a record to each of 1,000 partitions, one after the other, and adds how long the client waited.
func (s setup) firstProduces(ctx context.Context, c *trio.Cluster, when string) error {
	n := min(1000, s.partitions)
	byTopic := make([][]int, (s.partitions+trio.PerTopic-1)/trio.PerTopic)
	for i := range n {
		partition := i * s.partitions / n
		byTopic[partition/trio.PerTopic] = append(byTopic[partition/trio.PerTopic], partition)
	}
	var waits perf.Histogram
	for topic, partitions := range byTopic {
		if err := timeProduces(ctx, c, min((topic+1)*trio.PerTopic, s.partitions)-1, partitions, &waits); err != nil {
			return fmt.Errorf("first record to a partition %s: %w", when, err)
		}
	}
	s.add("first record to a partition "+when+", median, ms", waits.Summary().P50)
	s.add("first record to a partition "+when+", 99th percentile, ms", waits.Summary().P99)
	return nil
}

// timeProduces writes a record to each of some partitions of a topic, and adds the time that each took. A record to the
// partition warmUp comes first, so that the client knows the leaders. Each topic has a client of its own: the client looks at all
// partitions that it knows for every request, which takes milliseconds with 100,000.
func timeProduces(ctx context.Context, c *trio.Cluster, warmUp int, partitions []int, waits *perf.Histogram) error {
	cl, err := connect(c)
	if err != nil {
		return err
	}
	defer cl.Close()
	if err := cl.ProduceSync(ctx, record(warmUp)).FirstErr(); err != nil {
		return err
	}
	for _, partition := range partitions {
		r, begun := record(partition), time.Now()
		if err := cl.ProduceSync(ctx, r).FirstErr(); err != nil {
			return err
		}
		waits.Add(time.Since(begun))
		if r.Offset == 0 {
			return fmt.Errorf("partition %d of %s has lost its record", r.Partition, r.Topic)
		}
	}
	return nil
}
