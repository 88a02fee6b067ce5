// Command nats compares Troupe's NATS API with JetStream, on three nodes each. A topic has one partition, since a stream has one order.
// JetStream's client publishes to both, and each is read with its own Go client. Each load runs through all nodes in turn, so that it
// does not matter which of them is the leader.
//
//	go run ./test/bench/nats [-rounds 3] [-scale 1]
package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/troupe/troupe/gateway/ops/perf"
	"github.com/troupe/troupe/test/bench/figures"
	"github.com/troupe/troupe/test/bench/trio"
)

func main() {
	trio.BecomeJetStreamNode()
	var o figures.Options
	o.Flags(3, 15*time.Minute)
	o.Main("nats", func(ctx context.Context, dir string) error {
		ours, err := trio.StartTroupe(ctx, dir)
		defer ours.Kill()
		if err != nil {
			return err
		}
		syncing, err := trio.LaunchJetStream(dir, "syncing", true)
		defer syncing.Kill()
		if err != nil {
			return err
		}
		caching, err := trio.LaunchJetStream(dir, "caching", false)
		defer caching.Kill()
		if err != nil {
			return err
		}
		span := o.Scaled(1500 * time.Millisecond)
		return o.Compare(ctx, "nats", contender{"Troupe", span, ours, ours, topics{}},
			contender{"JetStream", span, syncing, caching, streams{}})
	})
}

type contender struct {
	name string
	// span is how long a load publishes through each node.
	span time.Duration
	// JetStream's durability is a setting of its nodes, so it needs two clusters.
	syncing, caching *trio.Cluster
	api
}

func (c contender) Title() string { return c.name }

func (c contender) Measure(ctx context.Context, add func(string, float64)) error {
	for _, load := range []struct {
		row             string
		syncs, oneByOne bool
	}{{"publish one by one, both sync", true, true}, {"publish, both sync", true, false}, {"publish, neither syncs", false, false}} {
		cluster, name := c.caching, fmt.Sprint("log", time.Now().UnixNano())
		if load.syncs {
			cluster = c.syncing
		}
		subject, err := c.create(ctx, cluster.NATS[0], name, load.syncs)
		if err != nil {
			return fmt.Errorf("creating %s: %w", name, err)
		}
		records, rate, err := throughAll(cluster, func(url string) (int, error) { return c.publish(ctx, url, subject, load.oneByOne) })
		if err != nil {
			return fmt.Errorf("%s: %w", load.row, err)
		}
		add(load.row+": records/s", rate)
		if load.syncs {
			continue
		}
		_, rate, err = throughAll(cluster, func(url string) (int, error) { return records, c.read(ctx, url, name, records) })
		if err != nil {
			return fmt.Errorf("reading %d records: %w", records, err)
		}
		add("read, each with its own client: records/s", rate)
	}
	return nil
}

// throughAll runs a load through each node, and returns the sum of its records, and how many that were per second.
func throughAll(c *trio.Cluster, load func(url string) (int, error)) (records int, rate float64, _ error) {
	began := time.Now()
	for _, url := range c.NATS {
		n, err := load(url)
		if err != nil {
			return 0, 0, err
		}
		records += n
	}
	return records, float64(records) / time.Since(began).Seconds(), nil
}

// publish returns the number of records, once all are acknowledged. Unless they are sent one by one, up to 4,000 are in flight.
func (c contender) publish(ctx context.Context, url, subject string, oneByOne bool) (n int, _ error) {
	var failed atomic.Pointer[error]
	js, err := connect(url, jetstream.WithPublishAsyncTimeout(time.Minute),
		jetstream.WithPublishAsyncErrHandler(func(_ jetstream.JetStream, _ *nats.Msg, err error) { failed.Store(&err) }))
	if err != nil {
		return 0, err
	}
	defer js.Conn().Close()
	for value, began := perf.Noise(100), time.Now(); time.Since(began) < c.span; n++ {
		if oneByOne {
			_, err = js.Publish(ctx, subject, value)
		} else {
			_, err = js.PublishAsync(subject, value, jetstream.WithStallWait(time.Minute))
		}
		if err != nil {
			return 0, err
		}
	}
	select {
	case <-js.PublishAsyncComplete():
	case <-ctx.Done():
		return 0, ctx.Err()
	}
	if err := failed.Load(); err != nil {
		return 0, *err
	}
	return n, nil
}
