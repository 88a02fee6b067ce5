package server

import (
	"errors"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/test/poll"
)

// It happens within half a second, earlier than the server itself would do it, as the client delays others.
func TestClientThatDoesNotReadIsDisconnected(t *testing.T) {
	t.Parallel()
	o, virtual := node(1), clock.NewVirtual(time.Now())
	o.Clients, o.Bus.Clock = "127.0.0.1:0", virtual
	b := start(t, o)
	silent, err := net.Dial("tcp", b.ClientsAddress())
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	if _, err := silent.Write([]byte("CONNECT {\"verbose\":false}\r\nSUB _INBOX.silent 1\r\n")); err != nil {
		t.Fatal(err)
	}
	conn, err := nats.Connect("", nats.Timeout(patience), nats.InProcessServer(b), nats.Token(bus.GatewayToken))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	poll.Until(t, "the subscription", func() bool { return b.HasClientSubscribers("_INBOX.silent") })
	// The publisher stops before the client's queue is full, for which the server would cut it off.
	payload := make([]byte, 64<<10)
	for deadline := time.Now().Add(patience); b.server.NumStalledClients() == 0; {
		if err := errors.Join(conn.Publish("_INBOX.silent", payload), conn.FlushTimeout(patience)); err != nil {
			t.Fatal(err)
		}
		if time.Now().After(deadline) {
			t.Fatal("the publisher was never stalled")
		}
	}
	virtual.Advance(500 * time.Millisecond)
	poll.NoError(t, func() error {
		closed, err := b.server.Connz(&server.ConnzOptions{State: server.ConnClosed})
		if err != nil {
			t.Fatal(err)
		}
		if len(closed.Conns) > 0 {
			if got := closed.Conns[0].Reason; got != server.Kicked.String() {
				t.Errorf("it was closed for %q", got)
			}
			return nil
		}
		return errors.New("it was never cut off")
	})
}

// A busy gateway reads slowly, which slows publishers down. It must keep its connection as long as it reads at all:
// otherwise everything queued would be lost.
func TestSlowInternalConnectionIsKept(t *testing.T) {
	t.Parallel()
	o := node(1)
	o.Clients = "127.0.0.1:0"
	b := start(t, o)
	conn, err := b.InProcessConn()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	buf := make([]byte, 64<<10)
	if _, err := conn.Read(buf); err != nil { // INFO
		t.Fatal(err)
	}
	if _, err := fmt.Fprintf(conn, "CONNECT {\"verbose\":false,\"auth_token\":%q}\r\nSUB troupe.x 1\r\n", bus.GatewayToken); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the subscription", func() bool { return b.HasClientSubscribers("troupe.x") })
	publisher, _ := client(t, b.ClientsAddress())
	const messages = 100
	for range messages {
		if err := publisher.Publish("troupe.x", make([]byte, len(buf))); err != nil {
			t.Fatal(err)
		}
	}
	pause := bus.BaseOptions(1).WriteDeadline * 3 / 2 / messages
	for heard := 0; heard < messages*len(buf); time.Sleep(pause) {
		n, err := conn.Read(buf)
		if heard += n; err != nil {
			t.Fatalf("after %d of %d bytes: %v", heard, messages*len(buf), err)
		}
	}
}
