package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/trio"
	"github.com/troupe/troupe/test/internal/franz"
)

const (
	topic = "records"
	rate  = 1000 // records per second
)

// load is a producer, and a consumer that receives each record at once.
type load struct {
	producer, consumer *kgo.Client
	leader             int // the node that leads the first partition, counted from 0
}

// connect creates the topic, and connects the clients.
func connect(ctx context.Context, c *trio.Cluster, partitions int) (l *load, err error) {
	l = &load{}
	if l.producer, err = kgo.NewClient(kgo.SeedBrokers(c.Kafka...), kgo.DefaultProduceTopic(topic), kgo.ProducerLinger(0),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression())); err != nil {
		return nil, err
	}
	admin := kadm.NewClient(l.producer)
	if _, err = franz.CreateTopic(ctx, l.producer, int32(partitions), int16(len(c.Processes)), nil, topic); err != nil {
		return nil, err
	}
	err = trio.Await(ctx, "a leader", func(ctx context.Context) error {
		topics, err := admin.ListTopics(ctx, topic)
		if err != nil {
			return err
		}
		l.leader = int(topics[topic].Partitions[0].Leader) - 1
		return topics.Error()
	})
	if err != nil {
		return nil, err
	}
	if l.consumer, err = kgo.NewClient(kgo.SeedBrokers(c.Kafka...), kgo.ConsumeTopics(topic)); err != nil {
		return nil, err
	}
	go l.receive()
	return l, nil
}

func (l *load) receive() {
	for {
		if l.consumer.PollFetches(context.Background()).IsClientClosed() {
			return
		}
	}
}

func (l *load) close() {
	l.producer.Close()
	l.consumer.Close()
}

// send sends single records for span, and returns their number.
func (l *load) send(ctx context.Context, span time.Duration) (sent int, err error) {
	var failed atomic.Int64
	err = perf.Pace(ctx, rate, span, func(time.Time) error {
		sent++
		l.producer.Produce(ctx, &kgo.Record{Value: make([]byte, 100)}, func(_ *kgo.Record, err error) {
			if err != nil {
				failed.Add(1)
			}
		})
		return nil
	})
	if err != nil {
		return 0, err
	}
	if err := l.producer.Flush(ctx); err != nil {
		return 0, err
	}
	if n := failed.Load(); n > 0 {
		return 0, fmt.Errorf("%d of %d records failed", n, sent)
	}
	return sent, nil
}
