package main

import (
	"context"
	"fmt"
	"time"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

// api is a client library, connected to a cluster.
type api interface {
	// create creates a topic (or stream) with three replicas. durable selects acknowledgements after the sync to disk.
	create(ctx context.Context, topic string, durable bool) error
	// publish sends n records as fast as they are accepted, with many in flight, and waits for every acknowledgement.
	publish(ctx context.Context, topic string, n int, value []byte) error
	// oneByOne sends n records and waits for each acknowledgement before it sends the next.
	oneByOne(ctx context.Context, topic string, n int, value []byte) error
	// consume reads n records from the beginning.
	consume(ctx context.Context, topic string, n int) error
	// receive calls took with each value that is published from now on, until ctx ends. It calls ready once it
	// receives.
	receive(ctx context.Context, topic string, ready func(), took func(value []byte)) error
	// send publishes one record without waiting. done is called with its outcome.
	send(ctx context.Context, topic string, value []byte, done func(error)) error
	close()
}

// contender is an API, used with one durability. It has a column of the table.
type contender struct {
	name    string
	durable bool
	api     api
	cluster *trio.Cluster
}

// work is one measurement, which every contender does in each round.
type work struct {
	name, topic string
	do          func(ctx context.Context, t *figures.Table, c contender, topic string) error
}

func (w work) Title() string { return w.name }

const latencyRate = 1000 // records a second

func works(scale float64) []work {
	count := func(n int) int { return int(float64(n) * scale) }
	span := time.Duration(float64(5*time.Second) * scale)
	return []work{
		{"publish and consume 100 B", "many-100", throughput(100, count(200_000))},
		{"publish and consume 1 KiB", "many-1024", throughput(1024, count(100_000))},
		{"publish one by one, 100 B", "one-100", oneByOne(100, count(1000))},
		{"publish one by one, 1 KiB", "one-1024", oneByOne(1024, count(1000))},
		{"latency", "paced", latency(span)},
	}
}

// measured adds the throughput of do to the table, and the CPU time that the cluster used for it.
func (c contender) measured(t *figures.Table, what string, n, size int, do func() error) error {
	cpu, at := c.cluster.CPUSeconds(), time.Now()
	if err := do(); err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}
	took := time.Since(at).Seconds()
	t.Add(fmt.Sprintf("%s %d B, thousand/s", what, size), c.name, float64(n)/took/1000)
	t.Add(fmt.Sprintf("%s %d B, CPU s/GiB", what, size), c.name, (c.cluster.CPUSeconds()-cpu)/(float64(n)*float64(size)/(1<<30)))
	return nil
}

func throughput(size, n int) func(context.Context, *figures.Table, contender, string) error {
	return func(ctx context.Context, t *figures.Table, c contender, topic string) error {
		topic = c.topic(topic)
		if err := c.api.create(ctx, topic, c.durable); err != nil {
			return err
		}
		if err := c.measured(t, "publish", n, size, func() error { return c.api.publish(ctx, topic, n, perf.Noise(size)) }); err != nil {
			return err
		}
		return c.measured(t, "consume", n, size, func() error { return c.api.consume(ctx, topic, n) })
	}
}

func oneByOne(size, n int) func(context.Context, *figures.Table, contender, string) error {
	return func(ctx context.Context, t *figures.Table, c contender, topic string) error {
		topic = c.topic(topic)
		if err := c.api.create(ctx, topic, c.durable); err != nil {
			return err
		}
		return c.measured(t, "publish one by one", n, size, func() error { return c.api.oneByOne(ctx, topic, n, perf.Noise(size)) })
	}
}

// topic returns the contender's own topic of that name.
func (c contender) topic(name string) string { return fmt.Sprintf("%s-%x", name, c.name) }
