package client

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

const (
	// discoveryInterval is how often the addresses of the nodes are looked up. While some are missing, it begins at discoveryPause.
	discoveryInterval, discoveryPause = time.Minute, 250 * time.Millisecond
	// firstDiscoveryWait is how long Connect waits for the addresses.
	firstDiscoveryWait = time.Second
	// maxProbePause is the longest pause between two rounds of probes. The first is discoveryPause, in which only the URL is tried.
	maxProbePause = 4 * time.Second
)

// natsDiscovery lets a client fail over to nodes that its URL does not name.
//
// The URL always comes first: it may be that of a load balancer or a tunnel, behind which the nodes' own addresses lead nowhere, or to
// another cluster. So the connection gets such an address only during an outage, and after a probe has found the same cluster there.
// A node that is cut off counts as an outage. It closes the connection, but accepts the next one, as it may be all that is left.
type natsDiscovery struct {
	backend *natsBackend
	scheme  string
	urls    []string
	login   []nats.Option

	// local means that the URL has led to this machine, and tlsRequired that its node has imposed TLS on a client without WithTLS.
	local, tlsRequired bool
	cluster            string
	// nodes are in the order in which to try them.
	nodes []model.Node
	// offered means that the connection has an address beside the URL.
	offered bool
}

// start runs the discovery until the backend is closed. It waits briefly for the first addresses.
func (d *natsDiscovery) start(ctx context.Context) {
	b := d.backend
	d.local = isLoopback(b.nc.ConnectedAddr())
	d.tlsRequired = d.scheme == "nats" && b.cfg.tls == nil && b.nc.TLSRequired()
	ctx, tried := context.WithTimeout(ctx, firstDiscoveryWait)
	b.discovering.Go(func() {
		defer tried()
		for reconnected := false; b.ctx.Err() == nil; reconnected = true {
			d.follow(tried, reconnected)
			d.failOver()
		}
	})
	<-ctx.Done()
}

