package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/coordinator/metadata"
)

// detours lead the routes of this node's NATS server to other nodes through peer listeners, in two cases:
//
//   - The link to a node uses TLS. Its route then uses TLS, too.
//   - The link to a node is broken, and it is reached through a third one (actors/network/relay). NATS only forwards a message over
//     a direct route.
//
// For each such node, this node listens on loopback for its own NATS server, and relays each connection to the other
// server's route listener. Of the two nodes, the one with the lower id does this. detours is safe for concurrent use.
type detours struct {
	mu   sync.Mutex
	open map[msg.NodeID]net.Listener
	// links tells, for each node that had a link, whether the last one used TLS.
	links map[msg.NodeID]linkKind
	// relayed counts the connections to each node, from when they are accepted.
	relayed map[msg.NodeID]int
}

// linkKind tells whether a link uses TLS.
type linkKind uint8

const (
	unknownLink linkKind = iota
	plainLink
	securedLink
)

// setLink records the kind of a new link, and reports whether it differs from the last one.
func (d *detours) setLink(node msg.NodeID, kind linkKind) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.links == nil {
		d.links = map[msg.NodeID]linkKind{}
	}
	old := d.links[node]
	d.links[node] = kind
	return old != kind
}

func (d *detours) link(node msg.NodeID) linkKind {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.links[node]
}

// begin counts a connection that a listener for a node has accepted. It returns false if there is another listener by now:
// the NATS server then dials that one, and of two routes to the same server it may lose both.
func (d *detours) begin(node msg.NodeID, l net.Listener) bool {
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
func (d *detours) end(node msg.NodeID) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.relayed[node]--
}

// address returns the loopback address at which the NATS server should dial a node, or "" to use the node's own
// address.
func (d *detours) address(node msg.NodeID) string {
	d.mu.Lock()
	defer d.mu.Unlock()
	if l := d.open[node]; l != nil {
		return l.Addr().String()
	}
	return ""
}

// remove closes the listener for a node. It reports whether there was one.
func (d *detours) remove(node msg.NodeID) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	old := d.open[node]
	if old != nil {
		old.Close()
	}
	delete(d.open, node)
	return old != nil
}

// replace sets the listener for a node, unless the current one has connections.
func (d *detours) replace(node msg.NodeID, with net.Listener) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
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
func (d *detours) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, l := range d.open {
		l.Close()
	}
	d.open = nil
}

// detourDelay is how long a node must be unreachable before a detour is opened. The server itself takes longer to close
// a silent route, and a flapping link should not change the server's routes each time.
const detourDelay = 2 * time.Second

// scheduleDetour opens a detour to a node after detourDelay, if the node is still reached through another one then.
func (n *Node) scheduleDetour(to msg.NodeID) {
	if to < n.o.ID {
		return
	}
	n.o.Clock.AfterFunc(detourDelay, func() {
		_, far := n.network.relay.Via(to)
		if far && !n.lifetime.stopping.Load() && n.network.detours.address(to) == "" {
			n.openDetour(to)
		}
	})
}

// openDetour opens a detour to a node at a new address, which the NATS server dials at once. A detour that is in use stays.
func (n *Node) openDetour(to msg.NodeID) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		n.log.Warn().Err(err).Int32("peer", to).
			Msg("can't route the bus around a broken link: NATS clients of one node can't reach partitions that the other one leads")
		return
	}
	if !n.network.detours.replace(to, l) {
		l.Close()
		return
	}
	n.lifetime.served.Go(func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return // the detour has ended, or leads to another listener
			}
			if !n.network.detours.begin(to, l) {
				near.Close()
				return
			}
			n.lifetime.served.Go(func() { n.detour(near, to) })
		}
	})
	n.updateRoutesAsync()
}

