package server

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
)

// While the gateway processes nothing, clients that send much are stopped, and others are not. The test also shows that
// this version of the server accepts from the listener that it is given.
func TestClientsArePacedWhileGatewayStalls(t *testing.T) {
	o := node(1)
	o.Clients = "127.0.0.1:0"
	b := start(t, o)
	respondOn(t, b, "troupe.x")
	asked := make(chan func(), 1)
	b.Pace(func(took func()) { asked <- took })

	flood, err := net.Dial("tcp", b.ClientsAddress())
	if err != nil {
		t.Fatal(err)
	}
	defer flood.Close()
	message := append([]byte("PUB other 65536\r\n"), append(make([]byte, 64<<10), "\r\n"...)...)
	n := 0
	sendUpTo := func(most int) error { return flooder{flood, message}.sendUpTo(t, &n, most) }
	if _, err := flood.Write([]byte("CONNECT {\"verbose\":false}\r\n")); err != nil {
		t.Fatal(err)
	}
	for deadline := time.Now().Add(patience); sendUpTo(maxAhead) != nil && time.Now().Before(deadline); {
		// A slow server is not yet one that has stopped the client.
	}
	if err := sendUpTo(10 * maxAhead); !errors.Is(err, os.ErrDeadlineExceeded) || n < maxAhead {
		t.Fatalf("%d bytes were taken: %v", n, err)
	}
	if ahead := b.pace.ahead(); ahead > maxAhead+1<<20 {
		t.Errorf("the server has read %d bytes that the gateway has not processed", ahead)
	}

	conn, _ := client(t, b.ClientsAddress())
	if _, err := conn.Request("troupe.x", nil, patience); err != nil {
		t.Errorf("another client, while the first one is held back: %v", err)
	}

	b.Pace(func(took func()) { took() })
	(<-asked)()
	for deadline := time.Now().Add(patience); sendUpTo(10*maxAhead) != nil; {
		if time.Now().After(deadline) {
			t.Fatalf("it is still held back, after %d bytes", n)
		}
	}
}

// flooder sends a message again and again.
type flooder struct {
	net.Conn
	message []byte
}

// sendUpTo sends until most bytes are sent, counting the n before, or until the server takes no more.
func (f flooder) sendUpTo(t *testing.T, n *int, most int) (err error) {
	if err := f.SetWriteDeadline(time.Now().Add(300 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	for sent := 0; err == nil && *n < most; *n += sent {
		sent, err = f.Write(f.message[*n%len(f.message):])
	}
	return err
}

// A client that has used up its quota is stopped. Others with the same quota can still send small messages, and answer pings.
func TestClientPausesWhenQuotaIsUsedUp(t *testing.T) {
	t.Parallel()
	o := node(1)
	o.Clients = "127.0.0.1:0"
	b := start(t, o)
	respondOn(t, b, "troupe.x")
	var taken atomic.Int64
	b.Limit(func(sent int) time.Duration {
		if taken.Add(int64(sent)) < 64<<10 {
			return 0
		}
		return time.Hour
	})
	greedy, err := net.Dial("tcp", b.ClientsAddress())
	if err != nil {
		t.Fatal(err)
	}
	defer greedy.Close()
	if _, err := greedy.Write([]byte("CONNECT {\"verbose\":false}\r\n")); err != nil {
		t.Fatal(err)
	}
	n := 0
	message := append([]byte("PUB other 65536\r\n"), append(make([]byte, 64<<10), "\r\n"...)...)
	if err := (flooder{greedy, message}).sendUpTo(t, &n, 100<<20); !errors.Is(err, os.ErrDeadlineExceeded) || taken.Load() > 1<<20 {
		t.Errorf("%d bytes were taken of %d: %v, want a small part", taken.Load(), n, err)
	}
	conn, _ := client(t, b.ClientsAddress())
	if _, err := conn.Request("troupe.x", nil, patience); err != nil {
		t.Errorf("another client, during the pause: %v", err)
	}
}

func TestWebSocketClientsArePacedAndLimited(t *testing.T) {
	o := node(1)
	var connections atomic.Int32
	o.Clients, o.WebSocket = "127.0.0.1:0", "127.0.0.1:0"
	o.Accepts = func(netip.Addr) bool { return connections.Add(1) == 1 }
	b := start(t, o)
	respondOn(t, b, "troupe.x")
	conn, _ := client(t, "ws://"+b.WebSocketAddress())
	const size = 64 << 10
	if _, err := conn.Request("troupe.x", make([]byte, size), patience); err != nil {
		t.Fatal(err)
	}
	if got := b.pace.sent.Load(); got < size {
		t.Errorf("got %d paced bytes, want at least %d", got, size)
	}
	if got := conn.DiscoveredServers(); len(got) > 0 {
		t.Errorf("got the advertised servers %q, want none: the server's own listener is closed", got)
	}
	if second, err := nats.Connect("ws://"+b.WebSocketAddress(), nats.Timeout(patience)); err == nil {
		second.Close()
		t.Error("got a connection beyond the quota of its address, want an error")
	}
}
