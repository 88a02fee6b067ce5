package client

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/gateway/client/outbox"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/poll"
)

// Flush does not wait for messages that other goroutines publish after it was called.
func TestFlushIgnoresLaterMessages(t *testing.T) {
	node, c, ctx := connectToFakeNode(t, 1)
	node.publishDelay = time.Millisecond
	p := c.Publisher(BatchBytes(2000)) // small, so that there are always batches in flight
	if _, err := p.Publish(ctx, Message{Topic: "orders"}); err != nil {
		t.Fatal(err)
	}
	publishCtx, stop := context.WithCancel(ctx)
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		var unacknowledged []*Future
		for publishCtx.Err() == nil {
			unacknowledged = append(unacknowledged, p.PublishAsync(ctx, Message{Topic: "orders", Value: make([]byte, 100)}))
			if len(unacknowledged) == 200 {
				_, _ = unacknowledged[0].Wait(ctx)
				unacknowledged = unacknowledged[1:]
			}
		}
	}()
	for range 5 {
		f := p.PublishAsync(ctx, Message{Topic: "orders"})
		if err := p.Flush(ctx); err != nil {
			t.Errorf("flushing: %v", err)
			break
		}
		if _, err, decided := f.Result(); !decided || err != nil {
			t.Errorf("a message published before the flush: got decided %v, error %v; want true, nil", decided, err)
		}
	}
	stop()
	<-stopped
}

// The delivery timeout also applies while the publisher waits for a producer id.
func TestMessageExpiresWithoutProducerID(t *testing.T) {
	node, c, ctx := connectToFakeNode(t, 1, WithTimeout(time.Hour))
	node.mu.Lock()
	node.unansweredVerb = protocol.InitProducerID
	node.mu.Unlock()
	_, err := c.Publisher(DeliveryTimeout(100*time.Millisecond)).Publish(ctx, Message{Topic: "orders"})
	var e *Error
	if !errors.Is(err, ErrTimedOut) || !errors.As(err, &e) || e.Unknown || ctx.Err() != nil {
		t.Errorf("got error %v, want ErrTimedOut with a known outcome, before the context ends", err)
	}
}

// The goroutines of a topic's partitions end when the topic is deleted, not only when the publisher is closed.
func TestDeletedTopicStopsItsGoroutines(t *testing.T) {
	_, c, ctx := connectToFakeNode(t, 3)
	p := c.Publisher()
	if _, err := p.Publish(ctx, Message{Topic: "orders"}); err != nil {
		t.Fatal(err)
	}
	s := p.(*publisher).sender.(*natsSender)
	topic, err := s.findTopic(ctx, "orders")
	if err != nil {
		t.Fatal(err)
	}
	s.dropTopic(topic, ErrUnknownTopic)
	poll.NoError(t, func() error {
		stacks := make([]byte, 1<<20)
		running := strings.Count(string(stacks[:runtime.Stack(stacks, true)]), "(*natsPartition).run(")
		return poll.Want(running == 0, "goroutines of the deleted topic's partitions: got %d, want 0", running)
	})
}

// A response may decide a batch that is just about to be sent again. Then the batch is not sent, and no response is
// expected.
func TestDecidedBatchIsNotSentAgain(t *testing.T) {
	_, c, ctx := connectToFakeNode(t, 1)
	p := c.Publisher()
	if _, err := p.Publish(ctx, Message{Topic: "orders"}); err != nil {
		t.Fatal(err)
	}
	s := p.(*publisher).sender.(*natsSender)
	partition := s.allPartitions()[0]
	now := s.backend.cfg.clock.Now()
	partition.mu.Lock()
	partition.added, partition.incomplete = partition.added+1, partition.incomplete+1
	m := &pendingMessage{Message: Message{Topic: "orders", Time: now}, number: partition.added, size: 100, future: &Future{}}
	partition.outbox.Add(m, m.size, now)
	b := partition.outbox.Step(now).Send[0]
	partition.mu.Unlock()
	partition.handleResponse(sentBatch{partition, b, b.Token}, outbox.Response{Kind: outbox.Appended, Offset: 1})
	partition.publish(b, b.Token)
	if err := s.backend.nc.FlushWithContext(ctx); err != nil {
		t.Fatal(err)
	}
	partition.mu.Lock()
	defer partition.mu.Unlock()
	if n := len(partition.replyKeys); n != 0 {
		t.Errorf("batches that wait for a response: got %d, want 0", n)
	}
}

func TestLargeMessagesWithoutKeysReachAllPartitions(t *testing.T) {
	topic, m := &natsTopic{}, &Message{Value: make([]byte, 2*stickyBytes-recordOverhead)}
	var got [4]int
	for range 8 {
		got[topic.keylessPartition(m, len(got))]++
	}
	if want := [4]int{2, 2, 2, 2}; got != want {
		t.Errorf("messages in each partition: got %v, want %v", got, want)
	}
}
