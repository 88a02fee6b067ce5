package detour

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/actors/network/relay"
)

// Options configure Detours. All are required.
type Options struct {
	Self  msg.NodeID
	Links *peerlink.Links
	Relay *relay.Relay
	Clock clock.Clock
	Log   zerolog.Logger
	// Changed is called when Address or HadPlainLink may have another result. It must not block.
	Changed func()
	// Wrap returns the connection to use in place of a new tunnel.
	Wrap func(tunnel net.Conn) net.Conn
	// Wanted returns the routes to the nodes that can be reached now. Patience returns what is added to the timeouts of routes.
	Wanted   func() []Route
	Patience func() time.Duration

	// Go starts a goroutine, which ends after Close and the end of Running. Schedule opens no detours while Stopping is true.
	Go       func(func())
	Running  context.Context
	Stopping func() bool
}

// Detours are the detours of one node. They are safe for concurrent use.
type Detours struct {
	o      Options
	table  table
	faults atomic.Pointer[faults]

	// mu guards routes, and is held while a detour is opened or removed because of them.
	mu     sync.Mutex
	routes map[msg.NodeID]*routeState
}

// New returns Detours of which none is open.
func New(o Options) *Detours {
	d := &Detours{o: o, routes: map[msg.NodeID]*routeState{}}
	d.faults.Store(&faults{})
	return d
}

// Address returns the loopback address at which the NATS server should dial a node, or "" if there is no detour to it.
func (d *Detours) Address(node msg.NodeID) string { return d.table.address(node) }

// HadPlainLink reports whether there was a link to a node, and the last one did not use TLS.
func (d *Detours) HadPlainLink(node msg.NodeID) bool { return d.table.link(node) == plainLink }

// Remove closes the listener for a node, if there is one.
func (d *Detours) Remove(node msg.NodeID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.routes, node)
	d.table.remove(node)
}

// Close closes all listeners.
func (d *Detours) Close() { d.table.close() }

// detourDelay is how long a node must be unreachable before a detour is opened. The server itself takes longer to close
// a silent route, and a flapping link should not change the server's routes each time.
const detourDelay = 2 * time.Second

// Schedule opens a detour to a node after detourDelay, if the node is still reached through another one then.
func (d *Detours) Schedule(to msg.NodeID) {
	if to < d.o.Self {
		return
	}
	d.o.Clock.AfterFunc(detourDelay, func() {
		_, far := d.o.Relay.Via(to)
		if far && !d.o.Stopping() && d.table.address(to) == "" {
			d.openDetour(to)
		}
	})
}

// openDetour opens a detour to a node at a new address, which the NATS server dials at once. A detour that is in use stays.
func (d *Detours) openDetour(to msg.NodeID) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		d.o.Log.Warn().Err(err).Int32("peer", to).
			Msg("can't route the bus through a peer listener: NATS clients of one node can't reach partitions that the other one leads")
		return
	}
	if !d.table.replace(to, l) {
		l.Close()
		return
	}
	d.o.Go(func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return // the detour has ended, or leads to another listener
			}
			if !d.table.begin(to, l) {
				near.Close()
				return
			}
			d.o.Go(func() { d.detour(near, to) })
		}
	})
	d.o.Changed()
}

// AdaptRoute makes the route to a node use TLS if the new link does. Otherwise the NATS servers dial each other, unless that
// is known to fail.
func (d *Detours) AdaptRoute(to msg.NodeID) {
	kind := plainLink
	if d.o.Links.Secured(to) {
		kind = securedLink
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	changed := d.table.setLink(to, kind)
	s := d.route(to)
	s.resetUnheard()
	s.bypassed = s.bypassed && kind == plainLink
	if s.bypassed || kind == securedLink && to > d.o.Self {
		d.openDetour(to)
		return
	}
	if kind == plainLink && d.table.remove(to) {
		changed = true
	}
	if changed {
		d.o.Changed()
	}
}

// detour relays one connection of the NATS server to a node.
func (d *Detours) detour(near net.Conn, to msg.NodeID) {
	defer d.table.end(to)
	defer near.Close()
	via, relayed := d.o.Relay.Via(to)
	if !relayed {
		via = to
	}
	far, err := d.o.Links.OpenTunnel(d.o.Running, via, to)
	if err != nil {
		d.o.Log.Debug().Err(err).Int32("peer", to).Msg("can't route the bus through a peer listener")
		return
	}
	peerlink.Join(d.o.Running, d.o.Wrap(far), near)
}
