package server

import (
	"errors"
	"fmt"
	"io"
	"net"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/test/poll"
)

func TestClosingServerCutsOffASlowReader(t *testing.T) {
	t.Run("without authentication", func(t *testing.T) {
		t.Parallel()
		o, virtual := node(1), clock.NewVirtual(time.Now())
		o.Clients, o.Bus.Clock = "127.0.0.1:0", virtual
		s := start(t, o)
		checkSlowReaderIsCutOff(t, s, s.ClientsAddress(), bus.GatewayToken, virtual)
	})
	t.Run("with authentication", func(t *testing.T) {
		t.Parallel()
		virtual := clock.NewVirtual(time.Now())
		s := loginServer(t, func(o *LoginOptions) { o.Clock = virtual })
		address, _ := s.Addresses()
		checkSlowReaderIsCutOff(t, s, address, "ann", virtual)
	})
}

type closingServer interface {
	nats.InProcessConnProvider
	Close()
}

// checkSlowReaderIsCutOff queues more for a client than its socket holds, and lets it read only after closeGrace.
func checkSlowReaderIsCutOff(t *testing.T, s closingServer, address, token string, virtual *clock.Virtual) {
	const messages, size = 180, 64 << 10 // below bus.MaxPending
	slow, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer slow.Close()
	if _, err := fmt.Fprint(slow, `CONNECT {"verbose":false,"user":"ann","pass":"ann"}`+"\r\nSUB _INBOX.slow 1\r\n"); err != nil {
		t.Fatal(err)
	}
	gateway, err := nats.Connect("", nats.Timeout(patience), nats.InProcessServer(s), nats.Token(token), nats.NoReconnect())
	if err != nil {
		t.Fatal(err)
	}
	defer gateway.Close()
	poll.Until(t, "the subscription", func() bool {
		_, err := gateway.Request("_INBOX.slow", nil, 100*time.Millisecond)
		return !errors.Is(err, nats.ErrNoResponders)
	})
	payload := make([]byte, size)
	for range messages {
		if err := errors.Join(gateway.Publish("_INBOX.slow", payload), gateway.FlushTimeout(patience)); err != nil {
			t.Fatal(err)
		}
	}
	closed := make(chan struct{})
	go func() {
		defer close(closed)
		s.Close()
	}()
	poll.Until(t, "the server to begin closing", gateway.IsClosed)
	virtual.Advance(closeGrace)
	got, _ := io.Copy(io.Discard, slow) // a reset ends it as well
	<-closed
	if got >= messages*size {
		t.Errorf("the client got %d bytes, want less than the %d that were queued", got, messages*size)
	}
}
