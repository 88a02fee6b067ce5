//go:build e2e

package publishing

import (
	"strconv"
	"testing"

	"github.com/troupe/troupe/gateway/nats/protocol"
)

// keepsOrder publishes messages without a reply subject, and checks that all are stored in order.
func (h *testNode) keepsOrder(topic string, n int, header func(i int) []string) {
	h.t.Helper()
	for i := range n {
		if err := h.nats.PublishMsg(message(protocol.PublishSubject(topic), strconv.Itoa(i), header(i)...)); err != nil {
			h.t.Fatal(err)
		}
		if err := h.nats.FlushTimeout(patience); err != nil {
			h.t.Fatal(err)
		}
	}
	for i, r := range h.read(topic, n) {
		if string(r.Value) != strconv.Itoa(i) {
			h.t.Fatalf("record %d of %s is %s", i, topic, r.Value)
		}
	}
}

// Messages that arrive while their topic is created wait behind the one that caused it, until the topic accepts
// records.
func TestOrderIsKeptWhileTopicIsCreated(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	for i := range 5 {
		h.keepsOrder("fresh"+strconv.Itoa(i), 300, func(int) []string { return nil })
	}
}

// A message with an id waits until the ids of the partition's last messages are loaded, and later messages wait behind
// it.
func TestOrderIsKeptBetweenMessagesWithAndWithoutID(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	for i := range 5 {
		topic := "t" + strconv.Itoa(i)
		h.topic(topic, 1, nil)
		h.keepsOrder(topic, 20, func(i int) []string {
			if i%2 == 1 {
				return nil
			}
			return []string{protocol.MessageID, strconv.Itoa(i)}
		})
	}
}
