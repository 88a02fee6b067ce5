package bus

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/unverified"
)

const (
	// maxAnonymous is the maximum number of connections that are not logged in, maxAnonymousPerAddress of those from one
	// address.
	maxAnonymous           = 1000
	maxAnonymousPerAddress = maxAnonymous / 2
)

// admission limits the connections that have not logged in, and those that have. Each of the first may take loginTimeout for a
// step, so strangers could otherwise fill the node with silent connections.
type admission struct {
	clock clock.Clock
	limit int // of clients that are logged in

	conns      sync.Map // net.Addr, as the server gets it from a connection → *clientConn
	unverified *unverified.Set

	mu         sync.Mutex
	admitted   int // clients that are logged in
	logged     time.Time
	suppressed int
}

func newAdmission(c clock.Clock, limit int) *admission {
	return &admission{clock: c, limit: limit, unverified: unverified.New(maxAnonymous, maxAnonymousPerAddress)}
}

// clientConn is the connection of a client that logs in.
type clientConn struct {
	pacedConn
	admission *admission
	address   netip.Addr
	waiting   *unverified.Connection
	ctx       context.Context // see Login.Context

	// The other fields are guarded by the admission's mu.
	state  connState
	closed bool
	left   func()
}

type connState int8

const (
	connAnonymous connState = iota
	connLoggingIn
	connReserved // it counts as logged in, but its login is not complete
	connLoggedIn
)

// admit returns the connection for a new socket. If there are too many, it closes the socket of another one.
func (a *admission) admit(socket net.Conn, p *pace) net.Conn {
	tcp, ok := socket.(*net.TCPConn)
	if !ok {
		return socket
	}
	c := &clientConn{pacedConn: pacedConn{TCPConn: tcp, pace: p, hold: minHold}, admission: a, address: addressOf(tcp)}
	var cancel context.CancelFunc
	c.ctx, cancel = context.WithCancel(context.Background())
	a.conns.Store(tcp.RemoteAddr(), c)
	// The server closes the connection when it notices that the socket is closed.
	c.waiting = a.unverified.Add(c.address, func() {
		_ = tcp.Close()
		cancel()
	})
	return c
}

// find returns the connection with an address, or nil. The address is what the connection's RemoteAddr returned: the same
// pointer each time.
func (a *admission) find(address net.Addr) *clientConn {
	if c, ok := a.conns.Load(address); ok {
		return c.(*clientConn)
	}
	return nil
}

// reserve counts a connection as logged in, if there is room.
func (a *admission) reserve(c *clientConn) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.admitted >= a.limit {
		return fmt.Errorf("%d NATS clients are connected, as many as this node allows: see --nats-connections", a.admitted)
	}
	if c.closed {
		return errClosedMeanwhile
	}
	c.state = connReserved
	a.admitted++
	return nil
}

var errClosedMeanwhile = errors.New("the connection was closed during the login")

// beginLogin reports whether this is the connection's first login.
func (c *clientConn) beginLogin() bool {
	c.admission.mu.Lock()
	defer c.admission.mu.Unlock()
	first := c.state == connAnonymous
	if first {
		c.state = connLoggingIn
	}
	return first
}

// loggedIn ends the limits for anonymous connections. left is called when the connection is closed.
func (c *clientConn) loggedIn(left func()) error {
	a := c.admission
	a.mu.Lock()
	if c.closed {
		a.mu.Unlock()
		left()
		return errClosedMeanwhile
	}
	c.state, c.left = connLoggedIn, left
	a.mu.Unlock()
	a.unverified.Remove(c.waiting)
	return nil
}

// Close implements net.Conn.
func (c *clientConn) Close() error {
	a := c.admission
	a.mu.Lock()
	first := !c.closed
	c.closed = true
	left := c.left
	if first && (c.state == connLoggedIn || c.state == connReserved) {
		a.admitted--
	}
	a.mu.Unlock()
	if first {
		a.unverified.Remove(c.waiting)
		a.conns.Delete(c.TCPConn.RemoteAddr())
		if left != nil {
			left()
		}
	}
	return c.TCPConn.Close()
}

// refusalInterval is the interval at which refused logins are logged, as strangers can cause them at will.
const refusalInterval = 100 * time.Millisecond

// log returns the log for a refused login, or one that discards it if there was one a moment ago.
func (a *admission) log(l zerolog.Logger) *zerolog.Logger {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now := a.clock.Now(); now.Sub(a.logged) >= refusalInterval {
		a.logged = now
		if a.suppressed > 0 {
			l = l.With().Int("not_logged", a.suppressed).Logger()
		}
		a.suppressed = 0
		return &l
	}
	a.suppressed++
	none := zerolog.Nop()
	return &none
}
