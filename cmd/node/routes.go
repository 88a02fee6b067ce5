package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/actors/network/detour"
	"github.com/troupe/troupe/actors/network/endpoint"
	"github.com/troupe/troupe/coordinator/metadata"
)

// updateRoutes updates the bus's routes to the nodes of the last image.
func (n *Node) updateRoutes() {
	n.network.routesMu.Lock()
	defer n.network.routesMu.Unlock()
	var routes, tunnels []string
	for _, node := range n.network.routedImage.Load().Nodes() {
		at, tunnel := n.routeAddress(node)
		switch {
		case node.ID == n.o.ID || at == "":
		case tunnel:
			tunnels = append(tunnels, at)
		default:
			routes = append(routes, at)
		}
	}
	if err := errors.Join(n.network.bus.SetPatience(n.routePatience()), n.network.bus.SetPeers(routes, tunnels...)); err != nil {
		n.log.Error().Err(err).Strs("routes", routes).Msg("can't route the bus to the other nodes; requests between nodes use the links")
	}
}

// updateRoutesAsync updates the addresses that the NATS server dials. It does so on another goroutine, as it takes a
// while.
func (n *Node) updateRoutesAsync() {
	if n.network.routedImage.Load() != nil && !n.lifetime.stopping.Load() {
		n.lifetime.served.Go(n.updateRoutes)
	}
}

// adaptRoutePatience has routes wait longer with many replicas, since each leader has subscriptions. It changes in steps, as each change
// has the server check all of them.
func (n *Node) adaptRoutePatience() {
	const perLinkPatience, step = 4, 2 * time.Second
	patience := int64((perLinkPatience * n.linkPatience()).Truncate(step))
	if n.network.routePatience.Swap(patience) != patience {
		n.updateRoutesAsync()
	}
}

func (n *Node) routePatience() time.Duration { return time.Duration(n.network.routePatience.Load()) }

// wantedRoutes implements detour.Options.Wanted.
func (n *Node) wantedRoutes() (wanted []detour.Route) {
	for _, node := range n.image.Load().Nodes() {
		if n.o.Routes != "" && node.Routes.Port != 0 && n.network.announcer.Reaches(node.ID) && !n.member.removed.Load() {
			wanted = append(wanted, detour.Route{Node: node.ID, Address: n.dialAddress(endpoint.HostPort(node.Routes))})
		}
	}
	return wanted
}

// routesTimeout is how long a start waits for the routes, and routesInterval the interval at which it checks them.
const (
	routesTimeout  = 3 * time.Second
	routesInterval = 10 * time.Millisecond
)

// awaitRoutes keeps NATS clients out until the routes to the linked nodes work. Before that, the partitions of those nodes would seem to
// have no leader, and messages without a reply subject would be lost.
func (n *Node) awaitRoutes(ctx context.Context) error {
	if n.o.NATS == "" || n.image.Load().Partitions() == 0 {
		return nil
	}
	isMissing := func(r detour.Route) bool { return !n.network.bus.Heard(r.Node) }
	for end := n.o.Clock.Now().Add(routesTimeout); slices.ContainsFunc(n.wantedRoutes(), isMissing); {
		if !n.o.Clock.Now().Before(end) {
			n.log.Info().Msg("serving NATS clients before all routes work")
			return nil
		}
		if err := n.sleep(ctx, routesInterval); err != nil {
			return fmt.Errorf("waiting for the NATS routes: %w", err)
		}
	}
	return nil
}

// routeFaults returns the nodes whose routes work only through their peer listeners, and those that can be reached and still have no
// route. It does not block.
func (n *Node) routeFaults() (bypassed, missing []msg.NodeID) {
	if n.stage() < actorsStarted || n.network.detours == nil { // a simulation has none
		return nil, nil
	}
	return n.network.detours.Faults()
}

// routelessPeers returns the live nodes whose partitions this node's NATS clients can't reach, since only one of the two has a route
// listener. A cluster without any is taken to be meant for other protocols.
func (n *Node) routelessPeers() (peers []msg.NodeID) {
	if n.o.NATS == "" {
		return nil
	}
	for _, other := range n.image.Load().Nodes() {
		if other.ID != n.o.ID && !other.Fenced && (other.Routes.Port == 0) != (n.o.Routes == "") {
			peers = append(peers, other.ID)
		}
	}
	return peers
}

// routeAddress returns the address at which to dial a node's route listener, "" if this node does not dial it. tunnel
// means that it is the address of a detour.
func (n *Node) routeAddress(node *metadata.Node) (address string, tunnel bool) {
	if node.Routes.Port == 0 {
		return "", false
	}
	if at := n.network.detours.Address(node.ID); at != "" {
		return at, true
	}
	if n.peerSecurity().Certificates != nil && !n.network.detours.HadPlainLink(node.ID) {
		return "", false // the other node dials, or a link will show whether it has TLS
	}
	return n.dialAddress(endpoint.HostPort(node.Routes)), false
}

// dialTunnel opens a connection to a node's route listener for another node (peerlink.Options.DialTunnel).
func (n *Node) dialTunnel(ctx context.Context, to msg.NodeID, secured bool) (net.Conn, error) {
	if n.network.routedImage.Load() == nil {
		return nil, errors.New("this node is still starting")
	}
	if to != n.o.ID {
		return n.network.links.OpenTunnel(ctx, to, to) // that node's route listener may be blocked, or open on loopback only
	}
	address := n.network.bus.RoutesAddress()
	if address == "" {
		return nil, fmt.Errorf("node %d has no route listener", to)
	}
	c, err := n.network.dialer.Dial(ctx, "tcp", address)
	if err == nil && secured && n.requiresPeerTLS() {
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

// presentClusterSecret makes a route that this node's server dials present the cluster's secret in place of the one that setRoutes
// has made.
func (n *Node) presentClusterSecret(far net.Conn) net.Conn {
	if !n.requiresPeerTLS() {
		return far
	}
	return bus.ReplaceSecret(far, func(secret string) (string, error) {
		if secret != n.network.routesSecret {
			return "", errors.New("this is not the server of this node")
		}
		return n.member.identity.Load().Secret, nil // the other node may not require TLS yet
	})
}
