package peerlink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/loglimit"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/unverified"
)

// Links manages a node's links to all other nodes. It is safe for concurrent use.
type Links struct {
	o        Options
	handlers [256]func(from msg.NodeID, payload []byte)
	// ctx is cancelled by Close.
	ctx   context.Context
	close context.CancelFunc
	// running counts the goroutines of peers and of handshakes.
	running sync.WaitGroup
	// unverified holds the accepted connections without a valid greeting. handshakes has an element for each of the others
	// whose handshake or request is not finished.
	unverified *unverified.Set
	handshakes chan struct{}
	// tunnels counts the connections that this node relays.
	tunnels atomic.Int64
	// sessions is the number of the last session that this node dialed.
	sessions atomic.Uint64
	cluster  atomic.Pointer[string]
	limited  *loglimit.Limiter

	mu    sync.RWMutex
	peers map[msg.NodeID]*peer
}

// DefaultQueueBytes is the default of Options.QueueBytes.
const DefaultQueueBytes = 16 << 20

// New returns Links without any peers.
func New(o Options) *Links {
	if o.QueueBytes == 0 {
		o.QueueBytes = DefaultQueueBytes
	}
	if o.PingInterval == 0 {
		o.PingInterval = msg.Tick
	}
	if o.DeadAfter == 0 {
		o.DeadAfter = msg.LinkTimeout
	}
	l := &Links{
		o: o, unverified: unverified.New(maxHandshakes, maxHandshakes/2), handshakes: make(chan struct{}, maxHandshakes),
		peers: map[msg.NodeID]*peer{}, limited: loglimit.New(o.Log, o.Clock),
	}
	l.ctx, l.close = context.WithCancel(context.Background())
	l.cluster.Store(&o.Self.Cluster)
	return l
}

// SetCluster sets the id of the node's cluster once it has founded or joined one. Before that, links are refused and
// only the requests of Ask are answered.
func (l *Links) SetCluster(id string) { l.cluster.Store(&id) }

func (l *Links) self() Identity {
	id := l.o.Self
	id.Cluster = *l.cluster.Load()
	return id
}

// Handle registers f for all frames of kind k. Call it before Serve and Connect. f owns the payload. While f runs, no
// other frame of that peer and lane is handled, and TCP flow control slows down the sender; on the urgent lane, pings
// are not answered either. Handle panics if the kind already has a handler: a second one would silently take the first
// one's frames.
func (l *Links) Handle(k Kind, f func(from msg.NodeID, payload []byte)) {
	if l.handlers[k] != nil {
		panic(fmt.Sprintf("link: frames of kind %d have a handler already", k))
	}
	l.handlers[k] = f
}

// Connect maintains a link to a node at the given address. Another call changes the address but keeps an existing link.
func (l *Links) Connect(node msg.NodeID, at msg.Endpoint) {
	if node == l.o.Self.Node || node < 0 {
		return
	}
	if p, err := l.peer(node); err == nil {
		p.setAddress(at)
		p.release()
	}
}

// Disconnect closes the link to a node and stops dialing it. If that node dials this one, Admit decides.
func (l *Links) Disconnect(node msg.NodeID) {
	if p := l.find(node); p != nil {
		p.disconnect(errDisconnected, false)
	}
}

// Send sends one frame whose payload is the concatenation of the pieces. The pieces must not be modified afterwards.
// Send never waits for the network: it queues the frame, or writes it at once if that does not block. It returns false
// if there is no link or the queue is full. True does not guarantee delivery: frames in flight are lost when the link
// breaks.
func (l *Links) Send(to msg.NodeID, lane Lane, k Kind, payload ...[]byte) bool {
	p := l.find(to)
	if p == nil {
		return false
	}
	s := p.live.Load()
	f := newFrame(k, payload)
	if s == nil || f.length > maxPayload[lane] || !s.lanes[lane].send(f) {
		return false
	}
	p.sent.Add(uint64(frameHead + f.length))
	return true
}

// Echo returns the time at which the last answered ping to a node was sent, with a monotonic clock reading. It is zero
// while there is no link.
func (l *Links) Echo(node msg.NodeID) time.Time {
	if s := l.Session(node); s != nil {
		return s.Echo()
	}
	return time.Time{}
}

// RoundTrip returns the shortest round trip of the recent pings to a node, which reflects its distance and not its load. It is 0 while
// there is no link.
func (l *Links) RoundTrip(node msg.NodeID) time.Duration {
	if p := l.find(node); p != nil {
		if s := p.live.Load(); s != nil {
			return s.keepalive.shortestTrip()
		}
	}
	return 0
}

// Behind reports whether this node handles the urgent frames of a peer more slowly than they arrive. Pings are then late in both
// directions, and the network is not the cause.
func (l *Links) Behind() bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for _, p := range l.peers {
		if s := p.live.Load(); s != nil && s.keepalive.isBehind() {
			return true
		}
	}
	return false
}

// Secured reports whether there is a link to a node that uses TLS.
func (l *Links) Secured(node msg.NodeID) bool {
	p := l.find(node)
	if p == nil {
		return false
	}
	s := p.live.Load()
	return s != nil && s.secured()
}

// Peers returns the state of all links, sorted by node.
func (l *Links) Peers() []PeerStatus {
	l.mu.RLock()
	peers := make([]*peer, 0, len(l.peers))
	for _, p := range l.peers {
		peers = append(peers, p)
	}
	l.mu.RUnlock()
	all := make([]PeerStatus, len(peers))
	for i, p := range peers {
		all[i] = p.status()
	}
	slices.SortFunc(all, func(a, b PeerStatus) int { return int(a.Node - b.Node) })
	return all
}

// Close closes all links and waits until their goroutines have ended.
func (l *Links) Close() {
	l.mu.Lock()
	l.close()
	for _, p := range l.peers {
		p.disconnect(errClosed, true)
	}
	l.mu.Unlock()
	l.running.Wait()
}

func (l *Links) find(node msg.NodeID) *peer {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.peers[node]
}

var errClosed = errors.New("the node is stopping")

// peer returns the peer for a node, and creates it if necessary. The caller must call release on it.
func (l *Links) peer(node msg.NodeID) (*peer, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx.Err() != nil {
		return nil, errClosed
	}
	p := l.peers[node]
	if p == nil {
		p = &peer{links: l, node: node, accepted: make(chan *session, 1), wake: make(chan struct{}, 1), since: l.o.Clock.Now()}
		l.peers[node] = p
		defer l.running.Go(p.maintain)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.callers++
	return p, nil
}

// forget removes a peer that is no longer needed, and reports whether it did.
func (l *Links) forget(p *peer) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !p.isRemovable() {
		return false
	}
	delete(l.peers, p.node)
	return true
}

// after returns a channel that receives one value after d.
func (l *Links) after(d time.Duration) (due <-chan struct{}, stop func() bool) {
	c := make(chan struct{}, 1)
	return c, l.o.Clock.AfterFunc(d, func() { c <- struct{}{} }).Stop
}
