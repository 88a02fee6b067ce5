package sdk

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/loglimit/logtest"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/poll"
)

// Applications pass on settings that their users have left at zero.
func optionsThatAreNotPositiveAreTheDefaults(t *testing.T, w *world) {
	c := w.connect(client.WithTimeout(0))
	topic := w.topic(c, 1)
	p := c.Publisher(client.DeliveryTimeout(0), client.BatchBytes(0), client.Buffer(0), client.Linger(0), client.PartitionBy(nil))
	for _, value := range []string{"a", "b"} {
		if _, err := p.Publish(w.ctx(), message(topic, value)); err != nil {
			t.Fatal(err)
		}
	}
	g := c.Group("zero "+topic, []string{topic}, client.MaxBuffered(0), client.SessionTimeout(0), client.CommitEvery(0))
	same(t, "messages", w.take(g, 1), []string{"0/0 =a"})
}

func TestAdminEndsWithItsClient(t *testing.T) {
	overEachProtocol(t, func(t *testing.T, w *world, _ *cluster.Cluster) {
		c := w.connect()
		if err := c.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := c.Admin().Topics(w.ctx()); !errors.Is(err, client.ErrClosed) {
			t.Errorf("listing topics with a closed client: got %v, want %v", err, client.ErrClosed)
		}
	})
}

func publisherOptionsTakeEffect(t *testing.T, w *world) {
	t.Parallel()
	c := w.connect()
	topic, value := w.topic(c, 1), strings.Repeat("x", 2000)
	var want []string
	for i, opt := range []client.PublisherOption{client.Compress("none"), client.Compress("gzip"), client.Compress("snappy"),
		client.Compress("lz4"), client.Compress("zstd"), client.Linger(time.Minute), client.Linger(time.Hour), client.Buffer(1),
		client.BatchBytes(3000), client.BatchBytes(1 << 30), client.DeliveryTimeout(time.Hour), clientinternal.ExistingTopicsOnly(),
		client.WithAcks(client.AcksLeader)} {
		p := c.Publisher(opt)
		p.PublishAsync(w.ctx(), message(topic, value))
		last := p.PublishAsync(w.ctx(), message(topic, value))
		w.failsWith(fmt.Sprint("flushing with option ", i), p.Flush(w.ctx()), nil)
		want = append(want, value, value)
		if ack, err, _ := last.Result(); err != nil || ack.Offset != int64(len(want)-1) {
			t.Errorf("option %d: got %+v and error %v, want offset %d", i, ack, err, len(want)-1)
		}
	}
	ack, err := c.Publisher(client.WithAcks(client.AcksNone)).Publish(w.ctx(), message(topic, value))
	w.must(err)
	same(t, "the offset with AcksNone", ack.Offset, -1)
	_, err = c.Publisher(client.BatchBytes(1000)).Publish(w.ctx(), message(topic, value))
	w.failsWith("a message above BatchBytes", err, client.ErrTooLarge)
	_, err = c.Publisher(clientinternal.ExistingTopicsOnly()).Publish(w.ctx(), message(topic+".missing", value))
	w.failsWith("ExistingTopicsOnly", err, client.ErrUnknownTopic)
	same(t, "the values", w.awaitCommitted(c, topic, len(want)+1), append(want, value))
}

func aFullBufferBlocksAndAnUnacknowledgedMessageExpires(t *testing.T, w *world) {
	if w.is("memory") {
		t.Skip("it acknowledges at once")
	}
	t.Parallel()
	var wire deafDialer
	c := w.connect(client.WithDialer(wire.dial), quiet)
	m := message(w.topic(c, 1), strings.Repeat("x", 2000))
	full, expiring := c.Publisher(client.Buffer(3000)), c.Publisher(client.DeliveryTimeout(time.Second))
	for _, p := range []client.Publisher{full, expiring} {
		poll.Until(w, "a message is acknowledged", func() bool { _, err := p.Publish(w.ctx(), m); return err == nil })
	}
	wire.lost.Store(true)
	defer wire.lost.Store(false)
	full.PublishAsync(w.ctx(), m)
	ctx, cancel := context.WithTimeout(w.ctx(), 50*time.Millisecond)
	defer cancel()
	_, err, _ := full.PublishAsync(ctx, m).Result()
	w.failsWith("a message for a full buffer", err, context.DeadlineExceeded)
	_, err = expiring.Publish(w.ctx(), m)
	w.failsWith("a message without a response", err, client.ErrTimedOut)
	_, _ = full.Close(ctx), expiring.Close(ctx) // they give their messages up
}

