package brokersim

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"
)

// httpPort is the port on which every node listens for HTTP clients.
const httpPort = 8080

// httpListeners has the *httpListener of each *life that serves HTTP.
var httpListeners sync.Map

// ListenHTTP makes each process serve the product's HTTP endpoint from its start, and returns the nodes' URLs. Clients connect with
// Machine.DialHTTP.
func (c *Cluster) ListenHTTP() (urls []string) {
	c.allowGoroutines()
	for _, n := range c.nodes {
		urls = append(urls, "http://"+n.httpAddress())
		if c.atStart == nil && !n.life.dead {
			n.serveHTTP()
		}
	}
	c.atStart = (*node).serveHTTP
	return urls
}

// HTTPAddress returns a node's address for HTTP clients.
func (c *Cluster) HTTPAddress(id int) string { return c.node(id).httpAddress() }

func (n *node) httpAddress() string { return fmt.Sprint(n.endpoint().Host, ":", httpPort) }

func (n *node) serveHTTP() {
	p := n.process
	l := &httpListener{backlog: make(chan net.Conn, 1000), closed: make(chan struct{})}
	httpListeners.Store(p.life, l)
	p.inside.ListenHTTP(l)
	p.life.atEnd = append(p.life.atEnd, func() {
		httpListeners.Delete(p.life)
		go p.inside.CloseHTTP()
	})
	p.openBroker()
}

// openBroker opens the broker as soon as the process is up to date. Otherwise only a Kafka client would.
func (p *process) openBroker() {
	if p.life.stopping || p.life.dead {
		return
	}
	if _, open := p.inside.Kafka(); !open {
		p.clock.AfterFunc(gatewayPoll, p.openBroker)
	}
}

// httpListener is a process's listening socket.
type httpListener struct {
	backlog chan net.Conn
	closed  chan struct{}
	close   sync.Once
}

func (l *httpListener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.backlog:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *httpListener) Close() error {
	l.close.Do(func() { close(l.closed) })
	return nil
}

func (*httpListener) Addr() net.Addr { return address("http") }

// loopbackConn seems to come from the node's own machine, which may use /admin.
type loopbackConn struct{ net.Conn }

func (loopbackConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1} }

// DialHTTP is Dial for the addresses of ListenHTTP. A paused process accepts connections, as its kernel does, and reads nothing.
func (m *Machine) DialHTTP(ctx context.Context, network, host string) (net.Conn, error) {
	m.AwaitResume(ctx)
	v, theirs, err := m.visit()
	if err == nil {
		dialed := make(chan error, 1)
		c := m.guests.cluster
		m.guests.ask(v.number, func() { c.clients.in(2*c.clients.travel(), func() { dialed <- v.connectHTTP(host) }) })
		select {
		case err = <-dialed:
		case <-ctx.Done():
			err = ctx.Err()
		}
		if err == nil {
			return theirs, nil
		}
		theirs.Close()
	}
	return nil, &net.OpError{Op: "dial", Net: network, Addr: address(host), Err: err}
}

// connectHTTP joins a guest's pipe to one that the node's server accepts.
func (v *visit) connectHTTP(host string) error {
	c := v.guests.cluster
	at := slices.IndexFunc(c.nodes, func(n *node) bool { return n.httpAddress() == host })
	if at < 0 {
		return errNoNode
	}
	life := c.nodes[at].life
	found, listens := httpListeners.Load(life)
	if !listens {
		return errRefused
	}
	l := found.(*httpListener)
	select {
	case <-l.closed:
		return errRefused
	default:
	}
	servers, ours := net.Pipe()
	l.backlog <- loopbackConn{servers}
	atClient := func(isData bool, pass func()) { v.machine.carry(isData, pass) }
	atNode := func(_ bool, pass func()) { life.do(pass) }
	requests, responses := newFlow(c, atClient, atNode), newFlow(c, atNode, atClient)
	requests.start(v.pipe, ours)
	responses.start(ours, v.pipe)
	life.atEnd = append(life.atEnd, func() {
		servers.Close()
		requests.abandon()
		responses.send(nil)
	})
	return nil
}

// flowWindow is how many writes can be on their way, or unread, before the writer blocks. A server writes 4 KiB at a time.
const flowWindow = 16

// flow is one direction of a TCP connection, between two pipes.
type flow struct {
	cluster *Cluster
	// leave and enter pass bytes, or the end, through the sender's and the receiver's machine, which may hold them back.
	leave, enter func(isData bool, pass func())
	window       chan struct{}
	arrived      chan []byte // nil is the end
	// abandoned is closed when nothing more is written to the receiver.
	abandoned chan struct{}
	abandon   func()
	// last is when the last bytes arrive, and ended is true once the end is on its way. Only the simulation's goroutine uses them.
	last  time.Duration
	ended bool
}

func newFlow(c *Cluster, leave, enter func(bool, func())) *flow {
	f := &flow{cluster: c, leave: leave, enter: enter, window: make(chan struct{}, flowWindow),
		arrived: make(chan []byte, flowWindow+1), abandoned: make(chan struct{})}
	f.abandon = sync.OnceFunc(func() { close(f.abandoned) })
	return f
}

func (f *flow) start(from, to net.Conn) {
	go f.read(from)
	go f.write(to)
	f.cluster.t.Cleanup(func() {
		f.abandon()
		from.Close()
	})
}

func (f *flow) read(from net.Conn) {
	buffer := make([]byte, 8<<10)
	for {
		select {
		case f.window <- struct{}{}:
		case <-f.abandoned:
			return
		}
		n, err := from.Read(buffer)
		var p []byte
		if err == nil {
			p = slices.Clone(buffer[:n])
		}
		f.cluster.inbox.add(func() { f.leave(p != nil, func() { f.send(p) }) })
		if err != nil {
			return
		}
	}
}

// send lets bytes travel, or with nil the end of the flow.
func (f *flow) send(p []byte) {
	if f.ended {
		return
	}
	c := f.cluster
	f.ended, f.last = p == nil, max(f.last, c.Now()+c.clients.travel())
	c.clients.in(f.last-c.Now(), func() { f.enter(p != nil, func() { f.arrived <- p }) })
}

func (f *flow) write(to net.Conn) {
	defer f.abandon()
	for {
		select {
		case p := <-f.arrived:
			if p == nil {
				to.Close()
				return
			}
			_, _ = to.Write(p) // a receiver that has closed its end has sent that end the other way
			<-f.window
		case <-f.abandoned:
			return
		}
	}
}

// HTTPClient returns a client on this machine.
func (m *Machine) HTTPClient() *http.Client {
	return &http.Client{Transport: &http.Transport{DialContext: m.DialHTTP}}
}
