package server

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"reflect"

	"github.com/nats-io/nats-server/v2/server"
)

// wrappedListener accepts NATS clients by TCP, and returns what wrap makes of their connections. It closes those from an
// address that may not open another one.
type wrappedListener struct {
	net.Listener
	accepts func(netip.Addr) bool // nil if every address may
	wrap    func(net.Conn) net.Conn
}

// Accept implements net.Listener.
func (l wrappedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if l.accepts == nil || l.accepts(addressOf(conn)) {
			return l.wrap(conn), nil
		}
		_ = conn.Close()
	}
}

// addressOf returns the address of a client.
func addressOf(conn net.Conn) netip.Addr {
	if at, ok := conn.RemoteAddr().(*net.TCPAddr); ok {
		return at.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}

// paceClient returns a connection that is paced (pace.go).
func paceClient(p *pace) func(net.Conn) net.Conn {
	return func(conn net.Conn) net.Conn {
		if tcp, ok := conn.(*net.TCPConn); ok {
			return &pacedConn{TCPConn: tcp, pace: p, hold: minHold}
		}
		return conn
	}
}

// listenFor opens the client listener and stores it in a private field of the server, before the server starts: the
// server accepts from a listener that is already set. If this version of the server has no such field, which a test
// would report, listenFor does nothing; the server then listens itself, and clients are not paced.
func listenFor(s *server.Server, address string, accepts func(netip.Addr) bool, wrap func(net.Conn) net.Conn) error {
	field := reflect.ValueOf(s).Elem().FieldByName("listener")
	if !field.IsValid() || field.Type() != reflect.TypeFor[net.Listener]() {
		return nil
	}
	keepAlive := net.ListenConfig{KeepAlive: -1} // NATS has its own pings
	l, err := keepAlive.Listen(context.Background(), "tcp", address)
	if err != nil {
		return fmt.Errorf("opening the listener for NATS clients: %w", err)
	}
	*(*net.Listener)(field.Addr().UnsafePointer()) = wrappedListener{l, accepts, wrap}
	return nil
}
