package sdk

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
)

func aLargeCompressedMessageGetsItsWholeDeadLetter(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect(client.WithSafeDefaults(), quiet)
	topic, letters, p := w.topic(c, 1), w.topic(c, 1), c.Publisher(client.BatchBytes(4<<20), client.Compress("zstd"))
	noise, value := make([]byte, 1100_000), bytes.Repeat([]byte(`{"apples":1},`), 160_000)
	if w.is("nats") {
		_, _ = rand.Read(noise)
		_, err := p.Publish(w.ctx(), client.Message{Topic: topic, Value: noise})
		w.failsWith("a message that does not shrink", err, client.ErrTooLarge)
		if want := "connect over kafka://"; !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
	_, err := p.Publish(w.ctx(), client.Message{Topic: topic, Value: value})
	w.must(err)
	handle := client.DeadLetter(c, letters, func(context.Context, client.Message) error { return errHandler })
	w.must(w.handleOne(c, topic, handle))
	if got := w.committedValues(c, letters); !slices.Equal(got, []string{string(value)}) {
		t.Errorf("got %d letters with %d bytes, want one with the value of %d", len(got), len(strings.Join(got, "")), len(value))
	}
}

// handleOne runs a member until it has handled a message.
func (w *world) handleOne(c client.Client, topic string, handle client.Handler) error {
	running, stop := context.WithCancel(w.ctx())
	defer stop()
	return c.Group(topic, []string{topic}).Run(running, func(ctx context.Context, m client.Message) error {
		defer stop()
		return handle(ctx, m)
	})
}

func aHandlerEndsTheLingerOfItsMessages(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect(client.WithSafeDefaults())
	in, out := w.topic(c, 1), w.topic(c, 1)
	w.forwardOne(c, in, out, c.Publisher(client.Linger(time.Minute)), c.Publisher(client.Linger(time.Minute)))
}

// forwardOne checks that a handler's asynchronous messages are stored when it has succeeded, and sooner than the longest linger.
func (w *world) forwardOne(c client.Client, in, out string, publishers ...client.Publisher) {
	w.publish(c, in, "a")
	var stored journal
	forward := client.Retry(func(ctx context.Context, _ client.Message) error {
		for _, p := range publishers {
			p.PublishAsync(ctx, message(out, "b")).Then(func(_ client.Ack, err error) { stored.add("%v", err) })
		}
		return nil
	}, client.Attempts(1), client.AttemptTimeout(55*time.Second))
	w.must(w.handleOne(c, in, func(ctx context.Context, m client.Message) error {
		err := forward(ctx, m)
		same(w.T, "the stored messages", stored.count("<nil>"), len(publishers))
		return err
	}))
}

func TestHandlerDoesNotWaitForOthersMessagesToAnOfflinePartition(t *testing.T) {
	long.Test(t)
	t.Parallel()
	nodes := cluster.Start(t, cluster.Nodes(3), cluster.Direct(), cluster.Room(0), cluster.LogLevel("warn"),
		cluster.Set("group.initial.rebalance.delay.ms", "0"))
	var checks []func()
	for name, url := range map[string]string{"kafka": "kafka://" + nodes.Node(1).Kafka, "nats": "nats://" + nodes.Node(1).NATS} {
		w := &world{T: t, dial: dialer(url)}
		c := w.connect(client.WithSafeDefaults(), client.WithTimeout(patience), quiet)
		in, out, clicks := name+".in", name+".out", name+".clicks"
		w.create(c, in, client.TopicConfig{Partitions: 1, Replicas: 3})
		w.create(c, out, client.TopicConfig{Partitions: 1, Replicas: 3})
		w.create(c, clicks, client.TopicConfig{Partitions: 6, Replicas: 1})
		p := c.Publisher(client.PartitionBy(client.ByPartition), client.Linger(time.Minute), client.DeliveryTimeout(time.Hour))
		w.forwardOne(c, in, out, p)
		checks = append(checks, func() {
			ctx, giveUp := context.WithCancel(w.ctx())
			defer func() { giveUp(); _ = p.Close(ctx) }()
			var stored journal
			for partition := range int32(6) {
				p.PublishAsync(ctx, client.Message{Topic: clicks, Partition: partition}).Then(func(client.Ack, error) { stored.add("") })
			}
			w.forwardOne(c, in, out, p)
			if len(stored.all()) == 6 {
				t.Errorf("%s: got an outcome for all other messages, want some to wait for their partition", name)
			}
		})
	}
	nodes.Node(3).Kill()
	for _, check := range checks {
		check()
	}
}
