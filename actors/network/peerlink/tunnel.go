package peerlink

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// OpenTunnel opens a connection to another listener of a node. It asks the node via, which may be the same one, to dial
// it and to copy bytes between the two connections. Options.DialTunnel of that node determines the listener.
func (l *Links) OpenTunnel(ctx context.Context, via, to msg.NodeID) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	p := l.find(via)
	if p == nil {
		return nil, fmt.Errorf("reaching node %d through node %d: there is no link to that one", to, via)
	}
	p.mu.Lock()
	at := p.at
	p.mu.Unlock()
	c, err := l.connect(ctx, address(at))
	if err != nil {
		return nil, fmt.Errorf("reaching node %d through node %d: %w", to, via, err)
	}
	stop := context.AfterFunc(ctx, func() { _ = c.raw.Close() })
	_, err = c.Write(appendGreeting(nil, tunnel, greeting{Identity: l.self(), To: to}))
	if err == nil {
		_, _, err = readGreeting(c, welcome)
	}
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if err != nil {
		_ = c.raw.Close()
		return nil, fmt.Errorf("reaching node %d through node %d: %w", to, via, err)
	}
	return c, nil
}

// maxTunnels is the maximum number of connections relayed at a time. The bus needs a few for each node.
const maxTunnels = 256

// serveTunnel dials the target of a requested tunnel, and joins the two connections.
func (l *Links) serveTunnel(c connection, g greeting) {
	if l.tunnels.Add(1) > maxTunnels {
		l.tunnels.Add(-1)
		l.refuse(c, g, temporaryRefusal("this node passes on enough"))
		return
	}
	far, err := l.dialTunnel(&g, c.secured())
	if err != nil {
		l.tunnels.Add(-1)
		l.refuse(c, g, err)
		return
	}
	_ = c.raw.SetWriteDeadline(l.o.Clock.Now().Add(handshakeTimeout))
	_, err = c.Write(appendGreeting(nil, welcome, greeting{Identity: l.self(), To: g.Node}))
	_ = c.raw.SetWriteDeadline(time.Time{})
	if err != nil {
		_ = c.raw.Close() // Join then ends at once
	}
	l.running.Go(func() { // a new goroutine, as the current one counts against maxHandshakes
		defer l.tunnels.Add(-1)
		Join(l.ctx, c, far)
	})
}

func (l *Links) dialTunnel(g *greeting, secured bool) (net.Conn, error) {
	self := l.self()
	switch {
	case self.Cluster == "" || g.Cluster != self.Cluster:
		return nil, fmt.Errorf("this node belongs to cluster %q, not to %q", self.Cluster, g.Cluster)
	case l.o.DialTunnel == nil:
		return nil, errors.New("this node passes nothing on")
	}
	if err := l.admit(g.Identity); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(l.ctx, handshakeTimeout)
	defer cancel()
	far, err := l.o.DialTunnel(ctx, g.To, secured)
	if err != nil {
		return nil, temporaryRefusal(err.Error())
	}
	return far, nil
}

// Join copies bytes between two connections in both directions until one of them ends or ctx is cancelled, and closes
// both.
func Join(ctx context.Context, one, other net.Conn) {
	end := func() { _, _ = one.Close(), other.Close() }
	defer context.AfterFunc(ctx, end)()
	var both sync.WaitGroup
	for _, direction := range [][2]net.Conn{{one, other}, {other, one}} {
		both.Go(func() {
			defer end()
			_, _ = io.Copy(direction[0], direction[1])
		})
	}
	both.Wait()
}
