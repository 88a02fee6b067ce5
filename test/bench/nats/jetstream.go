package main

import (
	"context"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe/troupe/test/bench/trio"
)

// streams uses JetStream through its own client.
type streams struct {
	conn *nats.Conn
	js   jetstream.JetStream
}

// window is the maximum number of records in flight.
const window = 4096

func openStreams(ctx context.Context, c *trio.Cluster) (*streams, error) {
	var s streams
	err := trio.Await(ctx, c.Name, func(ctx context.Context) (err error) {
		if s.conn, err = nats.Connect(c.NATS[0]); err != nil {
			return err
		}
		if s.js, err = jetstream.New(s.conn, jetstream.WithPublishAsyncMaxPending(window)); err != nil {
			return err
		}
		err = s.create(ctx, "ready", true)
		if err != nil {
			s.conn.Close()
		}
		return err
	})
	return &s, err
}

func (s *streams) close() { s.conn.Close() }

// create ignores the durability, which is a setting of the whole JetStream cluster.
func (s *streams) create(ctx context.Context, topic string, _ bool) error {
	_, err := s.js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{Name: topic, Subjects: []string{topic}, Replicas: trio.Nodes,
		Storage: jetstream.FileStorage})
	return err
}

func (s *streams) publish(ctx context.Context, topic string, n int, value []byte) error {
	for range n {
		for {
			if _, err := s.js.PublishAsync(topic, value); err == nil {
				break
			} else if ctx.Err() != nil {
				return err
			}
			time.Sleep(time.Millisecond) // the window is full
		}
	}
	select {
	case <-s.js.PublishAsyncComplete():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *streams) oneByOne(ctx context.Context, topic string, n int, value []byte) error {
	for range n {
		if _, err := s.js.Publish(ctx, topic, value); err != nil {
			return err
		}
	}
	return nil
}

func (s *streams) consume(ctx context.Context, topic string, n int) error {
	return s.read(ctx, topic, jetstream.DeliverAllPolicy, func() {}, func(jetstream.Msg) bool { n--; return n > 0 })
}

func (s *streams) receive(ctx context.Context, topic string, ready func(), took func([]byte)) error {
	return s.read(ctx, topic, jetstream.DeliverNewPolicy, ready, func(m jetstream.Msg) bool { took(m.Data()); return ctx.Err() == nil })
}

// read calls each with every message until it returns false.
func (s *streams) read(ctx context.Context, topic string, from jetstream.DeliverPolicy, ready func(), each func(jetstream.Msg) bool) error {
	c, err := s.js.CreateOrUpdateConsumer(ctx, topic, jetstream.ConsumerConfig{DeliverPolicy: from, AckPolicy: jetstream.AckNonePolicy})
	if err != nil {
		return err
	}
	enough := make(chan struct{})
	over := false
	reading, err := c.Consume(func(m jetstream.Msg) {
		if !over && !each(m) {
			over = true
			close(enough)
		}
	}, jetstream.PullMaxMessages(window))
	if err != nil {
		return err
	}
	defer reading.Stop()
	ready()
	select {
	case <-enough:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *streams) send(_ context.Context, topic string, value []byte, done func(error)) error {
	answer, err := s.js.PublishAsync(topic, value)
	if err != nil {
		return err
	}
	go func() {
		select {
		case <-answer.Ok():
			done(nil)
		case err := <-answer.Err():
			done(err)
		}
	}()
	return nil
}
