package server

import (
	"context"
	"fmt"
	"net"
	"net/netip"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe/troupe/actors/network/bus/private"
)

// wrappedListener accepts NATS clients by TCP, and returns what wrap makes of their connections. It closes those from an
// address that may not open another one. If wrap returns nil, it has rejected the connection, and closes it.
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
		if l.accepts != nil && !l.accepts(addressOf(conn)) {
			_ = conn.Close()
		} else if wrapped := l.wrap(conn); wrapped != nil {
			return wrapped, nil
		}
	}
}

// addressOf returns the address of a client.
func addressOf(conn net.Conn) netip.Addr {
	if at, ok := conn.RemoteAddr().(*net.TCPAddr); ok {
		return at.AddrPort().Addr().Unmap().WithZone("")
	}
	return netip.Addr{}
}

// listen opens a wrappedListener.
func listen(address string, accepts func(netip.Addr) bool, wrap func(net.Conn) net.Conn) (net.Listener, error) {
	keepAlive := net.ListenConfig{KeepAlive: -1} // NATS has its own pings
	l, err := keepAlive.Listen(context.Background(), "tcp", address)
	if err != nil {
		return nil, err
	}
	return wrappedListener{l, accepts, wrap}, nil
}

// listenFor opens the client listener and stores it in a private field of a NATS server, before the server starts: the
// server accepts from a listener that is already set. Otherwise it would listen itself, without pacing and limits.
func listenFor(s *server.Server, address string, accepts func(netip.Addr) bool, wrap func(net.Conn) net.Conn) (err error) {
	*private.Listener.Of(s), err = listen(address, accepts, wrap)
	if err != nil {
		return fmt.Errorf("opening the listener for NATS clients: %w", err)
	}
	return nil
}
