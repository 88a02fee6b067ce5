package sim_test

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/gateway/client"
)

// balancer is the state of the load balancer in front of one client.
type balancer struct {
	// moves counts how often it has closed the client's connections in order to send it elsewhere.
	moves int
	// hidesDisconnects keeps a connection to the node open after the client has closed it, as HAProxy does while it waits for a response.
	hidesDisconnects bool
}

// leavesCutOffNodes reports whether the day's balancers use the probe that fails at a cut-off node, and not that of the chart.
func leavesCutOffNodes(p dayPlan) bool { return !p.oneIn(3, "probe of the chart") }

func (p dayPlan) probe() string {
	if leavesCutOffNodes(p) {
		return "/readyz?scope=node&cut-off=unready"
	}
	return "/readyz?scope=node"
}

// hiddenFor is how long a node does not learn of a hidden disconnect.
const hiddenFor = 30 * time.Second

// preferredNode returns the index of the node to which the client connects first. It changes when the balancer moves the client.
func (c *dayClient) preferredNode() (index int) {
	c.day.locked(func() { index = (c.plan.draw(dayNodes, "node of "+c.Name) + c.balancer.moves) % dayNodes })
	return index
}

// throughBalancer returns a dialer whose connections pass the client's balancer.
func (c *dayClient) throughBalancer(dial client.Dialer) client.Dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &balancedConn{Conn: conn, client: c}, nil
	}
}

type balancedConn struct {
	net.Conn
	client *dayClient
	closed atomic.Bool
}

func (b *balancedConn) Close() error {
	var hides bool
	b.client.day.locked(func() { hides = b.client.balancer.hidesDisconnects })
	if !hides {
		return b.Conn.Close()
	}
	b.closed.Store(true)
	time.AfterFunc(hiddenFor, func() { _ = b.Conn.Close() }) // a pipe closes without an error
	return b.Conn.SetDeadline(time.Now())                    // ends the client's reads and writes
}

func (b *balancedConn) Read(p []byte) (int, error)  { return b.unlessClosed(b.Conn.Read, p) }
func (b *balancedConn) Write(p []byte) (int, error) { return b.unlessClosed(b.Conn.Write, p) }

func (b *balancedConn) unlessClosed(transfer func([]byte) (int, error), p []byte) (n int, err error) {
	if !b.closed.Load() {
		n, err = transfer(p)
	}
	if b.closed.Load() {
		return 0, net.ErrClosed
	}
	return n, err
}
