package main

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/bench/trio"
	"github.com/troupe/troupe/test/internal/franz"
)

const partitions = 4

// topics uses Troupe's Kafka API through franz-go.
type topics struct {
	cluster *trio.Cluster
	sender  *kgo.Client
}

func openTopics(ctx context.Context, c *trio.Cluster) (*topics, error) {
	w := &topics{cluster: c}
	var err error
	if w.sender, err = w.client(kgo.ProducerLinger(0), kgo.RecordPartitioner(kgo.RoundRobinPartitioner())); err != nil {
		return nil, err
	}
	return w, trio.Await(ctx, c.Name, func(ctx context.Context) error { return w.sender.Ping(ctx) })
}

func (w *topics) client(opts ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(w.cluster.Kafka...), kgo.ProducerBatchCompression(kgo.NoCompression())},
		opts...)...)
}

func (w *topics) close() { w.sender.Close() }

func (w *topics) create(ctx context.Context, topic string, durable bool) error {
	configs := map[string]*string{"write.caching": kadm.StringPtr("true")}
	if durable {
		configs = nil
	}
	_, err := franz.CreateTopic(ctx, w.sender, partitions, trio.Nodes, configs, topic)
	return err
}

func (w *topics) publish(ctx context.Context, topic string, n int, value []byte) error {
	cl, err := w.client(kgo.DefaultProduceTopic(topic), kgo.MaxBufferedRecords(200_000), kgo.ProducerBatchMaxBytes(1<<20-1024))
	if err != nil {
		return err
	}
	defer cl.Close()
	return trio.ProduceAll(ctx, cl, n, func(int) *kgo.Record { return &kgo.Record{Value: value} })
}

func (w *topics) oneByOne(ctx context.Context, topic string, n int, value []byte) error {
	for range n {
		if err := w.sender.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: value}).FirstErr(); err != nil {
			return err
		}
	}
	return nil
}

func (w *topics) consume(ctx context.Context, topic string, n int) error {
	return w.read(ctx, topic, kgo.NewOffset().AtStart(), func(*kgo.Record) { n-- }, func() bool { return n > 0 })
}

func (w *topics) receive(ctx context.Context, topic string, ready func(), took func([]byte)) error {
	ready() // the topic is empty, so reading from its start returns exactly the new records
	return w.read(ctx, topic, kgo.NewOffset().AtStart(), func(r *kgo.Record) { took(r.Value) }, func() bool { return ctx.Err() == nil })
}

func (w *topics) read(ctx context.Context, topic string, from kgo.Offset, each func(*kgo.Record), more func() bool) error {
	cl, err := w.client(kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(from), kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		return err
	}
	defer cl.Close()
	for more() {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err0(); err != nil {
			return err
		}
		fetches.EachRecord(each)
	}
	return nil
}

func (w *topics) send(ctx context.Context, topic string, value []byte, done func(error)) error {
	w.sender.Produce(ctx, &kgo.Record{Topic: topic, Value: value}, func(_ *kgo.Record, err error) { done(err) })
	return nil
}