func isLoopback(address string) bool {
	host, _, _ := net.SplitHostPort(address)
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// sleepRealTime waits by the machine's clock, as the NATS client does between its attempts. It returns false if ctx has ended.
func sleepRealTime(ctx context.Context, wait time.Duration) bool {
	return clock.Sleep(ctx, clock.System(), wait)
}

// follow keeps the addresses current until the connection is lost. It calls tried after each look-up. Only a client that has just
// reconnected leaves a cut-off node, since that node may still serve any other.
func (d *natsDiscovery) follow(tried func(), reconnected bool) {
	ctx, end := d.backend.whileConnected(d.backend.ctx)
	defer end()
	for wait := discoveryPause; ; wait, reconnected = min(2*wait, discoveryInterval), false {
		var c model.Cluster
		err := d.backend.requestOnce(ctx, protocol.AdminSubject(protocol.DescribeCluster), nil, &c)
		if err == nil && d.learn(c) {
			d.backend.cfg.log.Debug("all nodes are discovered", "nodes", len(c.Nodes))
			wait = discoveryInterval
		}
		tried()
		if reconnected && err == nil && c.Controller == noController {
			d.leaveCutOffNode(ctx)
		}
		if !sleepRealTime(ctx, wait) {
			return
		}
	}
}

// noController is model.Cluster.Controller at a node that knows none.
const noController = -1

// leaveCutOffNode moves the connection to a node that has a controller, unless its own node has found one meanwhile.
func (d *natsDiscovery) leaveCutOffNode(ctx context.Context) {
	b := d.backend
	found := d.findNode(ctx, true)
	var c model.Cluster
	if found == nil || b.requestOnce(ctx, protocol.AdminSubject(protocol.DescribeCluster), nil, &c) != nil || c.Controller != noController {
		return
	}
	b.cfg.log.Warn("leaving a node that is cut off from its cluster", "node", c.Node)
	d.offered = true
	_ = b.nc.SetServerPool(slices.Concat([]string{b.nc.ConnectedUrl()}, found)) // it fails only without a connection, or after Close
	_ = b.nc.ForceReconnect()                                                   // it fails only after Close
	<-ctx.Done()
}

// learn notes the nodes of a cluster. It returns false if the responding node is yet to hear of some addresses.
func (d *natsDiscovery) learn(c model.Cluster) (complete bool) {
	complete = true
	for i, n := range c.Nodes {
		complete = complete && n.Listeners != nil
		before := slices.IndexFunc(d.nodes, func(known model.Node) bool { return known.ID == n.ID })
		if n.Listeners == nil && before >= 0 && c.ID == d.cluster {
			c.Nodes[i].Listeners = d.nodes[before].Listeners
		}
	}
	rank := func(n model.Node) int {
		switch {
		case n.Fenced || n.ID == c.Node: // the addresses are needed when that node has failed
			return 2
		case n.Rack != d.backend.cfg.rack:
			return 1
		}
		return 0
	}
	rand.Shuffle(len(c.Nodes), func(i, j int) { c.Nodes[i], c.Nodes[j] = c.Nodes[j], c.Nodes[i] })
	slices.SortStableFunc(c.Nodes, func(a, b model.Node) int { return rank(a) - rank(b) })
	d.cluster, d.nodes = c.ID, c.Nodes
	return complete
}

// failOver offers other nodes to the connection, until it is restored.
func (d *natsDiscovery) failOver() {
	b := d.backend
	ctx, end := b.whileDisconnected()
	defer end()
	for wait := discoveryPause; sleepRealTime(ctx, wait); wait = min(2*wait, maxProbePause) {
		found := d.findNode(ctx, false)
		if d.offered || found != nil {
			_ = b.nc.SetServerPool(slices.Concat(d.urls, found)) // all were parsed before, so it fails only after Close
		}
		d.offered = found != nil
	}
	if d.offered {
		_ = b.nc.SetServerPool(d.urls) // the connection stays where it is
		d.offered = false
	}
}

// findNode returns the URL of the first other node that passes a probe, or none.
func (d *natsDiscovery) findNode(ctx context.Context, needsController bool) []string {
	// The scheme, and credentials in the URL, apply to all nodes.
	prefix := d.urls[0][:max(len(d.scheme+"://"), strings.LastIndexByte(d.urls[0], '@')+1)]
	for _, n := range d.nodes {
		address := d.addressOf(n)
		if address == "" || slices.Contains(d.urls, prefix+address) || ctx.Err() != nil {
			continue
		}
		err := d.probe(ctx, prefix+address, needsController)
		if err == nil {
			return []string{prefix + address}
		}
		if ctx.Err() == nil {
			d.backend.cfg.log.Warn("can't fail over to a node", "node", n.ID, "address", address, "error", err)
		}
	}
	return nil
}

// addressOf returns where this client may reach a node, or "".
func (d *natsDiscovery) addressOf(n model.Node) string {
	if n.Listeners == nil {
		return ""
	}
	address := n.Listeners.WebSocket
	if d.scheme == "nats" {
		address = n.Listeners.NATS
	}
	// An error about the URL would show its credentials, and another machine's loopback address would send them to some process here.
	parsed, err := url.Parse("//" + address)
	if err != nil || parsed.Host != address || strings.Contains(address, ",") || isLoopback(address) && !d.local {
		return ""
	}
	return address
}

// probe checks, on a connection of its own, that a URL leads to the same cluster with no less TLS.
func (d *natsDiscovery) probe(ctx context.Context, nodeURL string, needsController bool) error {
	ctx, cancel := d.backend.cfg.withTimeout(ctx)
	defer cancel()
	options := slices.Concat(d.backend.dialOptions(ctx, nats.DefaultTimeout), d.login, []nats.Option{nats.NoReconnect()})
	if d.tlsRequired {
		options = append(options, nats.Secure())
	}
	nc, err := nats.Connect(nodeURL, options...)
	if err != nil {
		return err
	}
	defer nc.Close()
	if d.tlsRequired && !nc.TLSRequired() {
		return errors.New("it does not require TLS, unlike the URL's node; use WithTLS")
	}
	m, err := nc.RequestWithContext(ctx, protocol.AdminSubject(protocol.DescribeCluster), nil)
	if err != nil {
		return err
	}
	var c model.Cluster
	err = decodeResult(m, &c)
	switch {
	case err != nil:
		return err
	case c.ID != d.cluster:
		return fmt.Errorf("got the cluster %q there, want %q", c.ID, d.cluster)
	case needsController && c.Controller == noController:
		return errors.New("it reaches no controller either")
	}
	return nil
}
