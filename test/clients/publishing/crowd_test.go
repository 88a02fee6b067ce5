//go:build e2e

package publishing

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/long"
)

// raw is a connection without a client library. It reads only when a test calls for it.
func raw(t *testing.T, h *testNode) net.Conn {
	t.Helper()
	c, err := net.Dial("tcp", h.node.NATSAddr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	if _, err := c.Write([]byte("CONNECT {\"verbose\":false}\r\n")); err != nil {
		t.Fatal(err)
	}
	return c
}

// A publisher that never reads its answers is disconnected. Others are delayed until then, which takes some tenths of a
// second, and by the messages that were accepted from it. TestClientThatDoesNotReadIsDisconnected in gateway/nats/server bounds
// the former on the virtual clock.
func TestPublisherThatReadsNoAnswersIsDisconnected(t *testing.T) {
	long.Test(t)
	h := newTestNode(t)
	h.topic("t", 1, nil)
	c := raw(t, h)
	if _, err := c.Write([]byte("SUB _INBOX.me 1\r\n")); err != nil {
		t.Fatal(err)
	}
	// It sends until it is cut off. How much that takes depends on the machine: the kernel alone may buffer tens of MiB.
	gone := make(chan error)
	go func() {
		chunk := []byte(strings.Repeat("PUB troupe.t.p0 _INBOX.me 1\r\nx\r\n", 2000))
		err := c.SetWriteDeadline(time.Now().Add(3 * patience))
		for err == nil {
			_, err = c.Write(chunk)
		}
		gone <- err
	}()
	longest, asked := time.Duration(0), 0
	for over := false; !over; asked++ {
		began := time.Now()
		h.publish(message("troupe.t.p0", "other"))
		longest = max(longest, time.Since(began))
		select {
		case err := <-gone:
			if over = true; errors.Is(err, os.ErrDeadlineExceeded) {
				t.Error("it was never cut off")
			}
		default:
		}
	}
	t.Logf("another client was answered %d times meanwhile, the slowest within %v", asked, longest)
}

// publishBehind publishes a message behind those without a reply subject, and repeats it after retriable errors.
func (h *testNode) publishBehind(topic string) {
	h.t.Helper()
	behind := message(protocol.PublishSubject(topic), "behind them")
	_, err := publish(h.nats, behind)
	for said := (*model.Error)(nil); errors.As(err, &said) && said.Retriable; _, err = publish(h.nats, behind) {
		time.Sleep(10 * time.Millisecond)
	}
	if err != nil {
		h.t.Fatal(err)
	}
}

// arrives floods new topics until one has received everything. Messages without a reply subject may be lost if the disk
// or the processors stall for a second. They are counted.
func (h *testNode) arrives(flood func(topic string) (sent int64)) {
	h.t.Helper()
	for try := range 5 {
		topic := fmt.Sprint("t", try)
		lost := h.figure("troupe_native_lost_total")
		sent, there := flood(topic)+1, int64(0)
		h.publishBehind(topic)
		lost = h.figure("troupe_native_lost_total") - lost
		for deadline := time.Now().Add(patience); time.Now().Before(deadline) && there+lost < sent; time.Sleep(10 * time.Millisecond) {
			there = h.records(topic)
		}
		if broken := h.figure("troupe_native_connections_broken_total"); broken > 0 {
			h.t.Fatalf("the gateway lost its connection %d times, with the pending messages; %d of %d messages are there", broken, there,
				sent)
		}
		if there == sent {
			return
		}
		h.t.Logf("%d of %d messages are there, %d are counted as lost", there, sent, lost)
		if there+lost != sent {
			h.t.Fatal("some went without a trace")
		}
	}
	h.t.Error("no topic got all of its messages")
}

// Messages without a reply subject are slowed down and not dropped, however many clients publish.
func TestFloodWithoutRepliesIsNotDropped(t *testing.T) {
	for _, clients := range long.Size([]int64{64}, []int64{1, 4, 64, 500}) {
		t.Run(fmt.Sprint(clients, " clients"), func(t *testing.T) { floodOfPlainMessages(t, clients) })
	}
}

func floodOfPlainMessages(t *testing.T, clients int64) {
	h := newTestNode(t)
	each := long.Size[int64](16_000, 64_000) / clients
	payload := make([]byte, 1000)
	h.arrives(func(topic string) int64 {
		h.topic(topic, 4, nil)
		done := make(chan error, clients)
		for range clients {
			c := h.client()
			go func() {
				for range each {
					if err := c.Publish(protocol.PublishSubject(topic), payload); err != nil {
						done <- err
						return
					}
				}
				done <- c.FlushTimeout(patience)
			}()
		}
		for range clients {
			if err := <-done; err != nil {
				t.Fatal(err)
			}
		}
		return clients * each
	})
}

// Thousands of clients come, publish and go.
func TestThousandsOfClientsPublish(t *testing.T) {
	long.Test(t)
	h := newTestNode(t)
	h.topic("t", 1, nil)
	const crowd = 2000
	var all []*nats.Conn
	for range crowd {
		all = append(all, h.client())
	}
	for i, c := range all {
		if ack, err := publish(c, message("troupe.t", "x")); err != nil || ack.Offset != int64(i) {
			t.Fatalf("client %d: %+v, %v", i, ack, err)
		}
	}
	for range crowd {
		raw(t, h).Close()
	}
	h.publish(message("troupe.t", "still here"))
}

// Messages that wait for the creation of their topic are not dropped either.
func TestFloodWaitsForItsNewTopic(t *testing.T) {
	h := newTestNode(t)
	messages := long.Size[int64](20_000, 100_000)
	payload := make([]byte, 100)
	h.arrives(func(topic string) int64 {
		for range messages {
			if err := h.nats.Publish(protocol.PublishSubject(topic), payload); err != nil {
				t.Fatal(err)
			}
		}
		return messages
	})
}

// Many topics may be created at the same time, each by its first message.
func TestManyTopicsAreCreatedAtOnce(t *testing.T) {
	h := newTestNode(t)
	topics := long.Size[int64](50, 200)
	for i := range topics {
		if err := h.nats.Publish(fmt.Sprint("troupe.new", i), nil); err != nil {
			t.Fatal(err)
		}
	}
	missing := int64(0)
	for i := range topics {
		topic := fmt.Sprint("new", i)
		h.publishBehind(topic)
		missing += 2 - h.end(topic, 0)
	}
	// On a busy machine a creation can time out. Its message is lost then, and counted.
	if lost := h.figure("troupe_native_lost_total"); missing != lost || missing == topics {
		t.Errorf("got %d of %d first messages missing, want some there, and the missing ones counted as lost (%d)", missing, topics, lost)
	}
}
