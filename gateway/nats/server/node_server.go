package server

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/actors/network/bus/private"
	"github.com/troupe/troupe/actors/network/descriptors"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/activity"
)

// Options configure a NodeServer. An address is HOST:PORT; port 0 picks a free port.
type Options struct {
	// Bus configures the server and its routes. Start sets its field Clients.
	Bus bus.Options
	// Clients is the address of the listener for NATS clients by TCP, WebSocket that for clients by WebSocket. "" means
	// none; WebSocket needs Clients.
	Clients, WebSocket string
	// Connections is the maximum number of connected clients; 0 means 10 000.
	Connections int
	// Descriptors counts the connections, and limits them, too. It may be nil.
	Descriptors *descriptors.Share
	// Memory is the node's memory in bytes, 0 if unknown. It determines how much is buffered for all clients.
	Memory int64
	// TLS is the configuration for clients, nil for none. Clients by TCP may do without TLS, those by WebSocket may not.
	TLS *tls.Config
	// Admits reports whether clients may connect at the moment. Nil means that they always may.
	Admits func() bool
	// Accepts reports whether an address may open another connection. Nil means that every address may.
	Accepts func(netip.Addr) bool
	// AwaitsGateway keeps clients out until Pace is called. Before that, nothing subscribes to what they publish, and one that reconnects
	// would lose all that it has buffered.
	AwaitsGateway bool
	// Activity counts what clients do. It may be nil.
	Activity *activity.Monitor
}

// NodeServer is the node's own NATS server: the bus, with the listeners for clients that don't authenticate.
type NodeServer struct {
	*bus.Bus
	o         Options
	server    *server.Server
	pace      *pace
	slow      slowReaders
	webSocket webSocket
	limited   *loglimit.Limiter
	rejected  rejected
}

// Start starts the bus and opens the listeners. The error names the one that could not be opened; then everything is closed again.
func Start(o Options) (*NodeServer, error) {
	if o.Bus.Clock == nil {
		o.Bus.Clock = clock.System()
	}
	s := &NodeServer{o: o, pace: newPace(o.Bus.Clock), rejected: make(rejected, o.Descriptors.Overflow())}
	s.limited = loglimit.New(o.Bus.Log, o.Bus.Clock)
	s.pace.usages.reportTo(o.Activity)
	s.webSocket = webSocket{bind: o.WebSocket, tls: o.TLS, accepts: s.accepts, wrap: s.admit("")}
	o.Bus.Clients = nodeClients{s}
	var err error
	if s.Bus, err = bus.Start(o.Bus); err != nil {
		return nil, err
	}
	if err := s.webSocket.open(s.server, o.Bus.Log); err != nil {
		s.Close()
		return nil, fmt.Errorf("starting the NATS server of node %d: %w", o.Bus.Node, err)
	}
	if o.Clients != "" {
		s.slow.server, s.slow.clock, s.slow.log = s.server, o.Bus.Clock, o.Bus.Log
		s.slow.buffers.limit = bufferLimit(o.Memory)
		s.slow.check()
	}
	return s, nil
}

// ClientsAddress returns the address of the NATS client listener, "" if there is none.
func (s *NodeServer) ClientsAddress() string {
	if s.o.Clients == "" {
		return ""
	}
	return s.server.Addr().String()
}

// WebSocketAddress returns the address of the WebSocket listener, "" if there is none.
func (s *NodeServer) WebSocketAddress() string { return s.webSocket.address() }

// accepts lets a client that comes before the gateway wait for a moment. After that, it has to retry as if the node were down.
func (s *NodeServer) accepts(from netip.Addr) bool {
	ready := func() bool { return !s.o.AwaitsGateway || s.pace.flush.Load() != nil }
	if !ready() {
		waited := make(chan struct{})
		clock.Until(s.pace.clock, s.pace.clock.Now().Add(maxHold), minHold, ready, func() { close(waited) })
		<-waited
	}
	return ready() && !s.pace.stop.readsEnded.Load() && (s.o.Accepts == nil || s.o.Accepts(from))
}

// admit returns the wrap function of a listener. It paces connections (pace.go), and closes those beyond the limit after a last message.
func (s *NodeServer) admit(rejection string) func(net.Conn) net.Conn {
	limit := connectionLimit{clientLimit(s.o.Connections), s.o.Descriptors}
	return func(conn net.Conn) net.Conn {
		tcp, ok := conn.(*net.TCPConn)
		if !ok {
			return conn
		}
		release, err := limit.take()
		if err != nil {
			logFull(s.limited, tcp.RemoteAddr(), err)
			s.rejected.close(tcp, rejection)
			return nil
		}
		return &pacedConn{TCPConn: tcp, pace: s.pace, hold: minHold, usage: s.pace.usages.open(tcp), release: release}
	}
}

func (s *NodeServer) admits() bool { return s.o.Admits == nil || s.o.Admits() }

// DisconnectClients disconnects all clients that Options.Admits does not let in any more.
func (s *NodeServer) DisconnectClients() {
	if s.admits() {
		return
	}
	if err := disconnectClients(s.server); err != nil {
		s.o.Bus.Log.Warn().Err(err).Msg("the NATS server does not say which clients are connected")
	}
}

// Close disconnects all clients and closes the bus.
func (s *NodeServer) Close() {
	s.slow.stop()
	s.webSocket.close()
	s.pace.closeWithinGrace(s.Bus.Close)
}

// nodeClients implements bus.Clients.
type nodeClients struct{ *NodeServer }

func (c nodeClients) Admit(client server.ClientAuthentication) (*server.Permissions, bool) {
	c.pace.usages.admit(client, auth.Anonymous.Name)
	return clientPermissions(), c.admits()
}

// Limit sets the limit of subscriptions for one client. The server's option would also apply to the node's own connections, which need a
// subscription for each partition that is led here. As the client has its permissions by now, Limit also begins to watch its subjects.
func (c nodeClients) Limit(client server.ClientAuthentication) {
	c.watchSubjects(client)
	private.Lock.Of(client).Lock()
	defer private.Lock.Of(client).Unlock()
	*private.MaxSubscriptions.Of(client) = maxSubscriptions
}

func (c nodeClients) Configure(options *server.Options) (err error) {
	o := c.o
	limitClients(options, clientLimit(o.Connections))
	if o.Clients == "" {
		if o.WebSocket != "" {
			return errors.New("the WebSocket listener needs the one for NATS clients by TCP: it can't be open alone")
		}
		return nil
	}
	if options.Host, options.Port, err = bus.ListenAddress(o.Clients); err != nil {
		return fmt.Errorf("the clients address: %w", err)
	}
	options.TLSConfig, options.AllowNonTLS = o.TLS, true
	if o.WebSocket != "" {
		options.Websocket = c.webSocket.options()
	}
	return nil
}

func (c nodeClients) Listen(s *server.Server) error {
	if c.server = s; c.o.Clients == "" {
		return nil
	}
	return listenFor(s, c.o.Clients, c.accepts, c.admit(rejection(c.o.TLS != nil)))
}

func (c nodeClients) IsListening() bool { return c.o.Clients == "" || c.server.Addr() != nil }
