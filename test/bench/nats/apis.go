package main

import (
	"context"
	"fmt"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/bench/trio"
)

// api is what the contenders do differently.
type api interface {
	// create creates a topic or stream with a replica on each node, and returns the subject for publishing.
	create(ctx context.Context, url, name string, syncs bool) (subject string, _ error)
	// read reads n records from the beginning, and acknowledges none.
	read(ctx context.Context, url, name string, n int) error
}

// topics uses Troupe's Go client.
type topics struct{}

func (topics) create(ctx context.Context, url, name string, syncs bool) (string, error) {
	c, err := client.Connect(ctx, url)
	if err != nil {
		return "", err
	}
	defer c.Close()
	return protocol.PublishSubject(name), c.Admin().CreateTopic(ctx, name,
		client.TopicConfig{Partitions: 1, Replicas: trio.Nodes, Configs: map[string]string{"write.caching": fmt.Sprint(!syncs)}})
}

func (topics) read(ctx context.Context, url, name string, n int) error {
	c, err := client.Connect(ctx, url)
	if err != nil {
		return err
	}
	defer c.Close()
	for _, err := range c.Consumer(name).Messages(ctx) {
		n--
		if n == 0 || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// streams uses JetStream's Go client.
type streams struct{}

func connect(url string, opts ...jetstream.JetStreamOpt) (jetstream.JetStream, error) {
	conn, err := nats.Connect(url)
	if err != nil {
		return nil, err
	}
	return jetstream.New(conn, opts...)
}

func (streams) create(ctx context.Context, url, name string, _ bool) (string, error) {
	return name, trio.Await(ctx, "JetStream", func(ctx context.Context) error {
		js, err := connect(url)
		if err != nil {
			return err
		}
		defer js.Conn().Close()
		_, err = js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{Name: name, Replicas: trio.Nodes})
		return err
	})
}

// read uses an ordered consumer, which has no replicated state, as Troupe's reader has none.
func (streams) read(ctx context.Context, url, name string, n int) error {
	js, err := connect(url)
	if err != nil {
		return err
	}
	defer js.Conn().Close()
	c, err := js.OrderedConsumer(ctx, name, jetstream.OrderedConsumerConfig{})
	if err != nil {
		return err
	}
	messages, err := c.Messages(jetstream.PullMaxMessages(4000))
	if err != nil {
		return err
	}
	defer messages.Stop()
	defer context.AfterFunc(ctx, messages.Stop)()
	for ; n > 0 && err == nil; n-- {
		_, err = messages.Next()
	}
	return err
}
