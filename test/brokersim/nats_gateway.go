package brokersim

import (
	"bytes"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"
)

// natsGateway is the product's own gateway for NATS clients, in one process of a node. Its goroutines read from
// gatewayConns. Each of them handles what it has read before it reads again, and the simulation waits meanwhile. So
// only one goroutine uses the node's actors at a time.
type natsGateway struct {
	opened  bool
	started atomic.Bool   // ServeNATS has returned
	ended   chan struct{} // closed when the process ends
	over    chan struct{} // closed when the gateway's goroutines have ended
}

// gatewayPoll is the interval at which a new process is checked until it accepts clients.
const gatewayPoll = 10 * time.Millisecond

// serveNATS starts the NATS server of a process.
func (n *node) serveNATS() {
	n.nats = &natsServer{
		node: n, life: n.life, heard: map[string]func(string, []byte){},
		gateway: natsGateway{ended: make(chan struct{}), over: make(chan struct{})},
	}
	n.cluster.guests.servers = append(n.cluster.guests.servers, n.nats)
	if !n.life.dead {
		n.nats.listen(true)
		n.nats.open()
	}
}

// listen makes the server accept NATS clients, or stops that.
func (s *natsServer) listen(on bool) {
	g := s.node.cluster.guests
	g.mu.Lock()
	defer g.mu.Unlock()
	address := s.node.cluster.natsAddresses()[s.node.id-1]
	if delete(g.listening, address); on {
		g.listening[address] = s
	}
}

// open starts the gateway as soon as the process accepts clients.
func (s *natsServer) open() {
	s.node.cluster.clients.in(gatewayPoll, func() {
		s.life.do(func() {
			if _, open := s.node.inside.Kafka(); !open || s.life.stopping {
				s.open()
				return
			}
			s.gateway.opened = true
			go s.live()
			synctest.Wait()
		})
	})
}

// live runs the gateway until the process ends.
func (s *natsServer) live() {
	defer close(s.gateway.over)
	behind := s.node.inside
	if err := behind.ServeNATS(s); err != nil {
		s.node.cluster.guests.ask(0, func() {
			s.node.cluster.violated("start", "the NATS API of node %d did not open: %v", s.node.id,
				err)
		})
	}
	s.gateway.started.Store(true)
	<-s.gateway.ended
	behind.CloseNATS()
}

// hangUp closes the process's server, its connections and its gateway. It may be called twice.
func (s *natsServer) hangUp(after time.Duration) {
	select {
	case <-s.gateway.ended:
		return
	default:
	}
	s.listen(false)
	for _, n := range s.conns {
		n.end(after)
	}
	close(s.gateway.ended)
	synctest.Wait()
}

// leave waits until the gateway has ended, even if it was just being started.
func (s *natsServer) leave() {
	s.hangUp(0)
	for s.gateway.opened {
		select {
		case <-s.gateway.over:
			return
		default:
			synctest.Wait()
			s.node.cluster.guests.serve()
			s.node.cluster.clock.Advance(time.Millisecond)
		}
	}
}

// gatewayConn is the gateway's end of a connection to the server.
type gatewayConn struct {
	conn   *natsConn
	number int

	mu     sync.Mutex
	in     []byte
	first  []byte        // the greeting, which the gateway reads as soon as it has connected
	turn   bool          // the gateway may read what has arrived
	coming bool          // a turn is scheduled
	closed bool          // by the gateway
	more   chan struct{} // wakes Read; has a buffer of one
}

var _ net.Conn = (*gatewayConn)(nil)

// InProcessConn implements inside.NATS.
func (s *natsServer) InProcessConn() (net.Conn, error) {
	g := &gatewayConn{number: -10*int(s.node.id) - len(s.conns), first: greeting, more: make(chan struct{}, 1)}
	g.conn = s.accept(g.give, func(time.Duration) {}) // the gateway closes its connections itself
	g.conn.internal = true
	return g, nil
}

// give passes bytes to the gateway.
func (g *gatewayConn) give(p []byte) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.in = append(g.in, p...)
	g.soon()
}

// soon schedules a read, which also covers everything that arrives until then. The caller holds mu.
func (g *gatewayConn) soon() {
	if !g.coming {
		g.coming = true
		c := g.conn.server.node.cluster
		c.clients.in(c.clients.travel(), g.read)
	}
}

// read lets the gateway read what has arrived, and waits until it has handled as much as it can.
func (g *gatewayConn) read() {
	life := g.conn.server.life
	g.mu.Lock()
	g.coming = false
	if life.paused && !life.dead {
		g.soon()
		g.mu.Unlock()
		return
	}
	for !g.turn { // see take
		g.turn = true
		g.mu.Unlock()
		g.rouse()
		synctest.Wait()
		g.mu.Lock()
	}
	defer g.mu.Unlock()
	if g.turn = false; len(g.in) > 0 && !g.closed {
		g.soon()
	}
}

func (g *gatewayConn) rouse() {
	select {
	case g.more <- struct{}{}:
	default:
	}
}

// Read implements net.Conn.
func (g *gatewayConn) Read(p []byte) (int, error) {
	for {
		if n, err := g.take(p); n > 0 || err != nil {
			return n, err
		}
		<-g.more
	}
}

func (g *gatewayConn) take(p []byte) (n int, err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.closed:
		return 0, io.EOF
	case len(g.first) > 0:
		n = copy(p, g.first)
		g.first = g.first[n:]
	case g.turn:
		n = copy(p, g.in)
		// A response wakes the goroutine that starts the gateway, which must not run beside the next request. So each line is a turn.
		if end := bytes.IndexByte(p[:n], '\n'); end >= 0 && !g.conn.server.gateway.started.Load() {
			n, g.turn = end+1, false
		}
		g.in = g.in[n:]
	}
	return n, nil
}

// Write implements net.Conn.
func (g *gatewayConn) Write(p []byte) (int, error) {
	own := append([]byte(nil), p...)
	g.conn.server.node.cluster.guests.ask(g.number, func() { g.conn.hear(own) })
	return len(p), nil
}

// Close implements net.Conn.
func (g *gatewayConn) Close() error {
	g.mu.Lock()
	g.closed = true
	g.mu.Unlock()
	g.rouse()
	return nil
}

// LocalAddr, RemoteAddr and the deadlines implement net.Conn. The gateway does not use them.
func (*gatewayConn) LocalAddr() net.Addr              { return address("gateway") }
func (*gatewayConn) RemoteAddr() net.Addr             { return address("server") }
func (*gatewayConn) SetDeadline(time.Time) error      { return nil }
func (*gatewayConn) SetReadDeadline(time.Time) error  { return nil }
func (*gatewayConn) SetWriteDeadline(time.Time) error { return nil }
