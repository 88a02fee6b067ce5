package node

import (
	"context"
	"fmt"
	"net"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/endpoint"
	"github.com/troupe/troupe/cmd/node/certs"
	"github.com/troupe/troupe/coordinator/bootstrap"
)

// watchProviders never waits for the providers, since clients with other credentials need none.
func (n *Node) watchProviders(context.Context) error {
	if !n.authority.FetchesKeys() && n.o.OpenID == nil {
		return nil
	}
	p := &n.watchers.Providers
	p.Sleep, p.Log = n.sleep, n.log
	p.Probe = func(ctx context.Context) []error {
		results := n.authority.RefreshKeys(ctx)
		if n.o.OpenID != nil && n.listeners.http != nil {
			results = append(results, n.o.OpenID.Probe(ctx))
		}
		return results
	}
	n.lifetime.served.Go(func() { p.Watch(n.lifetime.running) })
	return nil
}

func (n *Node) watchSeeds(context.Context) error {
	if len(n.o.Seeds) == 0 {
		return nil
	}
	s := &n.watchers.Seeds
	s.Addresses, s.Cluster, s.Image, s.Ask = n.seeds(), n.ClusterID(), n.image.Load, n.network.joining.ForeignSeeds
	s.Sleep, s.Log = n.sleep, n.log
	n.lifetime.served.Go(func() { s.Watch(n.lifetime.running) })
	return nil
}

func (n *Node) watchTLSHosts(context.Context) error {
	n.watchers.Hosts = n.tlsHosts()
	n.watchers.Hosts.Watch(n.lifetime.running, certs.HostOptions{Dir: n.o.Dir, Go: n.lifetime.served.Go, Sleep: n.sleep, Log: n.log})
	return nil
}

// tlsHosts returns the hosts that clients expect in the certificates of the listeners. The listeners must be bound.
func (n *Node) tlsHosts() (all certs.Hosts) {
	for _, l := range n.listeners.kafka {
		if l.certificates != nil {
			all = append(all, &certs.Host{Listener: "Kafka listener " + l.name, Name: l.advertised.Host, Store: l.certificates})
		}
	}
	add := func(listener, bind string, guessed bool) {
		host, _, err := net.SplitHostPort(bind)
		if host == "" || net.ParseIP(host).IsUnspecified() { // see advertisedNATS
			host = n.listeners.kafka[0].advertised.Host
		}
		if err == nil && !isLoopback(host) {
			all = append(all, &certs.Host{Listener: listener, Name: host, Store: n.o.TLS, Guessed: guessed})
		}
	}
	if n.o.TLS != nil {
		add("NATS listener", n.o.NATS, false)
		add("WebSocket listener", n.o.NATSWebSocket, false)
		add("HTTP listener", n.o.HTTP, true)
	}
	return all
}

// tryHandshake sends a request to a node over a new connection.
func (n *Node) tryHandshake(ctx context.Context, node msg.NodeID) error {
	at, known := n.network.peers.All()[node]
	if !known {
		return fmt.Errorf("the address of node %d is unknown", node)
	}
	_, err := n.network.joining.Ask(ctx, n.dialAddress(endpoint.HostPort(at)), bootstrap.ClusterRequest)
	return err
}
