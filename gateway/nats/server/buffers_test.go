package server

import (
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/test/poll"
)

func connectAs(t *testing.T, s *LoginServer, user string) (*nats.Conn, error) {
	address, _ := s.Addresses()
	conn, err := nats.Connect(address, nats.Timeout(patience), nats.UserInfo(user, user), nats.NoReconnect())
	if err == nil {
		t.Cleanup(conn.Close)
	}
	return conn, err
}

func TestPrincipalWithAllConnectionsMakesRoomForAnother(t *testing.T) {
	s := loginServer(t, func(o *LoginOptions) { o.Connections = 3 })
	var conns []*nats.Conn
	for i, c := range []struct {
		user     string
		admitted bool
	}{{"ann", true}, {"ann", true}, {"ann", true}, {"ann", false}, {"bob", true}, {"bob", false}} {
		conn, err := connectAs(t, s, c.user)
		if conns = append(conns, conn); (err == nil) != c.admitted {
			t.Fatalf("connection %d, of %s: got error %v, want admitted %v", i, c.user, err, c.admitted)
		}
		if err != nil && !strings.Contains(err.Error(), "connections exceeded") {
			t.Errorf("connection %d, of %s: got %v, want an error that names the limit", i, c.user, err)
		}
	}
	poll.Until(t, "ann's newest connection is closed", conns[2].IsClosed)
	if err := conns[1].FlushTimeout(patience); err != nil {
		t.Errorf("ann's older connection: got %v, want it open", err)
	}
}

func TestSubscriptionsCountTowardsTheirPrincipal(t *testing.T) {
	s := loginServer(t, nil)
	conn, err := connectAs(t, s, "ann")
	if err != nil {
		t.Fatal(err)
	}
	for _, tokens := range []int{100, 10_000} {
		if _, err := conn.SubscribeSync("_INBOX" + strings.Repeat(".a", tokens-1)); err != nil {
			t.Fatal(err)
		}
	}
	if err := conn.FlushTimeout(patience); err != nil {
		t.Fatal(err)
	}
	all, _, err := (&buffers{principalOf: s.principalOf}).measure(s.server)
	if err != nil || len(all) != 1 || all[0].principal != "ann" || all[0].bytes/tokenBytes/100 != 1 {
		t.Errorf("got %+v, %v, want ann with the subscription of 100 tokens only", all, err)
	}
}

func TestPrincipalThatBuffersMostIsDisconnectedFirst(t *testing.T) {
	all := []buffered{{1, "ann", 10}, {2, "bob", 16}, {3, "ann", 12}, {4, "ann", 11}}
	if got, want := excess(all, 30), []buffered{{3, "ann", 12}, {4, "ann", 11}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestBufferLimitGrowsWithTheNodesMemory(t *testing.T) {
	for memory, want := range map[int64]int{0: 192 << 20, 256 << 20: 192 << 20, 1 << 30: 192 << 20, 8 << 30: 1536 << 20} {
		if got := bufferLimit(memory); got != want {
			t.Errorf("with %d bytes of memory: got %d, want %d", memory, got, want)
		}
	}
}
