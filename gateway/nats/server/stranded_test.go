package server

import (
	"errors"
	"slices"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/test/poll"
)

func TestOnlyStrandedClientsAreDisconnected(t *testing.T) {
	t.Run("without authentication", func(t *testing.T) {
		o := node(1)
		o.Clients = "127.0.0.1:0"
		s := start(t, o)
		checkStrandedClients(t, s.ClientsAddress(), s.CloseStranded)
	})
	t.Run("with authentication", func(t *testing.T) {
		s := loginServer(t, nil)
		address, _ := s.Addresses()
		checkStrandedClients(t, address, s.CloseStranded)
	})
}

func checkStrandedClients(t *testing.T, address string, closeStranded func(func([]string) bool) int) {
	connect := func(topic string) *nats.Conn {
		conn, err := nats.Connect(address, nats.Timeout(patience), nats.UserInfo("ann", "ann"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(conn.Close)
		_, inboxErr := conn.SubscribeSync(conn.NewInbox())
		_, tailErr := conn.SubscribeSync("troupe.tail." + topic)
		if err := errors.Join(inboxErr, tailErr, conn.Publish("troupe."+topic, nil), conn.FlushTimeout(patience)); err != nil {
			t.Fatal(err)
		}
		return conn
	}
	stranded, served := connect("far"), connect("own")
	closed := closeStranded(func(subjects []string) bool { return slices.Equal(subjects, []string{"troupe.far", "troupe.tail.far"}) })
	if closed != 1 {
		t.Fatalf("got %d closed connections, want 1", closed)
	}
	poll.Until(t, "the stranded client to try again", func() bool { return stranded.IsReconnecting() || stranded.Stats().Reconnects > 0 })
	if err := served.FlushTimeout(patience); err != nil || served.Stats().Reconnects > 0 {
		t.Errorf("got %v and %d reconnects at the other client, want none", err, served.Stats().Reconnects)
	}
}
