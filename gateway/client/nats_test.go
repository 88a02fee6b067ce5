package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"go.uber.org/goleak"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// connectToFakeNode starts a fakeNode, and returns it with a client and a context that bounds the test.
func connectToFakeNode(t *testing.T, partitions int, opts ...Option) (*fakeNode, Client, context.Context) {
	t.Helper()
	// This cleanup is registered first, so that it runs after all others.
	before := goleak.IgnoreCurrent()
	t.Cleanup(func() { goleak.VerifyNone(t, before) })
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	t.Cleanup(cancel)
	node := newFakeNode(t, partitions)
	c, err := Connect(ctx, node.url, append(opts, func(c *config) { c.responseTimeout = 20 * time.Millisecond })...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	})
	return node, c, ctx
}

func readAll(ctx context.Context, t *testing.T, c Client) (all []Message) {
	t.Helper()
	for m, err := range c.Consumer("orders", UntilEnd()).Messages(ctx) {
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, m)
	}
	return all
}

func TestMessagesStayUniqueAndOrderedDespiteFailures(t *testing.T) {
	node, c, ctx := connectToFakeNode(t, 3)
	node.mu.Lock()
	node.failurePercent = 30
	node.mu.Unlock()
	p := c.Publisher(BatchBytes(2000), Compress("lz4"), Buffer(20_000))
	acks := map[string]*Future{}
	const n = 3000
	for i := range n {
		value := fmt.Sprintf("%05d", i)
		acks[value] = p.PublishAsync(ctx, Message{Topic: "orders", Key: fmt.Appendf(nil, "k%d", i%10), Value: []byte(value)})
		if i == n-20 { // the last ones would wait for responses that are lost
			node.mu.Lock()
			node.failurePercent = 0
			node.mu.Unlock()
		}
	}
	if err := p.Flush(ctx); err != nil {
		t.Fatal(err)
	}
	last, seen := map[string]string{}, 0
	for _, m := range readAll(ctx, t, c) {
		key, value := string(m.Key), string(m.Value)
		if value <= last[key] {
			t.Errorf("%s: %s follows %s", key, value, last[key])
		}
		last[key] = value
		ack, err, decided := acks[value].Result()
		if err != nil || !decided || ack.Partition != m.Partition || ack.Offset != m.Offset {
			t.Errorf("%s: read from partition %d, offset %d; its future has decided %v, %+v, error %v", value, m.Partition, m.Offset,
				decided, ack, err)
		}
		seen++
	}
	if seen != n {
		t.Errorf("got %d messages, want %d", seen, n)
	}
}

func TestCloseFailsUnacknowledgedMessages(t *testing.T) {
	node, c, ctx := connectToFakeNode(t, 1)
	p := c.Publisher()
	if _, err := p.Publish(ctx, Message{Topic: "orders"}); err != nil {
		t.Fatal(err)
	}
	node.mu.Lock()
	node.failurePercent = 300 // all messages are lost
	node.mu.Unlock()
	f := p.PublishAsync(ctx, Message{Topic: "orders"})
	shortCtx, cancel := context.WithTimeout(ctx, 50*time.Millisecond)
	defer cancel()
	if err := p.Close(shortCtx); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("closing: %v", err)
	}
	if _, err, decided := f.Result(); !decided || !errors.Is(err, ErrClosed) {
		t.Errorf("a message without a response: got error %v, decided %v; want ErrClosed, true", err, decided)
	}
}

func TestMessageExpiresAfterDeliveryTimeout(t *testing.T) {
	node, c, ctx := connectToFakeNode(t, 1)
	node.mu.Lock()
	node.failurePercent = 300
	node.mu.Unlock()
	p := c.Publisher(DeliveryTimeout(100 * time.Millisecond))
	_, err := p.Publish(ctx, Message{Topic: "orders"})
	var e *Error
	for errors.As(err, &e) && errors.Is(err, ErrTimedOut) && !e.Unknown && ctx.Err() == nil { // on a slow machine, it expires unsent
		_, err = p.Publish(ctx, Message{Topic: "orders"})
	}
	if !errors.As(err, &e) || !errors.Is(err, ErrTimedOut) || !e.Unknown {
		t.Errorf("got error %v, want ErrTimedOut with an unknown outcome", err)
	}
	node.mu.Lock()
	node.failurePercent = 0
	node.mu.Unlock()
	for errors.Is(err, ErrTimedOut) && ctx.Err() == nil { // on a slow machine, the next messages expire, too
		_, err = p.Publish(ctx, Message{Topic: "orders"})
	}
	if err != nil {
		t.Errorf("publishing after the failure: got %v, want no error", err)
	}
}

