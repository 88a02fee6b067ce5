package bus

import (
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// stalledServer tells its ports only the second time that it is asked, as a server on a busy machine may.
type stalledServer struct {
	listeners
	asked int
}

func (s *stalledServer) PortsInfo(time.Duration) *server.Ports {
	if s.asked++; s.asked != 2 {
		return nil
	}
	return &server.Ports{WebSocket: []string{"ws://127.0.0.1:4711"}}
}

func TestWebSocketAddressIsFoundOnABusyMachine(t *testing.T) {
	got, err := awaitListeners(&stalledServer{}, Options{WebSocket: "localhost:0"}, &serverLog{})
	if want := "localhost:4711"; got != want || err != nil {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
