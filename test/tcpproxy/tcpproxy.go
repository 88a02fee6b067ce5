// Package tcpproxy forwards connections, and can cut, delay or corrupt them like a network. It serves this repository's tests and is not
// part of the public API.
package tcpproxy

import (
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// Proxy forwards the connections of one listener until its test ends.
type Proxy struct {
	Listener net.Listener
	// Forth is the way from who dials to who listens, and Back the other.
	Forth, Back Way
	// While Dead is set, new connections are accepted and nothing comes of them.
	Dead atomic.Bool
	// Accepted counts connections.
	Accepted atomic.Int32

	dial    func() (net.Conn, error)
	running sync.WaitGroup
	mu      sync.Mutex
	pipes   []net.Conn
}

// Way has the faults of one direction.
type Way struct {
	Mute  atomic.Bool  // bytes vanish
	Cut   atomic.Bool  // bytes vanish, and so does the end of the connection
	Stall atomic.Bool  // bytes are not read
	Flip  atomic.Bool  // one bit of the next bytes is flipped
	Delay atomic.Int64 // nanoseconds
}

// Start forwards from a free loopback port to an address.
func Start(t testing.TB, target string) *Proxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return StartOn(t, listener, func() (net.Conn, error) { return net.Dial("tcp", target) })
}

// StartOn forwards from a listener to what dial connects. With pipes, it works in a bubble of testing/synctest.
func StartOn(t testing.TB, listener net.Listener, dial func() (net.Conn, error)) *Proxy {
	p := &Proxy{Listener: listener, dial: dial}
	served := make(chan struct{})
	go func() { p.serve(); close(served) }()
	t.Cleanup(func() {
		_ = listener.Close()
		<-served
		p.Forth.Stall.Store(false)
		p.Back.Stall.Store(false)
		p.Reset()
		p.running.Wait()
	})
	return p
}

// Address returns the address of the listener.
func (p *Proxy) Address() string { return p.Listener.Addr().String() }

func (p *Proxy) serve() {
	for {
		in, err := p.Listener.Accept()
		if err != nil {
			return
		}
		p.Accepted.Add(1)
		p.keep(in)
		if p.Dead.Load() {
			continue
		}
		out, err := p.dial()
		if err != nil {
			_ = in.Close()
			continue
		}
		p.keep(out)
		p.running.Go(func() { p.carry(in, out, &p.Forth) })
		p.running.Go(func() { p.carry(out, in, &p.Back) })
	}
}

func (p *Proxy) keep(c net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.pipes = append(p.pipes, c)
}

func (p *Proxy) carry(from, to net.Conn, w *Way) {
	b := make([]byte, 64<<10)
	for {
		for w.Stall.Load() {
			if from.SetReadDeadline(time.Time{}) != nil { // it is closed
				return
			}
			time.Sleep(time.Millisecond)
		}
		_ = from.SetReadDeadline(time.Now().Add(5 * time.Millisecond))
		n, err := from.Read(b)
		if ne, ok := err.(net.Error); ok && ne.Timeout() {
			continue
		}
		if n > 0 && !w.Cut.Load() && !w.Mute.Load() {
			time.Sleep(time.Duration(w.Delay.Load()))
			if w.Flip.CompareAndSwap(true, false) {
				b[n-1] ^= 4
			}
			if _, err := to.Write(b[:n]); err != nil {
				_ = from.Close()
				return
			}
		}
		if err != nil {
			if w.Cut.Load() {
				return
			}
			_ = to.Close()
			return
		}
	}
}

// Reset breaks every connection.
func (p *Proxy) Reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.pipes {
		_ = c.Close()
	}
	p.pipes = nil
}
