package bus

import (
	"context"
	"fmt"
	"reflect"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/network/bus/presence"
	"github.com/troupe/troupe/actors/network/bus/private"
)

// reconnectWait is the pause before the node's own connection is restored, in case the server ever closes it.
const reconnectWait = 50 * time.Millisecond

// connectTimeout limits how long the server may take to accept that connection. The node fails to start after it.
const connectTimeout = 30 * time.Second

// Bus is one node's access to the bus. It is safe for concurrent use.
type Bus struct {
	options         Options
	clock           clock.Clock
	limited         *loglimit.Limiter
	presenceSubject string

	server    *server.Server
	clients   *server.Account
	conn      *nats.Conn
	borrowing borrowing
	// endLookups ends those of the routes' names.
	endLookups context.CancelFunc
	// subscribers counts the goroutines that run the subscriptions' callbacks.
	subscribers sync.WaitGroup

	peersMu sync.Mutex
	peers   peers

	mu        sync.Mutex
	closed    bool
	announced bool
	presence  *presence.Presence
	nextBeat  clock.Timer
	// shortBeatsLeft is the number of beats still to be sent at the short interval.
	shortBeatsLeft int
	subscriptions  []*nats.Subscription
}

// Start starts the embedded server and connects to it. The node receives messages at once, but the others don't see it
// before Announce. The error names the listener that could not be opened; then everything is closed again.
func Start(o Options) (*Bus, error) {
	b, err := open(o)
	if err != nil {
		return nil, fmt.Errorf("starting the bus of node %d: %w", o.Node, err)
	}
	return b, nil
}

func open(o Options) (*Bus, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	b := &Bus{options: o, clock: o.Clock, presence: presence.New(o.Node), presenceSubject: fmt.Sprint(presenceSubject, o.Node)}
	if b.clock == nil {
		b.clock = clock.System()
	}
	b.limited = loglimit.New(o.Log, b.clock)
	options, err := serverOptions(o)
	if err != nil {
		return nil, err
	}
	if b.server, err = private.NewServer(options); err != nil {
		return nil, err
	}
	names := resolver{names: o.Resolver}
	names.running, b.endLookups = context.WithCancel(context.Background())
	private.RouteResolver.Of(b.server).Set(reflect.ValueOf(names))
	auth := options.CustomClientAuthentication.(*authenticator)
	auth.accounts, auth.clients = b.server.LookupAccount, o.Clients
	if err := StartServer(b.server, options, o.Clients, o.Log); err != nil {
		return nil, err
	}
	if b.clients, err = b.server.LookupAccount(clientsAccount); err == nil {
		err = b.borrowing.open(b.server, b.clients)
	}
	if err == nil {
		err = b.connect()
	}
	if err != nil {
		b.server.Shutdown()
		return nil, err
	}
	if err := b.Subscribe(presenceSubject+"*", b.receiveBeat); err != nil {
		b.Close()
		return nil, err
	}
	return b, nil
}

// connect opens the node's own connection to the server. Publishing while it is disconnected fails at once instead of
// buffering, as the sender has another way or repeats the message.
func (b *Bus) connect() (err error) {
	b.conn, err = nats.Connect("",
		nats.InProcessServer(b.server), nats.Token(busToken),
		nats.Name(serverName(b.options.Node)),
		nats.Timeout(connectTimeout),
		nats.MaxReconnects(-1),
		nats.ReconnectWait(reconnectWait),
		nats.ReconnectBufSize(-1),
		nats.ErrorHandler(b.logAsyncError))
	if err != nil {
		return fmt.Errorf("connecting to the embedded server: %w", err)
	}
	return nil
}

// RoutesAddress returns the address of the route listener, "" if there is none.
func (b *Bus) RoutesAddress() string {
	if address := b.server.ClusterAddr(); address != nil {
		return address.String()
	}
	return ""
}

// Close stops the server and closes all connections. When it returns, no subscription's callback runs any more.
func (b *Bus) Close() {
	b.mu.Lock()
	if b.closed {
		b.mu.Unlock()
		return
	}
	b.closed = true
	if b.nextBeat != nil {
		b.nextBeat.Stop()
	}
	b.mu.Unlock()
	b.clearPeers()
	b.conn.Close()
	b.subscribers.Wait()
	b.endLookups()
	b.server.Shutdown()
}