// adaptRoute makes the route to a node use TLS if the new link does. Otherwise the NATS servers dial each other.
func (n *Node) adaptRoute(to msg.NodeID) {
	kind := plainLink
	if n.network.links.Secured(to) {
		kind = securedLink
	}
	changed := n.network.detours.setLink(to, kind)
	if kind == securedLink && to > n.o.ID {
		n.openDetour(to)
		return
	}
	if kind == plainLink && n.network.detours.remove(to) {
		changed = true
	}
	if changed {
		n.updateRoutesAsync()
	}
}

// detour relays one connection of the NATS server to a node.
func (n *Node) detour(near net.Conn, to msg.NodeID) {
	defer n.network.detours.end(to)
	defer near.Close()
	via, relayed := n.network.relay.Via(to)
	if !relayed {
		via = to
	}
	far, err := n.network.links.OpenTunnel(n.lifetime.running, via, to)
	if err != nil {
		n.log.Debug().Err(err).Int32("peer", to).Msg("can't route the bus through a peer listener")
		return
	}
	if n.requiresPeerTLS() {
		far = bus.ReplaceSecret(far, func(secret string) (string, error) {
			if secret != n.network.routesSecret {
				return "", errors.New("this is not the server of this node")
			}
			return n.member.identity.Load().Secret, nil // the other node may not require TLS yet
		})
	}
	peerlink.Join(n.lifetime.running, far, near)
}

// updateRoutesAsync updates the addresses that the NATS server dials. It does so on another goroutine, as it takes a
// while.
func (n *Node) updateRoutesAsync() {
	if n.network.routedImage.Load() != nil && !n.lifetime.stopping.Load() {
		n.lifetime.served.Go(n.updateRoutes)
	}
}

// routeAddress returns the address at which to dial a node's route listener, "" if this node does not dial it. tunnel
// means that it is the address of a detour.
func (n *Node) routeAddress(node *metadata.Node) (address string, tunnel bool) {
	if node.Routes.Port == 0 {
		return "", false
	}
	if detour := n.network.detours.address(node.ID); detour != "" {
		return detour, true
	}
	if n.peerSecurity().Certificates != nil && n.network.detours.link(node.ID) != plainLink {
		return "", false // the other node dials, or a link will show whether it has TLS
	}
	return n.dialAddress(hostPort(node.Routes)), false
}

// dialTunnel opens a connection to a node's route listener for another node (peerlink.Options.DialTunnel).
func (n *Node) dialTunnel(ctx context.Context, to msg.NodeID, secured bool) (net.Conn, error) {
	i := n.network.routedImage.Load()
	if i == nil {
		return nil, errors.New("this node is still starting")
	}
	if to != n.o.ID && n.network.links.Secured(to) {
		return n.network.links.OpenTunnel(ctx, to, to)
	}
	node, known := i.Node(to)
	if !known || node.Routes.Port == 0 {
		return nil, fmt.Errorf("node %d has no route listener, as far as this node knows", to)
	}
	address := n.dialAddress(hostPort(node.Routes))
	if to == n.o.ID {
		address = n.network.bus.RoutesAddress()
	}
	dial := n.o.Dial
	if dial == nil {
		dial = (&net.Dialer{}).DialContext
	}
	c, err := dial(ctx, "tcp", address)
	if err == nil && to == n.o.ID && secured && n.requiresPeerTLS() {
		// The certificate of the other node has proved more than a secret does.
		c = bus.ReplaceSecret(c, func(string) (string, error) { return n.network.routesSecret, nil })
	}
	return c, err
}

// setRoutes sets the options of the bus for its routes. If TLS is required between nodes, the route listener is open on
// loopback only, and its secret never leaves this process: the cluster's secret may have been overheard before.
func (n *Node) setRoutes(o *bus.Options) {
	o.Tunneled = n.peerSecurity().Certificates != nil
	if !n.requiresPeerTLS() || o.Routes == "" {
		return
	}
	if host, _, err := net.SplitHostPort(o.Routes); err != nil || !isLoopback(host) {
		o.Routes = "127.0.0.1:0"
	}
	n.network.routesSecret = rand.Text()
	o.Secret = n.network.routesSecret
}
