package access

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/nats/wire"
)

// When a user comes back, its members of groups may send records before its account is open again.
func TestAnswersAreDroppedWhileAccountIsNotOpen(t *testing.T) {
	a := &API{inbox: "_INBOX.login-1-x."}
	acc := &account{api: a, client: &auth.Client{Principal: auth.User("ann")}, opened: make(chan struct{})}
	a.byInbox.Store("ann", acc)
	record := &wire.Message{Subject: []byte(a.inbox + "ann.deliver.x"),
		Header: wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), protocol.TopicHeader, "orders"))}
	for _, state := range []string{"being opened", "failed"} {
		if state == "failed" {
			close(acc.opened)
		}
		a.receiveAnswer(record)
		acc.sendError([]byte("deliver.x"), protocol.StatusIdle, msg.ErrStopped)
	}
	if dropped := a.Stats().Dropped; dropped != 0 {
		t.Errorf("%d messages are reported as dropped, although there was no client", dropped)
	}
}

// The right can end when the leader has already sent the record.
func TestRecordOnItsWayIsNotDeliveredWithoutTheRightToReadIt(t *testing.T) {
	for user, want := range map[string]string{"reader": "treasure", "ann": "TOPIC_AUTHORIZATION_FAILED"} {
		authority, err := auth.New(auth.Options{Image: metadatatest.New(t).Image, Clock: clock.System(), Log: zerolog.Nop(),
			Static: map[string]string{"authorizer.mode": "on", "super.users": "User:reader"}})
		if err != nil {
			t.Fatal(err)
		}
		a := &API{inbox: "_INBOX.login-1-x.", o: Options{Authority: authority}}
		a.maxQueued.Store(maxQueued)
		conn, sent := pipe(t)
		acc := &account{api: a, client: &auth.Client{Principal: auth.User(user)}, opened: make(chan struct{}), conn: conn}
		close(acc.opened)
		a.byInbox.Store("1", acc)
		a.receiveAnswer(&wire.Message{Subject: []byte(a.inbox + "1.deliver.x"), Payload: []byte("treasure"),
			Header: wire.EndHeader(wire.AppendField(wire.AppendHeader(nil), protocol.TopicHeader, "orders"))})
		if got := <-sent; !strings.Contains(got, want) || want != "treasure" && strings.Contains(got, "treasure") {
			t.Errorf("%s was sent %q, want %s", user, got, want)
		}
	}
}

// pipe returns a connection to a server that passes on the first message.
func pipe(t *testing.T) (*wire.Conn, <-chan string) {
	t.Helper()
	client, server := net.Pipe()
	sent := make(chan string, 1)
	go func() {
		_, _ = fmt.Fprint(server, "INFO {}\r\n") // if it fails, no message arrives
		var text strings.Builder
		for buffer := make([]byte, 4096); ; {
			n, err := server.Read(buffer)
			text.Write(buffer[:n])
			if _, message, found := strings.Cut(text.String(), "HPUB "); err != nil || found && strings.Count(message, "\r\n") > 4 {
				sent <- text.String()
				return
			}
		}
	}()
	conn, err := wire.Open(wire.Options{Dial: func() (net.Conn, error) { return client, nil }, Clock: clock.System(), Log: zerolog.Nop()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return conn, sent
}