func theOnlyNodeIsKeptBeyondTheSilenceLimit(t *testing.T, w *world) {
	if !w.isKafka() {
		t.Skip("it has no connection to each node")
	}
	t.Parallel()
	var wire deafDialer
	var dials atomic.Int64
	var log logtest.Buffer
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		dials.Add(1)
		return wire.dial(ctx, network, address)
	}
	c := w.connect(clientinternal.WithSilenceLimit(time.Second), client.WithDialer(dial),
		client.WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
	m := message(w.topic(c, 1), "a")
	p := c.Publisher()
	_, err := p.Publish(w.ctx(), m)
	w.must(err)
	wire.lost.Store(true)
	defer wire.lost.Store(false)
	dialed, logged := dials.Load(), len(log.String())
	p.PublishAsync(w.ctx(), m)
	poll.Until(w, "the node is probed several times", func() bool { return dials.Load() >= dialed+3 })
	if got := log.String()[logged:]; strings.Contains(got, "turns to the others") {
		t.Errorf("got the log %q, want the client to keep a node if no other responds", got)
	}
	ended, cancel := context.WithCancel(w.ctx())
	cancel()
	_ = p.Close(ended) // it gives its message up
}

type connectionCounter struct{ atomic.Int64 }

func (c *connectionCounter) OnBrokerConnect(kgo.BrokerMetadata, time.Duration, net.Conn, error) {
	c.Add(1)
}

func anObserverSeesTheConnectionsOfFranzGo(t *testing.T, w *world) {
	var connections connectionCounter
	c := w.connect(clientinternal.WithFranzObserver(nil, &connections))
	w.publish(c, w.topic(c, 1), "a")
	same(t, "whether the observer has seen a connection", connections.Load() > 0, w.isKafka())
}

func hooksSeeWhatTheClientDoes(t *testing.T, w *world) {
	type key struct{}
	var events, batches journal
	c := w.connect(client.WithHooks(client.Hooks{
		Publish: func(_ context.Context, m *client.Message) func(client.Ack, error) {
			m.Headers = []client.Header{{Key: "trace", Value: []byte("7")}}
			return func(ack client.Ack, err error) { events.add("published %d %v", ack.Offset, err) }
		},
		Batch: func(b client.BatchInfo) { batches.add("%s %d %d %v", b.Topic, b.Partition, b.Messages, b.Bytes > 0) },
		Receive: func(ctx context.Context, m *client.Message) (context.Context, func(error)) {
			trace, _ := m.Header("trace")
			return context.WithValue(ctx, key{}, trace), func(err error) { events.add("handled: %v", err) }
		},
		Rebalance: func(r client.RebalanceInfo) { events.add("%s +%d -%d", r.Group, len(r.Assigned), len(r.Revoked)) },
	}))
	topic := w.topic(c, 1)
	w.publish(c, topic, "a")
	w.awaitLines(&events, 1)
	_ = c.Group(topic, []string{topic}).Run(w.ctx(), func(ctx context.Context, _ client.Message) error {
		return fmt.Errorf("trace %s", ctx.Value(key{}))
	})
	same(t, "the events", events.all(), []string{"published 0 <nil>", topic + " +1 -0", "handled: trace 7", topic + " +0 -1"})
	w.awaitText(&batches, topic+" 0 1 true")
}
