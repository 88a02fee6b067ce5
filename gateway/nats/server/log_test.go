package server

import (
	"errors"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/loglimit/logtest"
	"github.com/troupe/troupe/actors/network/bus"
)

func TestClientErrorsAreRateLimitedInLog(t *testing.T) {
	const refusals = 10_000
	var log logtest.Buffer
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
	if log.Count("Publish Violation") == 0 {
		t.Error("the log does not say what was refused")
	}
	if n := log.Count("\n"); n > refusals {
		t.Errorf("%d refusals left %d lines", 2*refusals, n)
	}
}

// A node says in its own words which listeners are open.
func TestLogHasNoWarningOfServerAboutWebSocketWithoutTLS(t *testing.T) {
	var log logtest.Buffer
	o := node(1)
	o.Clients, o.WebSocket, o.Bus.Log = "127.0.0.1:0", "127.0.0.1:0", zerolog.New(&log)
	start(t, o)
	loginServer(t, func(o *LoginOptions) { o.Log = zerolog.New(&log) })
	if log.Count("DO NOT USE IN PRODUCTION") > 0 {
		t.Errorf("the log has the server's warning: %s", &log)
	}
}

func TestSubjectThatNoNodeServesIsLogged(t *testing.T) {
	var log logtest.Buffer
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
			if got, want := log.Count(subject) > 0, subject == dotted; got != want {
				t.Errorf("%s is logged: got %v, want %v", subject, got, want)
			}
		}
	}
}
