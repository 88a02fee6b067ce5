package sim_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// balancer is the state of the load balancer in front of one client.
type balancer struct {
	// moves counts how often it has closed the client's connections in order to send it elsewhere.
	moves int
	// hidesDisconnects keeps a connection to the node open after the client has closed it, as HAProxy does while it waits for a response.
	hidesDisconnects bool
	// refuses rejects new connections. It is set when the client sends the request of refusesAt, unless that is nil.
	refuses   bool
	refusesAt *transactionStep
	conns     []net.Conn
}

// transactionStep is a request of a transaction, as Kafka's protocol numbers it and as a NATS message shows it.
type transactionStep struct {
	name  string
	key   kmsg.Key
	words string
}

var transactionSteps = []transactionStep{
	{"publishes", kmsg.Produce, protocol.PublishSubject(outputTopic)},
	{"commits its offsets", kmsg.TxnOffsetCommit, protocol.GroupSubject(dayGroup, protocol.VerbCommit)},
	{"ends a transaction", kmsg.EndTxn, protocol.AdminSubject("end-transaction")},
}

func (s *transactionStep) isIn(written []byte) bool {
	isKafka := len(written) >= 6 && int(binary.BigEndian.Uint32(written)) == len(written)-4
	return isKafka && kmsg.Key(binary.BigEndian.Uint16(written[4:])) == s.key || bytes.Contains(written, []byte(s.words))
}

// beginRefusal closes the client's connections, and refuses new ones.
func (c *dayClient) beginRefusal() {
	c.day.locked(func() { c.balancer.refuses, c.balancer.refusesAt = true, nil })
	c.closeConnections()
}

func (c *dayClient) closeConnections() {
	var conns []net.Conn
	c.day.locked(func() { conns, c.balancer.conns = c.balancer.conns, nil })
	for _, conn := range conns {
		conn.Close()
	}
}

// leavesCutOffNodes reports whether the day's balancers use the probe that fails at any cut-off node, and not that of the chart.
func leavesCutOffNodes(p dayPlan) bool { return !p.oneIn(3, "probe of the chart") }

func (p dayPlan) probe() string {
	if leavesCutOffNodes(p) {
		return "/readyz?scope=node&cut-off=unready"
	}
	return "/readyz?scope=node&minority=unready"
}

// hiddenFor is how long a node does not learn of a hidden disconnect.
const hiddenFor = 30 * time.Second

// preferredNode returns the index of the node to which the client connects first. It changes when the balancer moves the client.
func (c *dayClient) preferredNode() (index int) {
	c.day.locked(func() { index = (c.plan.draw(c.plan.nodes(), "node of "+c.Name) + c.balancer.moves) % c.plan.nodes() })
	return index
}

// throughBalancer returns a dialer whose connections pass the client's balancer.
func (c *dayClient) throughBalancer(dial client.Dialer) client.Dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := c.connect(ctx, dial, network, address)
		if err != nil && ctx.Err() == nil && c.plan.has(forwarder) { // such as a sidecar, which accepts before it knows more
			near, far := net.Pipe()
			return closedByPeer{near}, far.Close()
		}
		return conn, err
	}
}

// closedByPeer is like a socket that the other side has closed: only a read tells.
type closedByPeer struct{ net.Conn }

func (closedByPeer) Write(p []byte) (int, error)      { return len(p), nil }
func (closedByPeer) SetDeadline(time.Time) error      { return nil }
func (closedByPeer) SetReadDeadline(time.Time) error  { return nil }
func (closedByPeer) SetWriteDeadline(time.Time) error { return nil }

func (c *dayClient) connect(ctx context.Context, dial client.Dialer, network, address string) (net.Conn, error) {
	visit, refuses := &nodeVisit{span: instant(c.day.now())}, false
	_, _ = fmt.Sscanf(address, "node%d", &visit.node) // another address leads to no node
	c.day.locked(func() { c.seen.visits, refuses = append(c.seen.visits, visit), c.balancer.refuses })
	if refuses {
		return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	}
	conn, err := dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	c.day.locked(func() { c.balancer.conns, visit.to = append(c.balancer.conns, conn), never })
	return &balancedConn{Conn: conn, client: c, visit: visit}, nil
}

type balancedConn struct {
	net.Conn
	client *dayClient
	visit  *nodeVisit
	closed atomic.Bool
}

func (b *balancedConn) Close() error {
	var hides bool
	b.client.day.locked(func() { hides, b.visit.to = b.client.balancer.hidesDisconnects, min(b.visit.to, b.client.day.now()) })
	if !hides {
		return b.Conn.Close()
	}
	b.closed.Store(true)
	time.AfterFunc(hiddenFor, func() { _ = b.Conn.Close() }) // a pipe closes without an error
	return b.Conn.SetDeadline(time.Now())                    // ends the client's reads and writes
}

func (b *balancedConn) Read(p []byte) (int, error) { return b.unlessClosed(b.Conn.Read, p) }

func (b *balancedConn) Write(p []byte) (int, error) {
	var step *transactionStep
	b.client.day.locked(func() { step = b.client.balancer.refusesAt })
	switch {
	case step == nil || !step.isIn(p):
	case b.client.plan.oneIn(2, "refused request arrives"):
		defer b.client.beginRefusal()
	default:
		b.client.beginRefusal()
	}
	return b.unlessClosed(b.Conn.Write, p)
}

func (b *balancedConn) unlessClosed(transfer func([]byte) (int, error), p []byte) (n int, err error) {
	if !b.closed.Load() {
		n, err = transfer(p)
	}
	if b.closed.Load() {
		return 0, net.ErrClosed
	}
	return n, err
}
