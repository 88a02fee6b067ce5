package peerlink

import (
	"context"
	"net"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/troupe/troupe/test/tcpproxy"
)

// linkedInVirtualTime is like linked, for links that expire. They run over pipes in virtual time, where a busy machine breaks none.
func linkedInVirtualTime(t *testing.T, test func(t *testing.T, a, b *node, p *tcpproxy.Proxy), change ...func(*Options)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		m := &memoryNetwork{}
		change = append(change, expires, func(o *Options) { o.Dial = m.dial })
		a, b := startOn(t, options(1, change...), m.listen()), startOn(t, options(2, change...), m.listen())
		p := tcpproxy.StartOn(t, m.listen(), func() (net.Conn, error) { return m.dial(t.Context(), "tcp", b.listener.Addr().String()) })
		connectOver(t, p, a, b)
		test(t, a, b, p)
	})
}

// memoryNetwork connects listeners with pipes.
type memoryNetwork struct {
	listeners sync.Map // by address
	ports     int
}

func (m *memoryNetwork) listen() net.Listener {
	m.ports++
	l := &memoryListener{address: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: m.ports}, dialed: make(chan net.Conn)}
	l.open, l.close = context.WithCancel(context.Background())
	m.listeners.Store(l.address.String(), l)
	return l
}

func (m *memoryNetwork) dial(ctx context.Context, _, address string) (net.Conn, error) {
	found, ok := m.listeners.Load(address)
	if !ok {
		return nil, syscall.ECONNREFUSED
	}
	l := found.(*memoryListener)
	near, far := net.Pipe()
	select {
	case l.dialed <- far:
		return near, nil
	case <-l.open.Done():
		return nil, syscall.ECONNREFUSED
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

type memoryListener struct {
	address net.Addr
	dialed  chan net.Conn
	open    context.Context
	close   func()
}

func (l *memoryListener) Addr() net.Addr { return l.address }

func (l *memoryListener) Close() error {
	l.close()
	return nil
}

func (l *memoryListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.dialed:
		return c, nil
	case <-l.open.Done():
		return nil, net.ErrClosed
	}
}
