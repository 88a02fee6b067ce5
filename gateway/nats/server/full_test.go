package server

import (
	"net"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/loglimit/logtest"
	"github.com/troupe/troupe/actors/network/descriptors"
	"github.com/troupe/troupe/test/poll"
)

func TestFullServerNamesItsLimit(t *testing.T) {
	t.Parallel()
	servers := map[string]func(*testing.T, int, *descriptors.Share, zerolog.Logger) string{
		"without authentication": func(t *testing.T, connections int, share *descriptors.Share, log zerolog.Logger) string {
			o := node(1)
			o.Clients, o.Connections, o.Descriptors, o.Bus.Log = "127.0.0.1:0", connections, share, log
			return start(t, o).ClientsAddress()
		},
		"with authentication": func(t *testing.T, connections int, share *descriptors.Share, log zerolog.Logger) string {
			s := loginServer(t, func(o *LoginOptions) { o.Connections, o.Descriptors, o.Log = connections, share, log })
			address, _ := s.Addresses()
			return address
		},
	}
	for name, serve := range servers {
		for cause, configured := range map[string]int{"--nats-connections allows": 2, "limit of open files allows": 1000} {
			t.Run(name+"/"+cause, func(t *testing.T) {
				var log logtest.Buffer
				share := descriptors.New(16).NATS
				address := serve(t, configured, share, zerolog.New(&log))
				var last *nats.Conn
				for range min(configured, share.Limit()) {
					last, _ = client(t, address, nats.UserInfo("ann", "ann"))
				}
				connect := func() error {
					conn, err := nats.Connect(address, nats.UserInfo("ann", "ann"), nats.Timeout(patience))
					conn.Close()
					return err
				}
				poll.NoError(t, func() error { // a slow client only sees that the connection was closed
					err := connect()
					if err == nil {
						t.Fatal("got a connection beyond the limit, want an error")
					}
					return poll.Want(strings.Contains(err.Error(), "connections exceeded"), "got %v, want too many connections", err)
				})
				if got := log.String(); !strings.Contains(got, cause) {
					t.Errorf("got the log %s, want %q in it", got, cause)
				}
				last.Close()
				poll.NoError(t, connect)
			})
		}
	}
}

func TestSilentConnectionsStayWithinTheDescriptors(t *testing.T) {
	t.Parallel()
	share := descriptors.New(16).NATS
	address, _ := loginServer(t, func(o *LoginOptions) { o.Descriptors = share }).Addresses()
	most := share.Limit() + share.Overflow()
	for range 3 * most {
		silent, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
	}
	client(t, address, nats.UserInfo("ann", "ann"))
	if got := share.Used(); got > most {
		t.Errorf("got %d connections, want at most %d", got, most)
	}
}
