package cluster

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// way is the direction from one node to another.
type way struct{ from, to msg.NodeID }

// delay is added to everything that is sent: by, plus a random time of up to jitter.
type delay struct{ by, jitter time.Duration }

// wires holds the proxies between nodes, and the faults that they apply.
type wires struct {
	mu     sync.Mutex
	cut    map[way]bool
	silent map[way]bool
	// refused are the directions in which everything is answered with a reset instead of being delivered.
	refused map[way]bool
	delay   map[way]delay
	// blocked are the addresses to which no proxy connects.
	blocked map[string]bool
	// distance is added to every delay. It never changes.
	distance time.Duration
	// bandwidth is in bytes per second, for each connection. 0 means no limit.
	bandwidth map[way]int
	// changed is closed and replaced whenever one of the fields above changes.
	changed   chan struct{}
	closed    bool
	listeners []net.Listener
	conns     map[net.Conn]end
}

// end is one end of a proxied connection: the direction in which it was dialled, and the node at the other end.
type end struct {
	forth way
	node  msg.NodeID
}

func (w way) back() way { return way{w.to, w.from} }

func newWires() *wires {
	return &wires{
		cut: map[way]bool{}, silent: map[way]bool{}, refused: map[way]bool{}, delay: map[way]delay{},
		blocked: map[string]bool{}, bandwidth: map[way]int{}, changed: make(chan struct{}), conns: map[net.Conn]end{},
	}
}

// lay opens a proxy through which one node reaches an address of another, and returns the proxy's address.
func (w *wires) lay(t testing.TB, from, to msg.NodeID, address string) string {
	t.Helper()
	return w.layAt(t, "127.0.0.1:0", from, to, address)
}

// layAt is lay for a proxy that listens at a certain address.
func (w *wires) layAt(t testing.TB, proxy string, from, to msg.NodeID, address string) string {
	t.Helper()
	l, err := net.Listen("tcp", proxy)
	// A child that another test forks holds the socket with which the port was tried, until it runs its program.
	for tries := 0; errors.Is(err, syscall.EADDRINUSE) && tries < 1000; tries++ {
		time.Sleep(10 * time.Millisecond)
		l, err = net.Listen("tcp", proxy)
	}
	if err != nil {
		t.Fatal(err)
	}
	w.mu.Lock()
	w.listeners = append(w.listeners, l)
	w.mu.Unlock()
	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return
			}
			go w.join(near, way{from, to}, address)
		}
	}()
	return l.Addr().String()
}

// join copies bytes between an accepted connection and the address behind the proxy.
func (w *wires) join(near net.Conn, forth way, address string) {
	defer near.Close()
	if _, open := w.open(forth); !open { // while the link is cut the connection is accepted, but nothing is dialled, so it stays silent
		return
	}
	if w.refuses(forth) {
		reset(near)
		return
	}
	w.outlast(forth.back()) // while the answers are refused, the node that dials receives nothing
	far, err := net.DialTimeout("tcp", address, time.Second)
	if err != nil {
		return
	}
	defer far.Close()
	w.mu.Lock()
	if w.closed || w.blocked[address] {
		w.mu.Unlock()
		return
	}
	w.conns[near], w.conns[far] = end{forth, forth.from}, end{forth, forth.to}
	w.mu.Unlock()
	var both sync.WaitGroup
	both.Go(func() { w.pass(far, near, forth) })
	both.Go(func() { w.pass(near, far, forth.back()) })
	both.Wait()
	w.mu.Lock()
	delete(w.conns, near)
	delete(w.conns, far)
	w.mu.Unlock()
}

// piece holds bytes in transit, and the time at which they arrive.
type piece struct {
	bytes []byte
	due   time.Time
}

// underWay limits how many pieces are in transit in one direction.
const underWay = 256

