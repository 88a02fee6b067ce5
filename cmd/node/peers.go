package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/actors/network/detour"
	"github.com/troupe/troupe/actors/network/endpoint"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/actors/network/lookup"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/actors/network/relay"
	"github.com/troupe/troupe/actors/remote"
	"github.com/troupe/troupe/cmd/node/certs"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/cmd/node/joining"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/gateway/nats/server"
	"github.com/troupe/troupe/gateway/quota"
	"github.com/troupe/troupe/partitions"
)

// openLinks opens the listener for other nodes. They can send requests at once, and links once this node belongs to a
// cluster.
func (n *Node) openLinks(context.Context) error {
	n.member.foreignCalls = make(chan peerlink.Identity, 1)
	n.network.dialer = n.newDialer()
	n.network.announcer = leaders.NewAnnouncer(n.o.ID, n.o.Clock, n.log)
	n.network.peers = datadir.NewPeerAddresses(n.o.ID, n.log, n.connect)
	n.network.joining = joining.New(joining.Options{
		Seeds: n.seeds(), Identity: n.member.identity.Load, Image: n.image.Load, Peers: n.network.peers, Log: n.log,
		Resolve: n.resolve, Confirm: n.confirm, Send: n.sendRequest, Admit: n.requestJoin, Foreign: n.noteForeignCall,
	})
	n.network.links = peerlink.New(peerlink.Options{
		Self: n.self(), Clock: n.o.Clock, Log: n.log, Dial: n.network.dialer.Dial, Security: n.peerSecurity(),
		Answer: n.network.joining.Answer, DialTunnel: n.dialTunnel, Up: n.linkUp, Started: n.notifyReachable, Down: n.linkDown,
		Gone: n.processEnded, Patience: n.linkPatience,
	})
	n.network.relay = relay.New(relay.Options{
		Self: n.o.ID, Links: n.network.links, Clock: n.o.Clock, Down: n.notifyPeerDown,
		Up: func(peer msg.NodeID) {
			n.routeUp(peer)
			n.network.detours.Schedule(peer)
		},
	})
	n.network.detours = detour.New(detour.Options{
		Self: n.o.ID, Links: n.network.links, Relay: n.network.relay, Clock: n.o.Clock, Log: n.log,
		Changed: n.updateRoutesAsync, Wrap: n.presentClusterSecret, Wanted: n.wantedRoutes, Patience: n.routePatience,
		Go: n.lifetime.served.Go, Running: n.lifetime.running, Stopping: n.lifetime.stopping.Load,
	})
	n.network.announcer.Send = sendLeaders(n.network.relay)
	n.network.transport = partitions.NewPeers(n.network.relay, n.startedHost)
	n.network.relay.Handle(peerlink.Leaders, n.network.announcer.Receive)
	n.network.relay.Handle(peerlink.Health, n.monitor.Receive)
	n.network.relay.Handle(peerlink.Members, n.receiveMembers)
	n.network.actorLink = newActorLink(n.network.relay)
	n.network.calls = remote.NewCalls(n.network.relay, n.o.Clock)
	n.network.peers.Load(n.o.Dir) // first, or the file would replace what other nodes report
	if n.listeners.peer == nil {
		return nil
	}
	if store := n.peerSecurity().Certificates; store != nil {
		o := certs.TrustOptions{Store: store, Peers: n.network.links.Peers, Handshake: n.tryHandshake, Sleep: n.sleep, Log: n.log}
		n.lifetime.served.Go(func() { n.watchers.Trust.Watch(n.lifetime.running, o) })
	}
	n.serve(n.listeners.peer, n.network.links.Serve)
	return nil
}

// newDialer returns the dialer for all connections to other nodes' peer listeners.
func (n *Node) newDialer() *lookup.Dialer {
	o := lookup.Options{Lookup: n.o.Lookup, Dial: n.o.Dial, Running: n.lifetime.running, Clock: n.o.Clock, Log: n.log,
		Remembers: func() bool { return n.member.identity.Load().IsMember() }}
	if o.Lookup == nil {
		o.Lookup = net.DefaultResolver.LookupHost
	}
	if o.Dial == nil {
		o.Dial = new(net.Dialer).DialContext
	}
	return lookup.NewDialer(o)
}

func (n *Node) linkPatience() time.Duration {
	if host := n.startedHost(); host != nil {
		return host.LinkPatience()
	}
	return 0
}

// startedHost returns the host of the partitions, or nil before there is one. Other nodes link to this one, and send to its
// partitions, as soon as it listens.
func (n *Node) startedHost() *partitions.Host {
	if n.stage() < actorsStarted {
		return nil
	}
	return n.actors.host
}