func TestPublishBlocksWhileBufferIsFull(t *testing.T) {
	node, c, ctx := connectToFakeNode(t, 1)
	p := c.Publisher(Buffer(1000))
	if _, err := p.Publish(ctx, Message{Topic: "orders"}); err != nil {
		t.Fatal(err)
	}
	node.mu.Lock() // the node does not respond
	var futures []*Future
	for range 4 {
		futures = append(futures, p.PublishAsync(ctx, Message{Topic: "orders", Value: make([]byte, 200)}))
	}
	shortCtx, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
	defer cancel()
	if _, err := p.PublishAsync(shortCtx, Message{Topic: "orders", Value: make([]byte, 200)}).Wait(ctx); !errors.Is(err,
		context.DeadlineExceeded) {
		t.Errorf("publishing while the buffer is full: got error %v, want DeadlineExceeded", err)
	}
	node.mu.Unlock()
	for _, f := range futures {
		if _, err := f.Wait(ctx); err != nil {
			t.Error(err)
		}
	}
	if _, err := p.Publish(ctx, Message{Topic: "orders", Value: make([]byte, 2000)}); err != nil {
		t.Errorf("publishing a message that is larger than the buffer: %v", err)
	}
}

// Messages without a key go to one partition for a while, and then to the next.
func TestKeylessMessagesSpreadOverPartitions(t *testing.T) {
	_, c, ctx := connectToFakeNode(t, 3)
	p := c.Publisher()
	var futures []*Future
	for range 300 {
		futures = append(futures, p.PublishAsync(ctx, Message{Topic: "orders", Value: make([]byte, 1000)}))
	}
	counts, turns, last := map[int32]int{}, 0, int32(-1)
	for _, f := range futures {
		ack, err := f.Wait(ctx)
		if err != nil {
			t.Fatal(err)
		}
		if counts[ack.Partition]++; ack.Partition != last {
			turns, last = turns+1, ack.Partition
		}
	}
	if len(counts) != 3 || turns > 30 {
		t.Errorf("got messages by partition %v, with %d changes of the partition; want 3 partitions and at most 30 changes", counts, turns)
	}
}

func TestURLNamesProtocolAndHosts(t *testing.T) {
	for _, tt := range []struct {
		url, scheme, hosts string
	}{
		{"nats://a:1", "nats", "a:1"},
		{"kafka://a:1,b:2", "kafka", "a:1 b:2"},
		{"nats://a:1, nats://b:2/", "nats", "a:1 b:2"},
		{"localhost:9092", "", ""},
		{"nats://", "", ""},
		{"nats://a:1,,b:2", "", ""},
		{"nats://a:1/path", "", ""},
	} {
		scheme, hosts, err := splitURL(tt.url)
		if scheme != tt.scheme || strings.Join(hosts, " ") != tt.hosts || (err != nil) != (tt.scheme == "") {
			t.Errorf("%s: %s %v, %v", tt.url, scheme, hosts, err)
		}
	}
	if _, err := Connect(context.Background(), "http://localhost"); !errors.Is(err, ErrOption) {
		t.Errorf("an unsupported protocol: got error %v, want ErrOption", err)
	}
}

func TestClosingIsNotLoggedAsALostConnection(t *testing.T) {
	var log strings.Builder
	_, c, _ := connectToFakeNode(t, 1, WithLogger(slog.New(slog.NewTextHandler(&log, nil))))
	closed := make(chan struct{})
	c.(*client).backend.(*natsBackend).nc.SetClosedHandler(func(*nats.Conn) { close(closed) }) // it runs after the other handlers
	if err := c.Close(); err != nil {
		t.Fatal(err)
	}
	if <-closed; strings.Contains(log.String(), "WARN") {
		t.Errorf("got %q, want no warning", log.String())
	}
}

func TestChangesOverNATSTellTheNodeHowLongTheClientWaits(t *testing.T) {
	node, c, ctx := connectToFakeNode(t, 1, WithTimeout(time.Hour))
	for verb, change := range map[string]func() error{
		protocol.CreateTopics:     func() error { return c.Admin().CreateTopic(ctx, "t", TopicConfig{}) },
		protocol.DeleteTopics:     func() error { return c.Admin().DeleteTopic(ctx, "t") },
		protocol.CreatePartitions: func() error { return c.Admin().AddPartitions(ctx, "t", 2) },
		protocol.AlterConfigs:     func() error { return c.Admin().SetTopicConfigs(ctx, "t", map[string]string{"retention.ms": "1"}) },
	} {
		sent := make(chan []byte, 1)
		node.subscribe(t, protocol.AdminSubject(verb), func(m *nats.Msg) {
			sent <- m.Data
			_ = m.Respond([]byte("{}")) // without it, the change ends with ctx
		})
		if err := node.nc.FlushTimeout(time.Minute); err != nil {
			t.Fatal(err)
		}
		deadline, _ := ctx.Deadline()
		most := time.Until(deadline).Milliseconds() + 1
		_ = change() // only the request matters
		var q model.Names
		if err := json.Unmarshal(<-sent, &q); err != nil || q.TimeoutMillis < 1 || q.TimeoutMillis > most {
			t.Errorf("%s: got timeout_ms %d and %v, want 1 to %d", verb, q.TimeoutMillis, err, most)
		}
	}
}
