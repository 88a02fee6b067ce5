package server

import (
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// A server on a busy machine may tell its ports only the second time that it is asked.
func TestWebSocketAddressIsFoundOnABusyMachine(t *testing.T) {
	if got, open := webSocketAddress(func(time.Duration) *server.Ports { return nil }, "localhost:0"); open {
		t.Errorf("got the address %q before the server has reported its ports, want none", got)
	}
	ports := func(time.Duration) *server.Ports { return &server.Ports{WebSocket: []string{"ws://127.0.0.1:4711"}} }
	if got, open := webSocketAddress(ports, "localhost:0"); got != "localhost:4711" || !open {
		t.Errorf("got %q, open: %v; want localhost:4711", got, open)
	}
}

func TestInvalidListenersAreRefused(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	before := serverGoroutines()
	for _, c := range []struct{ clients, webSocket, want string }{
		{"127.0.0.1:65536", "", "65535"},
		{"", "127.0.0.1:0", "can't be open alone"},
		{"127.0.0.1:0", taken.Addr().String(), "address already in use"},
		{taken.Addr().String(), "", "address already in use"},
	} {
		o := node(7)
		o.Clients, o.WebSocket = c.clients, c.webSocket
		s, err := Start(o)
		if err == nil {
			s.Close()
		}
		if err == nil || !strings.Contains(err.Error(), c.want) || !strings.Contains(err.Error(), "node 7") {
			t.Errorf("listeners %q and %q: got %v, want an error of node 7 with %q", c.clients, c.webSocket, err, c.want)
		}
	}
	await(t, "the servers' goroutines end", func() bool { return serverGoroutines() <= before })
}

// serverGoroutines counts the goroutines of NATS servers and their connections.
func serverGoroutines() (n int) {
	stacks := make([]byte, 1<<20)
	for stack := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
		if strings.Contains(stack, "nats-io/") {
			n++
		}
	}
	return n
}
