package consume

import (
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/gateway/nats/protocol"
)

// A leader of an earlier release ignores the encoding, so it must be asked for batches.
func TestFetchWithASCIIHeadersIsNotPassedOnToTheLeader(t *testing.T) {
	w := newTestNode(t)
	w.partition.moveTo(2)
	request := `{"from":"earliest","header_encoding":"ascii"}`
	if err := w.conn.PublishRequest(protocol.FetchSubject("t", 0), nats.NewInbox(), []byte(request)); err != nil {
		t.Fatal(err)
	}
	select {
	case <-w.elsewhere:
	case <-time.After(patience):
		t.Error("got no read by the broker, want one")
	}
}