// farthestRoundTrip returns the longest round trip to a node of the cluster to which there is a link.
func (n *Node) farthestRoundTrip() (farthest time.Duration) {
	for _, other := range n.image.Load().Nodes() {
		farthest = max(farthest, n.deps.transport.RoundTrip(other.ID))
	}
	return farthest
}

// self returns the identity that this node sends to its peers.
func (n *Node) self() peerlink.Identity {
	id := n.member.identity.Load()
	return peerlink.Identity{
		Cluster: id.Cluster, Directory: id.Directory, Incarnation: n.member.incarnation, Node: n.o.ID, Peer: n.peerAddress(),
	}
}

// connect starts or changes the link to a node whose address is new. A zero address ends the link.
func (n *Node) connect(node msg.NodeID, at msg.Endpoint) {
	if !n.member.identity.Load().IsMember() {
		return // the link would be refused; enableLinks makes it later
	}
	if at.Port == 0 {
		n.network.links.Disconnect(node)
		n.network.detours.Remove(node)
		return
	}
	reached := n.dialAddress(endpoint.HostPort(at))
	if to, err := endpoint.Parse(reached); err == nil {
		n.network.links.Connect(node, to)
	}
}

// dialAddress returns the address at which to dial another node's advertised address (Options.DialAddress).
func (n *Node) dialAddress(address string) string {
	if n.o.DialAddress == nil {
		return address
	}
	return n.o.DialAddress(address)
}

func (n *Node) linkUp(peer peerlink.Identity) {
	n.log.Debug().Int32("peer", peer.Node).Msg("linked")
	n.network.joining.Record(peer)
	n.network.linkedAt.Store(peer.Node, peer.Peer)
	n.network.dialer.Prefetch(n.dialAddress(endpoint.HostPort(peer.Peer))) // the other node may have dialed
	n.network.relay.LinkUp(peer.Node)
	n.notifyLinked(peer.Node)
	n.network.detours.AdaptRoute(peer.Node)
}

// notifyLinked notifies the monitor and the messenger of a new link.
func (n *Node) notifyLinked(peer msg.NodeID) {
	n.monitor.Linked(peer)
	if n.stage() >= actorsStarted {
		n.network.messenger.PeerUp(peer)
	}
}

// notifyReachable notifies the announcer and the partitions of a new link or route. That takes time for each partition.
func (n *Node) notifyReachable(peer msg.NodeID) {
	n.network.announcer.PeerUp(peer)
	if n.stage() >= actorsStarted {
		n.actors.host.PeerUp(peer)
	}
	n.repeatMembers(peer)
}

func (n *Node) linkDown(peer msg.NodeID, why error) {
	n.limited.Line(zerolog.InfoLevel, "the link to a node is down", fmt.Sprint("node ", peer), fmt.Sprint(why)).
		Int32("peer", peer).Err(why).Send()
	n.notifyPeerDown(peer)
	if errors.Is(why, peerlink.ErrSilent) {
		n.notifyPeerGone(peer) // it was silent for longer than a lease lasts
	}
	n.network.relay.LinkDown(peer)
}

// routeUp notifies the announcer and the partitions that a node without a link can be reached through another one. The
// messenger is not notified: it uses the relay instead of the bus until there is a link.
func (n *Node) routeUp(peer msg.NodeID) {
	level := zerolog.DebugLevel // while nodes start, some links are not there yet
	if _, lost := n.network.announcer.LostSince(peer); lost {
		level = zerolog.InfoLevel
	}
	n.log.WithLevel(level).Int32("peer", peer).Msg("there is no link to a node; reaching it through another node")
	n.notifyReachable(peer)
}

// processEnded is called after linkDown if the other node's process has ended.
func (n *Node) processEnded(peer msg.NodeID) {
	n.network.announcer.ProcessEnded(peer)
	n.notifyPeerGone(peer)
}

// notifyPeerGone notifies the partitions that no leader on a disconnected node can still answer clients from a lease.
func (n *Node) notifyPeerGone(peer msg.NodeID) {
	if n.stage() >= actorsStarted {
		n.actors.host.PeerGone(peer)
	}
}

// notifyPeerDown notifies the announcer, the messenger and the partitions that a node can't be reached any more.
func (n *Node) notifyPeerDown(peer msg.NodeID) {
	n.network.announcer.PeerDown(peer)
	if n.stage() < actorsStarted {
		return
	}
	n.network.messenger.PeerDown(peer)
	n.network.calls.PeerDown(peer)
	n.actors.schedulers.PeerDown()
	n.actors.host.PeerDown(peer)
}