// pass copies one direction until either end closes. While the link is cut nothing gets through, but neither end
// notices. After HalfOpen, nothing of this connection gets through any more.
func (w *wires) pass(to, from net.Conn, along way) {
	pieces := make(chan piece, underWay)
	defer close(pieces)
	go w.arrive(to, from, along, pieces)
	lost := false
	var sent time.Time // when the last piece has left, at the bandwidth
	buffer := make([]byte, 16<<10)
	for {
		n, err := from.Read(buffer)
		if n > 0 {
			later, open := w.open(along)
			if !open {
				return
			}
			if lost = lost || w.isSilent(along); !lost {
				if now := time.Now(); sent.Before(now) {
					sent = now
				}
				sent = sent.Add(w.timeToSend(along, n))
				pieces <- piece{bytes.Clone(buffer[:n]), sent.Add(later)}
			}
		}
		if err != nil {
			return
		}
	}
}

// arrive writes each piece when it is due. When either end closes, the remaining pieces are written before the other
// end is closed. If the peer of a node is refused, the node is not notified that the connection was reset.
func (w *wires) arrive(to, from net.Conn, along way, pieces <-chan piece) {
	defer to.Close()
	defer from.Close()
	defer w.outlast(along)
	defer w.outlast(along.back())
	broken := false
	for p := range pieces {
		if broken {
			continue
		}
		time.Sleep(time.Until(p.due))
		if _, err := to.Write(p.bytes); err != nil {
			broken = true
			if !w.refuses(along.back()) {
				from.Close()
			}
		}
	}
}

// open waits while the link is cut, and returns the delay of what is sent now. open is false once the proxies are
// closed.
func (w *wires) open(along way) (later time.Duration, open bool) {
	for {
		w.mu.Lock()
		cut, d, changed, closed := w.cut[along], w.delay[along], w.changed, w.closed
		w.mu.Unlock()
		if closed {
			return 0, false
		}
		if !cut {
			if d.jitter > 0 {
				d.by += rand.N(d.jitter)
			}
			return w.distance + d.by, true
		}
		<-changed
	}
}

func (w *wires) timeToSend(along way, size int) time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.bandwidth[along] <= 0 {
		return 0
	}
	return time.Duration(size) * time.Second / time.Duration(w.bandwidth[along])
}

func (w *wires) isSilent(along way) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.silent[along]
}

func (w *wires) refuses(along way) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.refused[along]
}

// outlast waits while a direction is refused.
func (w *wires) outlast(along way) {
	for {
		w.mu.Lock()
		over, changed := w.closed || !w.refused[along], w.changed
		w.mu.Unlock()
		if over {
			return
		}
		<-changed
	}
}

// refuse resets the node's ends of its connections with another node, and all connections that it makes to that node
// from now on.
func (w *wires) refuse(along way) {
	w.change(func() { w.refused[along] = true })
	w.mu.Lock()
	defer w.mu.Unlock()
	for c, e := range w.conns {
		if e.node == along.from && (e.forth == along || e.forth == along.back()) {
			reset(c)
		}
	}
}

// reset closes a connection so that the other end receives a TCP reset.
func reset(c net.Conn) {
	_ = c.(*net.TCPConn).SetLinger(0)
	c.Close()
}

// drop closes the connections that one node has made to another.
func (w *wires) drop(forth way) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for c, e := range w.conns {
		if e.forth == forth {
			c.Close()
		}
	}
}

// block closes the connections to an address, and all that are made from now on.
func (w *wires) block(address string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.blocked[address] = true
	for c := range w.conns {
		if c.RemoteAddr().String() == address {
			c.Close()
		}
	}
}

// change changes the faults and notifies the connections.
func (w *wires) change(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
	close(w.changed)
	w.changed = make(chan struct{})
}

// takeDown closes all proxies and connections.
func (w *wires) takeDown() {
	w.change(func() { w.closed = true })
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, l := range w.listeners {
		l.Close()
	}
	for c := range w.conns {
		c.Close()
	}
}
