package server

import (
	"errors"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/network/bus"
)

func TestClientErrorsAreRateLimitedInLog(t *testing.T) {
	const refusals = 10_000
	var log logBuffer
	o := node(1)
	o.Clients, o.WebSocket, o.Bus.Log = "127.0.0.1:0", "127.0.0.1:0", zerolog.New(&log)
	b := start(t, o)
	for _, url := range []string{b.ClientsAddress(), "ws://" + b.WebSocketAddress()} {
		conn, _ := client(t, url)
		for range refusals {
			if err := conn.Publish("other", nil); err != nil {
				t.Fatal(err)
			}
		}
		if err := conn.FlushTimeout(patience); err != nil {
			t.Fatal(err)
		}
	}
	if !log.has("Publish Violation")() {
		t.Error("the log does not say what was refused")
	}
	log.mu.Lock()
	defer log.mu.Unlock()
	if n := strings.Count(log.text.String(), "\n"); n > refusals {
		t.Errorf("%d refusals left %d lines", 2*refusals, n)
	}
}

// A node says in its own words which listeners are open.
func TestLogHasNoWarningOfServerAboutWebSocketWithoutTLS(t *testing.T) {
	var log logBuffer
	o := node(1)
	o.Clients, o.WebSocket, o.Bus.Log = "127.0.0.1:0", "127.0.0.1:0", zerolog.New(&log)
	start(t, o)
	loginServer(t, func(o *LoginOptions) { o.Log = zerolog.New(&log) })
	if log.has("DO NOT USE IN PRODUCTION")() {
		t.Errorf("the log has the server's warning: %s", log.text.String())
	}
}

func TestSubjectThatNoNodeServesIsLogged(t *testing.T) {
	var log logBuffer
	o := node(1)
	o.Clients, o.WebSocket, o.Bus.Log = "127.0.0.1:0", "127.0.0.1:0", zerolog.New(&log)
	b := start(t, o)
	gateway, err := nats.Connect("", nats.InProcessServer(b), nats.Token(bus.GatewayToken), nats.Timeout(patience))
	if err != nil {
		t.Fatal(err)
	}
	defer gateway.Close()
	_, err = gateway.SubscribeSync("troupe.*")
	if err := errors.Join(err, gateway.FlushTimeout(patience)); err != nil {
		t.Fatal(err)
	}
	for dotted, url := range map[string]string{"troupe.by.tcp": b.ClientsAddress(), "troupe.by.web": "ws://" + b.WebSocketAddress()} {
		conn, _ := client(t, url)
		for _, subject := range []string{"troupe.orders", "troupe.topic.orders.p0", dotted} {
			// The second ping is read after the check.
			if err := errors.Join(conn.Publish(subject, nil), conn.FlushTimeout(patience), conn.FlushTimeout(patience)); err != nil {
				t.Fatal(err)
			}
			if got, want := log.has(subject)(), subject == dotted; got != want {
				t.Errorf("%s is logged: got %v, want %v", subject, got, want)
			}
		}
	}
}
