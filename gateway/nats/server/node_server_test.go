package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/test/poll"
)

// client connects to a node's listener for NATS clients, and collects the permission errors that it receives.
func client(t *testing.T, address string, options ...nats.Option) (conn *nats.Conn, refused chan string) {
	t.Helper()
	refused = make(chan string, 100)
	options = append(options, nats.NoReconnect(), nats.ErrorHandler(func(_ *nats.Conn, _ *nats.Subscription, err error) {
		refused <- strings.ToLower(err.Error())
	}))
	conn, err := nats.Connect(address, append(options, nats.Timeout(patience))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return conn, refused
}

// respondOn opens an internal connection of the node that answers the requests on a subject.
func respondOn(t *testing.T, b *NodeServer, subject string) *nats.Conn {
	t.Helper()
	conn, err := nats.Connect("", nats.Timeout(patience), nats.InProcessServer(b), nats.Token(bus.GatewayToken))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	if _, err := conn.Subscribe(subject, func(m *nats.Msg) { _ = m.Respond([]byte("heard " + m.Subject)) }); err != nil {
		t.Fatal(err)
	}
	if err := conn.FlushTimeout(patience); err != nil {
		t.Fatal(err)
	}
	return conn
}

// Whatever a client logs in with, it can only send requests to the gateway: it has no access to the bus and can't
// answer in place of the gateway.
func TestClientsReachOnlyGatewaySubjects(t *testing.T) {
	o := node(1)
	o.Clients = "127.0.0.1:0"
	b := start(t, o)
	box := make(chan string, 1000)
	if err := b.Subscribe("troupe.>", func(subject string, data []byte) { box <- subject + " " + string(data) }); err != nil {
		t.Fatal(err)
	}
	respondOn(t, b, "troupe.x")
	for _, login := range []nats.Option{nats.Name("anybody"), nats.UserInfo("troupe", o.Bus.Secret), nats.UserInfo("BUS", ""),
		nats.Token(bus.GatewayToken)} {
		conn, refused := client(t, b.ClientsAddress(), login)
		answer, err := conn.Request("troupe.x", []byte("from outside"), patience)
		if err != nil || string(answer.Data) != "heard troupe.x" {
			t.Fatalf("the answer is %v, %v", answer, err)
		}
		for _, subject := range []string{"troupe.x", "troupe.x.p0", "troupe.>", ">", "troupe.admin.*", "other"} {
			if _, err := conn.Subscribe(subject, func(m *nats.Msg) { t.Errorf("a client received %s", m.Subject) }); err != nil {
				t.Fatal(err)
			}
			refusedSoon(t, refused, "subscribing to "+subject)
		}
		for _, subject := range []string{"troupe.tail.x", "troupe.ascii.tail.x", "_INBOX.somebody", "deliver.x", "other"} {
			if err := conn.Publish(subject, nil); err != nil {
				t.Fatal(err)
			}
			refusedSoon(t, refused, "publishing on "+subject)
		}
		for _, subject := range []string{"troupe.tail.x", "deliver.x.y", "_INBOX.x"} {
			if _, err := conn.SubscribeSync(subject); err != nil {
				t.Fatal(err)
			}
		}
		if err := conn.FlushTimeout(patience); err != nil || len(refused) > 0 {
			t.Errorf("refused what is allowed: %v, %d", err, len(refused))
		}
	}
	if !b.HasClientSubscribers("troupe.tail.x") || b.HasClientSubscribers("troupe.tail.y") {
		t.Error("what clients hear is not known")
	}
	if err := b.Publish("troupe.x", []byte("from inside")); err != nil {
		t.Fatal(err)
	}
	for got := <-box; got != "troupe.x from inside"; got = <-box {
		if !strings.HasPrefix(got, "troupe.presence.") {
			t.Errorf("heard %q", got)
		}
	}
}

func refusedSoon(t *testing.T, refused chan string, what string) {
	t.Helper()
	select {
	case err := <-refused:
		if !strings.Contains(err, "permissions violation") {
			t.Errorf("%s is refused with %s", what, err)
		}
	case <-time.After(patience):
		t.Errorf("%s is not refused", what)
	}
}

func TestWebSocketClientsAreServed(t *testing.T) {
	o := node(1)
	o.Clients, o.WebSocket = "127.0.0.1:0", "127.0.0.1:0"
	b := start(t, o)
	respondOn(t, b, "troupe.x")
	// What changes the routes has the server compare all its options: the port that was found must be the same for it.
	peer(t, b, "127.0.0.1:1")
	conn, _ := client(t, "ws://"+b.WebSocketAddress())
	if answer, err := conn.Request("troupe.x", nil, patience); err != nil || string(answer.Data) != "heard troupe.x" {
		t.Errorf("the answer is %v, %v", answer, err)
	}
}

// A node subscribes for each partition that it leads. A change of routes makes the server apply its limits again.
func TestSubscriptionsAreLimitedOnlyForClients(t *testing.T) {
	o := node(1)
	o.Clients = "127.0.0.1:0"
	b := start(t, o)
	outside, rejected := client(t, b.ClientsAddress())
	own := respondOn(t, b, "troupe.x")
	subscribeMany(t, own, maxSubscriptions)
	peer(t, b, "127.0.0.1:1")
	if _, err := own.Subscribe("troupe.y", func(m *nats.Msg) { _ = m.Respond(nil) }); err != nil {
		t.Fatal(err)
	}
	if err := own.FlushTimeout(patience); err != nil {
		t.Fatal(err)
	}
	if _, err := outside.Request("troupe.y", nil, patience); err != nil {
		t.Errorf("got %v from the node's last subscription, want a response", err)
	}
	exceedSubscriptions(t, outside, rejected)
}

func TestSubscriptionsOfAuthenticatedClientsAreLimited(t *testing.T) {
	address, _ := loginServer(t, nil).Addresses()
	conn, rejected := client(t, address, nats.UserInfo("ann", "ann"))
	exceedSubscriptions(t, conn, rejected)
}

func subscribeMany(t *testing.T, conn *nats.Conn, n int) {
	t.Helper()
	for i := range n {
		if _, err := conn.ChanSubscribe(fmt.Sprint("deliver.", i), make(chan *nats.Msg)); err != nil {
			t.Fatal(err)
		}
	}
	if err := conn.FlushTimeout(patience); err != nil {
		t.Fatal(err)
	}
}

// exceedSubscriptions gives a client one subscription more than it may have, and expects the error.
func exceedSubscriptions(t *testing.T, conn *nats.Conn, rejected chan string) {
	t.Helper()
	subscribeMany(t, conn, maxSubscriptions+1-conn.NumSubscriptions())
	select {
	case err := <-rejected:
		if !strings.Contains(err, "maximum subscriptions") {
			t.Errorf("got %q, want the limit of subscriptions", err)
		}
	case <-time.After(patience):
		t.Error("got no error for a client's subscription beyond the limit, want one")
	}
}

func TestConnectionsAreLimited(t *testing.T) {
	o := node(1)
	o.Clients, o.Connections = "127.0.0.1:0", 3
	b := start(t, o)
	var open []*nats.Conn
	for range 3 + ownConnections {
		if conn, err := nats.Connect(b.ClientsAddress(), nats.Timeout(patience), nats.NoReconnect()); err == nil {
			open = append(open, conn)
			t.Cleanup(conn.Close)
		}
	}
	// The node's own connection is one of them.
	if want := 3 + ownConnections - 1; len(open) != want {
		t.Errorf("%d clients are in, want %d", len(open), want)
	}
}

func TestInternalConnectionSurvivesRouteChange(t *testing.T) {
	b := start(t, node(1))
	closed := make(chan struct{})
	conn, err := nats.Connect("", nats.Timeout(patience), nats.InProcessServer(b), nats.Token(bus.GatewayToken), nats.NoReconnect(),
		nats.ClosedHandler(func(*nats.Conn) { close(closed) }))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	peer(t, b, "127.0.0.1:1")
	if err := conn.FlushTimeout(patience); err != nil {
		t.Error(err)
	}
	select {
	case <-closed:
		t.Error("the internal connection was closed")
	default:
	}
}

// Not even with a subscription to all partitions.
func TestInternalConnectionsReceiveNoTails(t *testing.T) {
	b := start(t, node(1))
	heard := make(chan string, 10)
	conn := respondOn(t, b, "troupe.none")
	if _, err := conn.Subscribe("troupe.*.*", func(m *nats.Msg) { heard <- m.Subject }); err != nil {
		t.Fatal(err)
	}
	for _, subject := range []string{"troupe.tail.x", "troupe.x.p0"} {
		if err := conn.Publish(subject, nil); err != nil {
			t.Fatal(err)
		}
	}
	if got := <-heard; got != "troupe.x.p0" {
		t.Errorf("an internal connection received %s", got)
	}
}

// Publishing, group requests and administration are answered by the client's own node. Requests to partition leaders,
// and tails, cross the routes.
func TestGroupRequestsAreAnsweredLocally(t *testing.T) {
	o := node(1)
	o.Clients = "127.0.0.1:0"
	first, second := start(t, o), start(t, node(2))
	peer(t, first, second.RoutesAddress())
	peer(t, second, first.RoutesAddress())
	awaitHeard(t, first, second)
	respondOn(t, second, "troupe.group.*.*")
	respondOn(t, second, "troupe.admin.*")
	respondOn(t, second, "troupe.fetch.*.*")
	respondOn(t, second, "troupe.*")
	respondOn(t, second, "troupe.*.*")
	respondOn(t, second, "troupe.topic.*.*")
	poll.Until(t, "the subscription crosses the route", func() bool { return first.HasClientSubscribers("troupe.topic.x.p0") })
	conn, _ := client(t, first.ClientsAddress())
	if _, err := conn.Request("troupe.topic.x.p0", nil, patience); err != nil {
		t.Errorf("a partition that another node leads: %v", err)
	}
	for _, subject := range []string{"troupe.x", "troupe.x.p0", "troupe.fetch.x.p0", "troupe.group.g.pull", "troupe.admin.topics"} {
		if m, err := conn.Request(subject, nil, patience); err != nats.ErrNoResponders {
			t.Errorf("%s is answered by another node: %v, %v", subject, m, err)
		}
	}
	respondOn(t, first, "troupe.group.*.*")
	for range 20 {
		if _, err := conn.Request("troupe.group.g.pull", nil, patience); err != nil {
			t.Fatal(err)
		}
	}
}

func TestClientsConnectOnlyOnceTheGatewayRuns(t *testing.T) {
	t.Parallel()
	o := node(1)
	o.Clients, o.AwaitsGateway = "127.0.0.1:0", true
	b := start(t, o)
	if conn, err := nats.Connect(b.ClientsAddress(), nats.Timeout(patience)); err == nil {
		conn.Close()
		t.Error("got a connection before the gateway runs, want an error")
	}
	b.Pace(func(done func()) { done() })
	client(t, b.ClientsAddress())
}
