package detour

import (
	"net"
	"sync"

	"github.com/troupe/troupe/actors/msg"
)

// table holds the listeners of the detours, and what decides whether one may be replaced. It is safe for concurrent use.
type table struct {
	mu   sync.Mutex
	open map[msg.NodeID]net.Listener
	// links tells, for each node that had a link, whether the last one used TLS.
	links map[msg.NodeID]linkKind
	// relayed counts the connections to each node, from when they are accepted.
	relayed map[msg.NodeID]int
	closed  bool
}

// linkKind tells whether a link uses TLS.
type linkKind uint8

const (
	unknownLink linkKind = iota
	plainLink
	securedLink
)

// setLink records the kind of a new link, and reports whether it differs from the last one.
func (d *table) setLink(node msg.NodeID, kind linkKind) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.links == nil {
		d.links = map[msg.NodeID]linkKind{}
	}
	old := d.links[node]
	d.links[node] = kind
	return old != kind
}

func (d *table) link(node msg.NodeID) linkKind {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.links[node]
}

// begin counts a connection that a listener for a node has accepted. It returns false if there is another listener by now:
// the NATS server then dials that one, and of two routes to the same server it may lose both.
func (d *table) begin(node msg.NodeID, l net.Listener) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.open[node] != l {
		return false
	}
	if d.relayed == nil {
		d.relayed = map[msg.NodeID]int{}
	}
	d.relayed[node]++
	return true
}

// end counts a connection that has ended.
func (d *table) end(node msg.NodeID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.relayed[node]--
}

// address returns the loopback address at which the NATS server should dial a node, or "" to use the node's own
// address.
func (d *table) address(node msg.NodeID) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if l := d.open[node]; l != nil {
		return l.Addr().String()
	}
	return ""
}

// remove closes the listener for a node. It reports whether there was one.
func (d *table) remove(node msg.NodeID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	old := d.open[node]
	if old != nil {
		old.Close()
	}
	delete(d.open, node)
	return old != nil
}

// replace sets the listener for a node, unless the current one has connections or the table is closed.
func (d *table) replace(node msg.NodeID, with net.Listener) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return false
	}
	if old := d.open[node]; old != nil {
		if d.relayed[node] > 0 {
			return false
		}
		old.Close()
	}
	if d.open == nil {
		d.open = map[msg.NodeID]net.Listener{}
	}
	d.open[node] = with
	return true
}

// close closes all listeners.
func (d *table) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, l := range d.open {
		l.Close()
	}
	d.open, d.closed = nil, true
}
