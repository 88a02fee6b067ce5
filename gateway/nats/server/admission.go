package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/unverified"
)

const (
	// maxAnonymous is the maximum number of connections that are not logged in, maxAnonymousPerAddress of those from one
	// address.
	maxAnonymous           = 1000
	maxAnonymousPerAddress = maxAnonymous / 2
	// maxAnonymousBytes is how much a connection may send before it is authenticated: a TLS handshake, the upgrade to WebSocket, and
	// CONNECT. Then it is closed. The server would buffer 8 MiB of compressed WebSocket frames.
	maxAnonymousBytes = 128 << 10
)

// admission limits the connections that have not logged in, and those that have. Each of the first may take loginTimeout for a
// step, so strangers could otherwise fill the node with silent connections.
type admission struct {
	clock clock.Clock
	limit connectionLimit // of clients that are logged in

	conns      sync.Map // net.Addr, as the server gets it from a connection → *clientConn
	unverified *unverified.Set

	mu          sync.Mutex
	admitted    int                      // clients that are logged in
	byPrincipal map[string][]*clientConn // the same, oldest first
}

func newAdmission(c clock.Clock, limit connectionLimit) *admission {
	return &admission{clock: c, limit: limit, unverified: unverified.New(maxAnonymous, maxAnonymousPerAddress),
		byPrincipal: map[string][]*clientConn{}}
}

// clientConn is the connection of a client that logs in.
type clientConn struct {
	pacedConn
	admission *admission
	address   netip.Addr
	waiting   *unverified.Connection
	ctx       context.Context // see Login.Context
	// authenticated is set when the login has succeeded. Until then, Read counts anonymousBytes.
	authenticated  atomic.Bool
	anonymousBytes int
	// tails is nil unless they are watched.
	tails atomic.Pointer[tailWatch]

	// The other fields are guarded by the admission's mu.
	loginBegun bool
	principal  string
	closed     bool
	left       func()
}

// Read implements net.Conn.
func (c *clientConn) Read(b []byte) (int, error) {
	if tails := c.tails.Load(); tails != nil {
		tails.check()
	}
	if c.authenticated.Load() {
		return c.pacedConn.Read(b)
	}
	if c.anonymousBytes >= maxAnonymousBytes {
		return 0, fmt.Errorf("the client has sent %d bytes without authenticating", maxAnonymousBytes)
	}
	n, err := c.pacedConn.Read(b[:min(len(b), maxAnonymousBytes-c.anonymousBytes)])
	c.anonymousBytes += n
	return n, err
}

// admit returns the connection for a new socket. If there are too many, it closes the socket of another one.
func (a *admission) admit(socket net.Conn, p *pace) net.Conn {
	tcp, ok := socket.(*net.TCPConn)
	if !ok {
		return socket
	}
	c := &clientConn{pacedConn: pacedConn{TCPConn: tcp, pace: p, hold: minHold, usage: p.usages.open(tcp)}, admission: a,
		address: addressOf(tcp)}
	c.release = a.takeDescriptor()
	var cancel context.CancelFunc
	c.ctx, cancel = context.WithCancel(context.Background())
	a.conns.Store(tcp.RemoteAddr(), c)
	// The server closes the connection when it notices that the socket is closed.
	c.waiting = a.unverified.Add(c.address, func() {
		_ = tcp.Close()
		c.release()
		cancel()
	})
	return c
}

// takeDescriptor counts a new socket. A full node lets it authenticate all the same, since its principal may be entitled to the place of
// another one. That takes the overflow, or else the place of a socket that has not authenticated.
func (a *admission) takeDescriptor() (release func()) {
	share := a.limit.descriptors
	release, err := share.Take()
	if err == nil {
		return release
	}
	if a.unverified.Len() >= share.Overflow() && share.Used()-share.Limit() >= share.Overflow() {
		a.unverified.CloseOne()
	}
	return share.Overdraw()
}

// find returns the connection with an address, or nil. The address is what the connection's RemoteAddr returned: the same
// pointer each time.
func (a *admission) find(address net.Addr) *clientConn {
	if c, ok := a.conns.Load(address); ok {
		return c.(*clientConn)
	}
	return nil
}

// makeRoom returns nil if another connection of a principal fits. Otherwise the principal with the most connections gives up its
// newest, which is returned, unless that would leave it with fewer than the newcomer. The caller holds mu.
func (a *admission) makeRoom(principal string) (evicted *clientConn, err error) {
	full := a.limit.check(a.admitted)
	if full == nil {
		return nil, nil
	}
	var most []*clientConn
	for _, conns := range a.byPrincipal {
		if len(conns) > len(most) {
			most = conns
		}
	}
	if len(most) < len(a.byPrincipal[principal])+2 {
		return nil, full
	}
	evicted = most[len(most)-1]
	a.uncount(evicted)
	return evicted, nil
}

// uncount takes a connection out of those that are logged in, if it is one. The caller holds mu.
func (a *admission) uncount(c *clientConn) {
	conns := a.byPrincipal[c.principal]
	i := slices.Index(conns, c)
	if i < 0 {
		return
	}
	a.admitted--
	if a.byPrincipal[c.principal] = slices.Delete(conns, i, i+1); len(conns) == 1 {
		delete(a.byPrincipal, c.principal)
	}
}

var errClosedMeanwhile = errors.New("the connection was closed during authentication")

// beginLogin reports whether this is the connection's first login.
func (c *clientConn) beginLogin() bool {
	c.admission.mu.Lock()
	defer c.admission.mu.Unlock()
	first := !c.loginBegun
	c.loginBegun = true
	return first
}

// loggedIn ends the limits for anonymous connections, if there is room for the client. left is called when the connection is
// closed, or before an error is returned.
func (c *clientConn) loggedIn(principal string, left func()) error {
	a := c.admission
	a.mu.Lock()
	evicted, err := (*clientConn)(nil), errClosedMeanwhile
	if !c.closed {
		evicted, err = a.makeRoom(principal)
	}
	if err != nil {
		a.mu.Unlock()
		left()
		return err
	}
	c.principal, c.left = principal, left
	a.admitted++
	a.byPrincipal[principal] = append(a.byPrincipal[principal], c)
	a.mu.Unlock()
	c.authenticated.Store(true)
	a.unverified.Remove(c.waiting)
	if evicted != nil {
		_ = evicted.TCPConn.Close() // the server notices it, and closes the connection
	}
	return nil
}

// Close implements net.Conn.
func (c *clientConn) Close() error {
	a := c.admission
	a.mu.Lock()
	first := !c.closed
	c.closed = true
	left := c.left
	a.uncount(c)
	a.mu.Unlock()
	if first {
		a.unverified.Remove(c.waiting)
		a.conns.Delete(c.TCPConn.RemoteAddr())
		if left != nil {
			left()
		}
	}
	return c.pacedConn.Close()
}
