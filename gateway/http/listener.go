package http

import (
	"bufio"
	"container/list"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/descriptors"
	"github.com/troupe/troupe/actors/network/unverified"
	"github.com/troupe/troupe/gateway/broker/activity"
)

const (
	// maxConnections bounds the connections that have not logged in, in all and for each address. Beyond them, one that was
	// opened long ago is closed: requests are short, so it is probably silent.
	maxConnections           = 2000
	maxConnectionsPerAddress = 200
	// firstByteTimeout is how long a client may take to begin.
	firstByteTimeout = 5 * time.Second
	// handshakeRecord is the first byte of a TLS connection, which no HTTP request begins with.
	handshakeRecord = 0x16
)

// listener accepts connections with and without TLS on one port, so that probes and clients need not change at the moment
// when a node gets certificates.
type listener struct {
	net.Listener
	tls *tls.Config // nil: no TLS

	descriptors *descriptors.Share
	overflow    overflow
	idle        *idleConnections
	connections *unverified.Set
	accepted    chan accepted
	closed      chan struct{}
	close       sync.Once
}

type accepted struct {
	conn net.Conn
	err  error
}

func newListener(l net.Listener, settings *tls.Config, share *descriptors.Share, idle *idleConnections) *listener {
	strangers := min(maxConnections, share.Limit()/2) // they leave descriptors for clients that authenticate
	m := &listener{
		Listener: l, tls: settings, connections: unverified.New(strangers, maxConnectionsPerAddress),
		descriptors: share, overflow: newOverflow(share.Overflow()), idle: idle,
		accepted: make(chan accepted), closed: make(chan struct{}),
	}
	go m.run()
	return m
}

func (l *listener) run() {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			// http.Server accepts again after a while if the error is temporary, such as too many open files.
			if !l.pass(accepted{err: err}) || errors.Is(err, net.ErrClosed) {
				return
			}
			continue
		}
		c := l.admit(conn)
		if l.tls == nil {
			l.pass(accepted{conn: c})
		} else {
			go l.distinguish(c)
		}
	}
}

// admit counts a new connection. Beyond the limit, it takes the place of an idle one, or waits for a place in the overflow.
func (l *listener) admit(conn net.Conn) *boundConn {
	c := &boundConn{Conn: conn}
	for c.release == nil {
		c.connections = l.connections
		c.release, c.full = l.descriptors.Take()
		if c.full != nil && !l.idle.closeOldest() {
			c.release, c.connections = l.overflow.enter(), l.overflow.unverified
		}
	}
	c.ctx, c.cancel = context.WithCancel(context.Background())
	c.waiting = c.connections.Add(unverified.AddressOf(conn), c.displace)
	return c
}

// distinguish waits for the first byte of a connection, which tells whether it uses TLS.
func (l *listener) distinguish(c *boundConn) {
	_ = c.SetReadDeadline(clock.System().Now().Add(firstByteTimeout)) // a connection that is broken fails to read
	r := bufio.NewReaderSize(c.Conn, 16)
	first, err := r.Peek(1)
	if err != nil {
		_ = c.Close()
		return
	}
	_ = c.SetReadDeadline(time.Time{})
	c.buffered = r
	if first[0] == handshakeRecord {
		l.pass(accepted{conn: tls.Server(c, l.tls)})
	} else {
		l.pass(accepted{conn: c})
	}
}

// pass hands a connection or an error to Accept. It returns false if the listener is closed.
func (l *listener) pass(a accepted) bool {
	select {
	case l.accepted <- a:
		return true
	case <-l.closed:
		if a.conn != nil {
			_ = a.conn.Close()
		}
		return false
	}
}

func (l *listener) Accept() (net.Conn, error) {
	select {
	case a := <-l.accepted:
		return a.conn, a.err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.close.Do(func() { close(l.closed) })
	return l.Listener.Close()
}

// boundConn is a connection that counts until it logs in or is closed.
type boundConn struct {
	net.Conn
	buffered    *bufio.Reader // has the bytes that were read already; nil if there are none
	connections *unverified.Set
	waiting     *unverified.Connection
	// release ends its count as a descriptor. full is why it is in the overflow, or nil.
	release func()
	full    error
	// idle is its element of idleConnections, whose mutex guards it, or nil.
	idle *list.Element
	// ctx ends when the connection is closed for another one, which http.Server notices only once it has read the request's body.
	ctx    context.Context
	cancel context.CancelFunc
	// usage counts for the client. uncounted are the bytes that were read since its last request was counted.
	usage     activity.Connection
	uncounted atomic.Int64
	// agent is the beginning of the last request's User-Agent.
	agent string
}

func (c *boundConn) Read(b []byte) (n int, err error) {
	if c.buffered == nil {
		n, err = c.Conn.Read(b)
	} else {
		n, err = c.buffered.Read(b)
	}
	c.uncounted.Add(int64(n))
	return n, err
}

func (c *boundConn) Write(b []byte) (int, error) {
	c.usage.Counters().Add(activity.BytesOut, len(b))
	return c.Conn.Write(b)
}

func (c *boundConn) Close() error {
	c.usage.Close()
	c.verified()
	defer c.release()
	return c.Conn.Close()
}

// displace closes the connection to make room for another one.
func (c *boundConn) displace() {
	_ = c.Conn.Close()
	c.release()
	c.cancel()
}

// CloseWrite closes the sending direction. http.Server uses it after an answer to a request that it has not read whole: if it
// closed both, the client could get a connection reset, and not the answer.
func (c *boundConn) CloseWrite() error {
	if halfCloser, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return halfCloser.CloseWrite()
	}
	return errors.ErrUnsupported
}

// verified records that the client has logged in, or need not.
func (c *boundConn) verified() { c.connections.Remove(c.waiting) }

type connKey struct{}

func withoutTLS(conn net.Conn) net.Conn {
	if encrypted, ok := conn.(*tls.Conn); ok {
		return encrypted.NetConn()
	}
	return conn
}

// withConn adds a connection to the context of its requests.
func withConn(ctx context.Context, conn net.Conn) context.Context {
	conn = withoutTLS(conn)
	if c, ok := conn.(*boundConn); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithCancel(ctx)
		context.AfterFunc(c.ctx, cancel)
	}
	return context.WithValue(ctx, connKey{}, conn)
}

// connectionVerified records that a client has logged in with a request, or need not.
func connectionVerified(q *http.Request) {
	if c, ok := q.Context().Value(connKey{}).(*boundConn); ok {
		c.verified()
	}
}