// enableLinks enables links, now that the node's cluster is known, and reports the node's address to the others.
func (n *Node) enableLinks(context.Context) error {
	n.network.links.SetCluster(n.member.identity.Load().Cluster)
	n.network.peers.ConnectAll()
	n.reportAddress(0)
	n.network.detours.Watch(n.network.bus)
	return nil
}

// openBus starts the node's NATS server and its routes to the other nodes.
func (n *Node) openBus(context.Context) error {
	id := n.member.identity.Load()
	routesAdvertise := n.o.RoutesAdvertise
	if routesAdvertise != "" && n.o.Routes != "" {
		at, err := endpoint.Advertised(n.lifetime.running, routesAdvertise, n.o.Routes, n.log)
		if err != nil {
			return fmt.Errorf("determining the address to advertise for NATS routes: %w; set it with --nats-routes-advertise", err)
		}
		routesAdvertise = endpoint.HostPort(at)
	}
	o := server.Options{Connections: n.o.NATSConnections, Memory: n.o.Memory, Activity: n.activity, Bus: bus.Options{
		Node: n.o.ID, Cluster: id.Cluster, Secret: id.Secret, Routes: n.o.Routes, RoutesAdvertise: routesAdvertise,
		Clock: n.o.Clock, Log: n.log,
	}}
	if n.o.natsLogin() == LoginOff { // otherwise serveLogins opens the listeners for clients
		o.Clients, o.WebSocket, o.TLS, o.Admits = n.o.NATS, n.o.NATSWebSocket, n.natsTLS(), n.admitsAnonymous
		o.Accepts, o.AwaitsGateway, o.Descriptors = n.acceptsNATSClients(), true, n.descriptors.NATS
	}
	n.setRoutes(&o.Bus)
	var err error
	if n.network.bus, err = server.Start(o); err != nil {
		return fmt.Errorf("opening the NATS listeners: %w; if another process has a port, choose others with --nats, --nats-websocket "+
			"and --nats-routes", err)
	}
	n.network.bus.Limit(n.quotas.Meter(consume.Anonymous, quota.Produced))
	n.authority.OnChange(func() { n.o.Clock.AfterFunc(0, n.network.bus.DisconnectClients) })
	n.network.announcer.SetPublish(n.network.bus.Publish)
	return n.network.bus.Subscribe(leaders.Subject, n.network.announcer.ReceiveFromBus)
}

// routesAddress returns the advertised address of the route listener, zero if it is closed.
func (n *Node) routesAddress() msg.Endpoint {
	bound := n.network.bus.RoutesAddress()
	if bound == "" {
		return msg.Endpoint{}
	}
	at, err := endpoint.Advertised(n.lifetime.running, n.o.RoutesAdvertise, bound, n.log)
	if err != nil {
		n.log.Error().Err(err).Msg("can't determine the address to advertise for NATS routes; set it with --nats-routes-advertise")
	}
	return at
}

// openMessenger connects the actor system to the actors of other nodes.
func (n *Node) openMessenger() error {
	var err error
	n.network.messenger, err = remote.New(remote.Options{
		System: n.actors.system, Node: n.o.ID, Bus: n.deps.bus, Links: n.deps.actors, Clock: n.o.Clock, Log: n.log,
	})
	if err != nil {
		return fmt.Errorf("connecting to the actors of other nodes: %w", err)
	}
	n.actors.system.UseMessenger(n.network.messenger)
	return nil
}

// clusterController returns the cluster's controller: the one on the node that leads the metadata log, as far as this
// node knows.
func (n *Node) clusterController() msg.Target {
	leader, _ := n.actors.host.Leadership(metadataPartition)
	return n.actors.system.At(leader.Leader, msg.ControllerName)
}

// updatePeers updates links and routes to the nodes of an image.
func (n *Node) updatePeers(i *metadata.Image) {
	at := map[msg.NodeID]msg.Endpoint{}
	for _, node := range i.Nodes() {
		at[node.ID] = node.Peer
	}
	n.network.peers.Suggest(n.o.ID, at)
	// An image from before this start lacks the nodes that have joined since, which may be the only ones left.
	if self, registered := i.Node(n.o.ID); registered && self.Incarnation == n.member.incarnation {
		n.network.peers.Retain(func(node msg.NodeID) bool { return hasNode(i, node) })
	}
	n.network.routedImage.Store(i)
	n.updateRoutes()
}
