package bus

import (
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/troupe/troupe/actors/clock"
)

// remainingDelay is how long a node waits for the nodes that are expected to dial it, before it dials them itself. If
// two servers dial each other at once, each may keep the connection that the other closes; then both are lost, and the
// next attempt follows only after a second.
const remainingDelay = time.Second

// peers holds the route addresses of the other nodes. Bus.peersMu guards it, and is held while the server changes its
// routes.
type peers struct {
	// addresses holds all addresses, sorted.
	addresses []string
	// dialed holds the addresses that the server was told to dial, sorted: a subset of addresses.
	dialed []string
	// remainingTimer is the timer for dialing the remaining addresses, nil if there are none.
	remainingTimer clock.Timer
	// patience is added to the timeouts of routes.
	patience time.Duration
}

// SetPatience extends the timeouts of routes by whole seconds. A new route first carries all subscriptions of both servers. If it
// times out meanwhile, so does the next one.
func (b *Bus) SetPatience(patience time.Duration) error {
	b.peersMu.Lock()
	defer b.peersMu.Unlock()
	if patience == b.peers.patience || b.options.Routes == "" {
		return nil
	}
	b.peers.patience = patience
	return b.reload(b.peers.dialed)
}

// SetPeers sets the route addresses of the other nodes, as they advertise them. The server dials them, and redials for
// ever when a route is lost. Addresses that sort after this node's own are dialed at once; the other nodes apply the
// same rule, and the remaining addresses are dialed a second later. One address is enough to reach all nodes, as
// servers gossip the addresses of others.
//
// tunnels are addresses on this machine that lead to other nodes. They are dialed at once, as those nodes don't dial this
// one.
//
// A route that this node dialed is closed when its address is no longer in the list. A route that the other node
// dialed is closed by that node. Without a route listener SetPeers does nothing.
func (b *Bus) SetPeers(routes []string, tunnels ...string) error {
	own := b.RoutesAddress()
	if own == "" {
		return nil
	}
	addresses, err := b.parsePeers(slices.Concat(routes, tunnels), own)
	if err != nil {
		return err
	}
	if b.options.RoutesAdvertise != "" {
		own = b.options.RoutesAdvertise
	}
	b.peersMu.Lock()
	defer b.peersMu.Unlock()
	if slices.Equal(addresses, b.peers.addresses) {
		return nil
	}
	first := slices.DeleteFunc(slices.Clone(addresses), func(address string) bool {
		return address < own && !slices.Contains(b.peers.dialed, address) && !slices.Contains(tunnels, address)
	})
	if err := b.dial(first); err != nil {
		return err
	}
	b.peers.addresses = addresses
	b.scheduleRemaining()
	b.speedUpBeats()
	return nil
}

// parsePeers validates and sorts the addresses, and removes duplicates and this node's own.
func (b *Bus) parsePeers(routes []string, own string) ([]string, error) {
	var addresses []string
	for _, address := range routes {
		if _, _, err := splitAddress(address); err != nil {
			return nil, fmt.Errorf("changing the bus's routes: %w", err)
		}
		if address != own && address != b.options.Routes && address != b.options.RoutesAdvertise {
			addresses = append(addresses, address)
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses), nil
}

// dial makes the server dial exactly these addresses. The caller holds peersMu.
func (b *Bus) dial(addresses []string) error {
	if slices.Equal(addresses, b.peers.dialed) {
		return nil
	}
	return b.reload(addresses)
}

// reload gives the server new options for its routes. The caller holds peersMu.
func (b *Bus) reload(addresses []string) error {
	options, err := serverOptions(b.options)
	if err != nil {
		return err
	}
	options.Cluster.MaxPingsOut += int(b.peers.patience / routePing)
	options.Cluster.WriteDeadline += b.peers.patience
	options.Routes = make([]*url.URL, len(addresses))
	for i, address := range addresses {
		options.Routes[i] = routeURL(address, b.options.Secret)
	}
	if err := b.server.ReloadOptions(options); err != nil {
		return fmt.Errorf("changing the bus's routes to %v: %w", addresses, err)
	}
	b.peers.dialed = addresses
	return nil
}

// scheduleRemaining sets the timer that dials the remaining addresses, in case their nodes have not dialed this one by
// then. Routes that exist already are kept. The caller holds peersMu.
func (b *Bus) scheduleRemaining() {
	if b.peers.remainingTimer != nil {
		b.peers.remainingTimer.Stop()
		b.peers.remainingTimer = nil
	}
	if len(b.peers.dialed) < len(b.peers.addresses) {
		b.peers.remainingTimer = b.clock.AfterFunc(remainingDelay, b.dialRemaining)
	}
}

func (b *Bus) dialRemaining() {
	b.peersMu.Lock()
	defer b.peersMu.Unlock()
	if b.isClosed() {
		return
	}
	if err := b.dial(b.peers.addresses); err != nil {
		b.options.Log.Warn().Err(err).Msg("some nodes may be missing on the bus; it continues over the peer links")
	}
	b.speedUpBeats()
}

// clearPeers clears the addresses and stops the timer, so that no further addresses are dialed.
func (b *Bus) clearPeers() {
	b.peersMu.Lock()
	defer b.peersMu.Unlock()
	b.peers.addresses, b.peers.dialed = nil, nil
	b.scheduleRemaining()
}

// isClosed reports whether Close was called.
func (b *Bus) isClosed() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.closed
}
