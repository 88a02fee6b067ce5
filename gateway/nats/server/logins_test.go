package server

import (
	"bytes"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/troupe/troupe/test/poll"
)

// logins are the ways in which a client may say who it is.
func logins(t *testing.T) map[string]nats.Option {
	t.Helper()
	user, err := nkeys.CreateUser()
	if err != nil {
		t.Fatal(err)
	}
	key, err := user.PublicKey()
	if err != nil {
		t.Fatal(err)
	}
	return map[string]nats.Option{
		"none":     nats.Name("anybody"),
		"user":     nats.UserInfo("ann", ""),
		"password": nats.UserInfo("ann", "secret"),
		"token":    nats.Token("secret"),
		"nkey":     nats.Nkey(key, user.Sign),
	}
}

// testClient is a client that counts the messages that it receives, and records whether it was closed.
type testClient struct {
	name   string
	conn   *nats.Conn
	heard  atomic.Int64
	closed atomic.Bool
}

func connectClient(t *testing.T, name, address string, login nats.Option) *testClient {
	t.Helper()
	c := &testClient{name: name}
	var err error
	c.conn, err = nats.Connect(address, nats.Timeout(patience), login, nats.NoReconnect(),
		nats.ClosedHandler(func(*nats.Conn) { c.closed.Store(true) }))
	if err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	t.Cleanup(c.conn.Close)
	if _, err := c.conn.Subscribe("troupe.tail.x", func(*nats.Msg) { c.heard.Add(1) }); err != nil {
		t.Fatal(err)
	}
	if err := c.conn.FlushTimeout(patience); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return c
}

// The server reloads its options whenever routes change. Its clients and their subscriptions stay, whatever they have
// logged in with.
func TestClientsStayConnectedWhileNodesJoinAndLeave(t *testing.T) {
	t.Parallel()
	const each = 40
	o := node(1)
	o.Clients, o.WebSocket = "127.0.0.1:0", "127.0.0.1:0"
	b := start(t, o)
	endpoint := respondOn(t, b, "troupe.x")
	var clients []*testClient
	for name, login := range logins(t) {
		for i := range each {
			clients = append(clients, connectClient(t, fmt.Sprint(name, " by TCP ", i), b.ClientsAddress(), login))
		}
		clients = append(clients, connectClient(t, name+" by WebSocket", "ws://"+b.WebSocketAddress(), login))
	}

	const rounds = 3
	for round := range rounds {
		second, third := start(t, node(2)), start(t, node(3))
		peer(t, b, second.RoutesAddress())
		peer(t, b, second.RoutesAddress(), third.RoutesAddress())
		awaitHeard(t, b, second)
		awaitHeard(t, b, third)
		if err := endpoint.Publish("troupe.tail.x", nil); err != nil {
			t.Fatal(err)
		}
		second.Close()
		third.Close()
		peer(t, b)
		poll.Until(t, "the routes are closed", func() bool { return b.Stats().Routes == 0 })
		for _, c := range clients {
			if answer, err := c.conn.Request("troupe.x", nil, patience); err != nil || string(answer.Data) != "heard troupe.x" {
				t.Fatalf("round %d, %s: a request is answered with %v, %v; closed: %v", round, c.name, answer, err, c.closed.Load())
			}
		}
	}
	for _, c := range clients {
		poll.Until(t, "the tail arrives", func() bool { return c.heard.Load() >= rounds || c.closed.Load() })
		if got := c.heard.Load(); got != rounds || c.closed.Load() {
			t.Errorf("%s: heard %d messages, want %d; closed: %v", c.name, got, rounds, c.closed.Load())
		}
	}
}

// The server disconnects a client that has not sent CONNECT within loginTimeout, so a slow machine may need several tries.
func TestClientMaySendConnectAfterRoutesHaveChanged(t *testing.T) {
	o := node(1)
	o.Clients = "127.0.0.1:0"
	b, other := start(t, o), start(t, node(2))
	poll.Until(t, "a late CONNECT is accepted", func() bool {
		late, err := net.Dial("tcp", b.ClientsAddress())
		if err != nil {
			t.Fatal(err)
		}
		defer late.Close()
		peer(t, b, other.RoutesAddress())
		peer(t, b)
		if _, err := late.Write([]byte("CONNECT {\"user\":\"ann\",\"pass\":\"secret\",\"verbose\":false}\r\nPING\r\n")); err != nil {
			return false
		}
		return readUntil(t, late, "PONG\r\n") != ""
	})
}

// A change of routes makes the server authenticate all clients again, including those that are just disconnecting.
func TestClientsMayDisconnectWhileRoutesChange(t *testing.T) {
	t.Parallel()
	const rounds, clients = 20, 200
	o := node(1)
	o.Clients, o.Bus.RoutesAdvertise = "127.0.0.1:0", "127.0.0.1:1" // a node dials at once those whose addresses sort behind its own
	b, other := start(t, o), start(t, node(2))
	for range rounds {
		var leaving []net.Conn
		for range clients {
			conn, err := net.Dial("tcp", b.ClientsAddress())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			if _, err := conn.Write([]byte("CONNECT {\"verbose\":false}\r\nPING\r\n")); err != nil {
				t.Fatal(err)
			}
			leaving = append(leaving, conn)
		}
		for _, conn := range leaving {
			readUntil(t, conn, "PONG\r\n")
		}
		gone := make(chan struct{})
		go func() {
			defer close(gone)
			for _, conn := range leaving {
				conn.Close()
			}
		}()
		peer(t, b, other.RoutesAddress())
		peer(t, b)
		<-gone
	}
	respondOn(t, b, "troupe.x")
	conn, _ := client(t, b.ClientsAddress())
	if _, err := conn.Request("troupe.x", nil, patience); err != nil {
		t.Errorf("the server no longer answers: %v", err)
	}
}

// readUntil reads from a connection until want arrives, and returns everything read, or "" if the connection ended
// first.
func readUntil(t *testing.T, conn net.Conn, want string) string {
	t.Helper()
	if err := conn.SetReadDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	var said []byte
	for buffer := make([]byte, 4096); ; {
		n, err := conn.Read(buffer)
		if said = append(said, buffer[:n]...); bytes.Contains(said, []byte(want)) {
			return string(said)
		}
		if err != nil {
			return ""
		}
	}
}

// A change of routes authenticates every connection again, also one in the middle of its CONNECT. The race detector checks that.
func TestConnectionsMayAuthenticateWhileRoutesChange(t *testing.T) {
	t.Parallel()
	o := node(1)
	o.Clients = "127.0.0.1:0"
	b := start(t, o)
	external := func() (net.Conn, error) { return net.Dial("tcp", b.ClientsAddress()) }
	for round := range 20 {
		var waiting []net.Conn
		for _, dial := range slices.Repeat([]func() (net.Conn, error){b.InProcessConn, external}, 20) {
			conn, err := dial()
			if err != nil {
				t.Fatal(err)
			}
			readUntil(t, conn, "\r\n")
			waiting = append(waiting, conn)
		}
		reloaded := make(chan error, 1)
		go func() { reloaded <- b.SetPatience(time.Duration(1+round%2) * time.Minute) }()
		for _, conn := range waiting {
			if _, err := conn.Write([]byte(`CONNECT {"verbose":false,"auth_token":"relay"}` + "\r\nPING\r\n")); err != nil {
				t.Fatal(err)
			}
		}
		if err := <-reloaded; err != nil {
			t.Fatal(err)
		}
		for _, conn := range waiting {
			readUntil(t, conn, "PONG\r\n")
			conn.Close()
		}
	}
}
