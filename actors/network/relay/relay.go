package relay

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus/presence"
	"github.com/troupe/troupe/actors/network/peerlink"
)

// Links is the part of a node's links (*peerlink.Links) that a relay uses, and the interface that Relay itself provides.
type Links interface {
	Handle(k peerlink.Kind, f func(from msg.NodeID, payload []byte))
	Send(to msg.NodeID, lane peerlink.Lane, k peerlink.Kind, payload ...[]byte) bool
	Release(payload []byte)
	Echo(node msg.NodeID) time.Time
	RoundTrip(node msg.NodeID) time.Duration
	Session(node msg.NodeID) *peerlink.Session
}

// Options configure a Relay.
type Options struct {
	Self  msg.NodeID
	Links Links
	Clock clock.Clock
	// Up is called when a route to a node without a link has been found, Down when it is lost. If a link replaces the
	// route, neither is called. The calls come one at a time, and must not call LinkUp or LinkDown.
	Up, Down func(node msg.NodeID)
}

// Relay sends frames over the links, and over a third node to nodes without a link. It is safe for concurrent use.
type Relay struct {
	o        Options
	handlers [256]func(from msg.NodeID, payload []byte)
	// forwarders maps nodes without a link to the nodes over which they are reached. It is nearly always empty, and
	// then costs nothing per frame.
	forwarders atomic.Pointer[map[msg.NodeID]msg.NodeID]

	mu     sync.Mutex
	routes *routes
	timer  clock.Timer
	closed bool
}

var _ Links = (*Relay)(nil)

// New returns a relay. The caller must report each link that comes up or breaks, with LinkUp and LinkDown.
func New(o Options) *Relay {
	r := &Relay{o: o, routes: newRoutes(o.Self)}
	r.forwarders.Store(&map[msg.NodeID]msg.NodeID{})
	o.Links.Handle(peerlink.Neighbours, func(from msg.NodeID, payload []byte) {
		if linked, ok := presence.Decode(payload); ok {
			r.apply(func(s *routes) { s.neighboursOf(from, linked) })
		}
	})
	o.Links.Handle(peerlink.Relayed, r.handleRelayed)
	return r
}

// Close stops the beats. After it, Up and Down are not called any more.
func (r *Relay) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.closed = true
	if r.timer != nil {
		r.timer.Stop()
	}
}

// LinkUp reports a new link. It must be called before any frame of that link is handled.
func (r *Relay) LinkUp(node msg.NodeID) { r.apply(func(s *routes) { s.linkUp(node) }) }

// LinkDown reports that a link is broken. It must be called after everything else has been notified, as frames of that
// node can arrive over another node from then on.
func (r *Relay) LinkDown(node msg.NodeID) { r.apply(func(s *routes) { s.linkDown(node) }) }

// Handle implements Links: f receives both direct and relayed frames.
func (r *Relay) Handle(k peerlink.Kind, f func(from msg.NodeID, payload []byte)) {
	r.handlers[k] = f
	r.o.Links.Handle(k, f)
}

// Send implements Links.
func (r *Relay) Send(to msg.NodeID, lane peerlink.Lane, k peerlink.Kind, payload ...[]byte) bool {
	via, relayed := (*r.forwarders.Load())[to]
	if !relayed {
		return r.o.Links.Send(to, lane, k, payload...)
	}
	return r.forward(via, header{to, r.o.Self, lane, k}, payload...)
}

func (r *Relay) forward(via msg.NodeID, h header, payload ...[]byte) bool {
	return r.o.Links.Send(via, h.lane, peerlink.Relayed, append([][]byte{h.encode()}, payload...)...)
}

// Release implements Links.
func (r *Relay) Release(payload []byte) { r.o.Links.Release(payload) }

// Via returns the node over which a node without a link is reached.
func (r *Relay) Via(node msg.NodeID) (via msg.NodeID, ok bool) {
	via, ok = (*r.forwarders.Load())[node]
	return via, ok
}

// Echo implements Links. It is zero for a node without a link, as pings are not relayed.
func (r *Relay) Echo(node msg.NodeID) time.Time { return r.o.Links.Echo(node) }

// RoundTrip implements Links. It is 0 for a node without a link.
func (r *Relay) RoundTrip(node msg.NodeID) time.Duration { return r.o.Links.RoundTrip(node) }

// Session implements Links. It is nil for a node without a link.
func (r *Relay) Session(node msg.NodeID) *peerlink.Session { return r.o.Links.Session(node) }

// handleRelayed handles a relayed frame from a neighbour. The frame is for this node, or for a node that this one has a
// link to.
func (r *Relay) handleRelayed(via msg.NodeID, frame []byte) {
	h, payload, ok := decode(frame)
	switch {
	case !ok:
	case h.to != r.o.Self:
		if _, relayed := (*r.forwarders.Load())[h.to]; h.from == via && !relayed {
			r.o.Links.Send(h.to, h.lane, peerlink.Relayed, frame)
		}
	case h.kind == peerlink.Neighbours:
		r.apply(func(s *routes) { s.beatReceived(h.from, via, r.o.Clock.Now()) })
	default:
		_, relayed := (*r.forwarders.Load())[h.from]
		if (relayed || h.kind == peerlink.Call && r.Session(h.from) != nil) && r.handlers[h.kind] != nil {
			r.handlers[h.kind](h.from, payload)
		}
	}
}

// apply passes an event to the state machine and carries out the resulting effects.
func (r *Relay) apply(event func(*routes)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return
	}
	event(r.routes)
	out := r.routes.take()
	table := r.routes.table()
	r.forwarders.Store(&table)
	linked := presence.Encode(r.routes.neighbours())
	for _, b := range out.beats {
		if b.to != b.via {
			r.forward(b.via, header{b.to, r.o.Self, peerlink.Urgent, peerlink.Neighbours}, linked)
		} else if !r.o.Links.Send(b.to, peerlink.Urgent, peerlink.Neighbours, linked) {
			r.routes.beatFailed(b.to)
		}
	}
	for _, node := range out.down {
		r.o.Down(node)
	}
	for _, node := range out.up {
		r.o.Up(node)
	}
	if r.timer == nil && r.routes.needsTick() {
		r.timer = r.o.Clock.AfterFunc(msg.RelayBeat, r.tick)
	}
}

func (r *Relay) tick() {
	r.apply(func(s *routes) {
		r.timer = nil
		s.tick(r.o.Clock.Now())
	})
}
