package wire

import (
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/network/bus"
)

func TestMessageThatDoesNotFitCostsNoConnection(t *testing.T) {
	h := newTestServer(t)
	c := h.open(t, nil)
	sub, err := h.client.SubscribeSync("deliver.>")
	if err != nil || h.client.FlushTimeout(patience) != nil {
		t.Fatalf("subscribing: %v, %v", err, h.client.LastError())
	}
	subject, header := []byte("deliver.x"), EndHeader(AppendHeader(nil))
	c.Publish(subject, header, make([]byte, bus.MaxPayload))
	c.PublishReply(subject, []byte(strings.Repeat("r", lineBytes)), nil, nil)
	c.Publish(subject, nil, make([]byte, bus.MaxPayload))
	if m, err := sub.NextMsg(patience); err != nil || len(m.Data) != bus.MaxPayload {
		t.Errorf("got error %v, want the message of the maximum size", err)
	}
}
