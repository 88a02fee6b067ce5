package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/bench/trio"
	"github.com/troupe/troupe/test/internal/franz"
)

var value = make([]byte, 100)

func start(ctx context.Context, dir, name string, nodes int) (c contender, err error) {
	sets := []string{"offsets.topic.num.partitions=4", fmt.Sprint("offsets.topic.replication.factor=", nodes),
		"share.coordinator.state.topic.num.partitions=4", fmt.Sprint("share.coordinator.state.topic.replication.factor=", nodes),
		fmt.Sprint("share.coordinator.state.topic.min.isr=", nodes/2+1), "group.share.min.heartbeat.interval.ms=500",
		"group.share.heartbeat.interval.ms=1000"}
	switch name {
	case "troupe":
		var binary string
		if binary, err = trio.Build(ctx, dir); err == nil {
			c.Cluster, err = trio.Launch(dir, binary, nodes, sets...)
		}
	case "kafka":
		c.Cluster, err = trio.LaunchKafka(ctx, dir, nodes, sets...)
	case "jetstream":
		c.Cluster, err = trio.LaunchJetStream(dir, name, nodes, true)
		c.fill, c.join = streams{c.Cluster}.fill, streams{c.Cluster}.join
		return c, err
	default:
		return c, errors.New("want troupe, kafka or jetstream")
	}
	if c.fill, c.join = (shares{c.Cluster}).fill, (shares{c.Cluster}).join; err != nil {
		return c, err
	}
	return c, c.AwaitNodes(ctx)
}

// shares uses a topic and a share group of the same name.
type shares struct{ *trio.Cluster }

func (s shares) fill(ctx context.Context, queue string, w work) error {
	size, codec := int32(16<<10), kgo.NoCompression()
	if w.compressed {
		size, codec = 1e6, kgo.ZstdCompression()
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.Kafka...), kgo.ProducerBatchMaxBytes(size), kgo.ProducerBatchCompression(codec),
		kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	if err != nil {
		return err
	}
	defer cl.Close()
	if _, err := franz.CreateTopic(ctx, cl, max(w.partitions, 1), int16(len(s.Processes)), nil, queue); err != nil {
		return err
	}
	q := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: queue,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}}}}}
	resp, err := q.RequestWith(ctx, cl)
	if err != nil {
		return err
	}
	return errors.Join(kerr.ErrorForCode(resp.Resources[0].ErrorCode),
		trio.ProduceAll(ctx, cl, w.backlog, func(int) *kgo.Record { return &kgo.Record{Topic: queue, Value: value} }))
}

func (s shares) killCoordinator(ctx context.Context, group string) error {
	cl, err := kgo.NewClient(kgo.SeedBrokers(s.Kafka...))
	if err != nil {
		return err
	}
	defer cl.Close()
	found := kadm.NewClient(cl).FindGroupCoordinators(ctx, group)[group]
	if found.Err != nil {
		return found.Err
	}
	return s.Processes[found.NodeID-1].Process.Kill()
}

func (s shares) join(_ context.Context, queue string, of work) (worker, error) {
	w := &shareWorker{}
	opts := []kgo.Opt{kgo.SeedBrokers(s.Kafka...), kgo.ShareGroup(queue), kgo.ConsumeTopics(queue), kgo.ShareMaxRecords(int32(of.batch)),
		kgo.FetchMaxWait(500 * time.Millisecond), kgo.ShareAckCallback(w.noteResults)}
	if of.batch == 1 {
		opts = append(opts, kgo.ShareMaxRecordsStrict())
	}
	var err error
	w.Client, err = kgo.NewClient(opts...)
	return w, err
}

type shareWorker struct {
	*kgo.Client
	failed atomic.Bool
}

func (w *shareWorker) noteResults(_ *kgo.Client, results kgo.ShareAckResults) {
	if results.Error() != nil {
		w.failed.Store(true)
	}
}

func (w *shareWorker) take(ctx context.Context) (int, error) {
	fetches := w.PollFetches(ctx)
	return fetches.NumRecords(), fetches.Err()
}

func (w *shareWorker) acknowledge(ctx context.Context) error {
	w.MarkAcks(kgo.AckAccept)
	err := w.FlushAcks(ctx)
	if w.failed.Swap(false) && err == nil {
		return errUnconfirmed
	}
	return err
}

func (w *shareWorker) close() { w.Close() }

// streams uses a work queue with one consumer of the same name, without a limit on its unacknowledged messages.
type streams struct{ *trio.Cluster }

func (s streams) connect() (jetstream.JetStream, error) {
	conn, err := nats.Connect(s.NATS[0], nats.Timeout(time.Minute))
	if err != nil {
		return nil, err
	}
	return jetstream.New(conn, jetstream.WithPublishAsyncMaxPending(4096))
}

func (s streams) fill(ctx context.Context, queue string, w work) error {
	var js jetstream.JetStream
	err := trio.Await(ctx, s.Name, func(ctx context.Context) (err error) {
		if js, err = s.connect(); err != nil {
			return err
		}
		if _, err = js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{Name: queue, Subjects: []string{queue}, Replicas: len(s.Processes),
			Retention: jetstream.WorkQueuePolicy}); err == nil {
			_, err = js.CreateOrUpdateConsumer(ctx, queue, jetstream.ConsumerConfig{Durable: queue, MaxAckPending: -1})
		}
		if err != nil {
			js.Conn().Close()
		}
		return err
	})
	if err != nil {
		return err
	}
	defer js.Conn().Close()
	// Each message may take a sync, so a slow disk gets a shorter backlog, which it does not drain either.
	for began, n := time.Now(), w.backlog; n > 0 && time.Since(began) < 5*time.Second; n-- {
		if _, err := js.PublishAsync(queue, value, jetstream.WithStallWait(time.Minute)); err != nil {
			return err
		}
	}
	select {
	case <-js.PublishAsyncComplete():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// recordLocks is how many records all workers of a share group may hold. Those of JetStream share the same number.
const recordLocks = 2000

func (s streams) join(ctx context.Context, queue string, of work) (worker, error) {
	js, err := s.connect()
	if err != nil {
		return nil, err
	}
	w := &streamWorker{js: js, batch: min(of.batch, recordLocks/of.workers)}
	w.consumer, err = js.Consumer(ctx, queue, queue)
	return w, err
}

type streamWorker struct {
	js       jetstream.JetStream
	consumer jetstream.Consumer
	batch    int
	taken    []jetstream.Msg
}

func (w *streamWorker) take(context.Context) (int, error) {
	batch, err := w.consumer.Fetch(w.batch, jetstream.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		return 0, err
	}
	w.taken = w.taken[:0]
	for m := range batch.Messages() {
		w.taken = append(w.taken, m)
	}
	return len(w.taken), batch.Error()
}

// acknowledge waits only for the last message, as they are handled in order.
func (w *streamWorker) acknowledge(ctx context.Context) error {
	last := len(w.taken) - 1
	for _, m := range w.taken[:last] {
		if err := m.Ack(); err != nil {
			return err
		}
	}
	return w.taken[last].DoubleAck(ctx)
}

func (w *streamWorker) close() { w.js.Conn().Close() }
