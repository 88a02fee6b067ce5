package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/actors/network/detour"
	"github.com/troupe/troupe/actors/network/endpoint"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/actors/network/relay"
	"github.com/troupe/troupe/actors/remote"
	"github.com/troupe/troupe/cmd/node/datadir"
	"github.com/troupe/troupe/cmd/node/joining"
	"github.com/troupe/troupe/coordinator/bootstrap"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/gateway/nats/server"
	"github.com/troupe/troupe/gateway/quota"
	"github.com/troupe/troupe/partitions"
)

// addressReportInterval is the interval at which a node reports its address to the nodes that it has no link to.
const addressReportInterval = 500 * time.Millisecond

// openLinks opens the listener for other nodes. They can send requests at once, and links once this node belongs to a
// cluster.
func (n *Node) openLinks(context.Context) error {
	n.network.announcer = leaders.NewAnnouncer(n.o.ID, n.o.Clock, n.log)
	n.network.peers = datadir.NewPeerAddresses(n.o.ID, n.log, n.connect)
	n.network.joining = joining.New(joining.Options{
		Seeds: n.seeds(), Identity: n.member.identity.Load, Image: n.image.Load, Peers: n.network.peers, Log: n.log,
		Send: n.sendRequest, Admit: n.requestJoin,
	})
	n.network.links = peerlink.New(peerlink.Options{
		Self: n.self(), Clock: n.o.Clock, Log: n.log, Dial: n.o.Dial, Security: n.peerSecurity(),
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
		Changed: n.updateRoutesAsync, Wrap: n.presentClusterSecret,
		Go: n.lifetime.served.Go, Running: n.lifetime.running, Stopping: n.lifetime.stopping.Load,
	})
	n.network.announcer.Send = sendLeaders(n.network.relay)
	n.network.transport = partitions.NewPeers(n.network.relay, n.startedHost)
	n.network.relay.Handle(peerlink.Leaders, n.network.announcer.Receive)
	n.network.relay.Handle(peerlink.Health, n.monitor.Receive)
	n.network.actorLink = newActorLink(n.network.relay)
	n.network.calls = remote.NewCalls(n.network.relay, n.o.Clock)
	if n.listeners.peer != nil {
		n.serve(n.listeners.peer, n.network.links.Serve)
	}
	n.network.peers.Load(n.o.Dir)
	return nil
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
	n.network.peers.Record(peer.Node, peer.Peer)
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
}

func (n *Node) linkDown(peer msg.NodeID, why error) {
	n.log.Info().Int32("peer", peer).Err(why).Msg("the link to a node is down")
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
	for node, at := range n.network.peers.All() {
		n.connect(node, at)
	}
	n.reportAddress(true)
	return nil
}

// reportAddress reports this node's address to all nodes that it has no link to, as they may have an old address or
// none. It repeats that periodically. An isolated node asks all nodes, as its own replica
// may be the reason (stale_replica.go). The first time it also asks its seeds, even if it knows other nodes, to find
// out whether they belong to another cluster.
func (n *Node) reportAddress(first bool) {
	if n.lifetime.stopping.Load() {
		return
	}
	linked := map[msg.NodeID]bool{}
	for _, p := range n.network.links.Peers() {
		linked[p.Node] = p.Up
	}
	var addresses []string
	isolated := n.isolated()
	asksAll := isolated && !n.leadsMajority()
	for node, at := range n.network.peers.All() {
		if !linked[node] || asksAll {
			addresses = append(addresses, endpoint.HostPort(at))
		}
	}
	if first || len(linked) == 0 {
		addresses = append(addresses, n.seeds()...)
	}
	for _, address := range addresses {
		n.lifetime.served.Go(func() {
			ctx, cancel := context.WithTimeout(n.lifetime.running, joining.SeedTimeout)
			defer cancel()
			answer, err := n.network.joining.Ask(ctx, address, bootstrap.AddressReport)
			if err != nil {
				return
			}
			switch n.member.identity.Load().Standing(answer, isolated) {
			case bootstrap.Decommissioned:
				n.handleRemoval()
			case bootstrap.Replaced:
				n.rejoin(address)
			case bootstrap.LeftBehind:
				n.adoptRaftID(answer.RaftID)
			case bootstrap.Foreign:
				n.log.Error().Str("address", address).Str("theirs", answer.Cluster).Str("ours", n.member.identity.Load().Cluster).
					Msg("the node at this address belongs to another cluster; take it out of --seeds")
			}
		})
	}
	n.o.Clock.AfterFunc(addressReportInterval, func() { n.reportAddress(false) })
}

// openBus starts the node's NATS server and its routes to the other nodes.
func (n *Node) openBus(context.Context) error {
	id := n.member.identity.Load()
	_, connections := n.connectionLimits()
	routesAdvertise := n.o.RoutesAdvertise
	if routesAdvertise != "" && n.o.Routes != "" {
		at, err := endpoint.Advertised(n.lifetime.running, routesAdvertise, n.o.Routes, n.log)
		if err != nil {
			return fmt.Errorf("determining the address to advertise for NATS routes: %w; set it with --nats-routes-advertise", err)
		}
		routesAdvertise = endpoint.HostPort(at)
	}
	o := server.Options{Connections: connections, Memory: n.o.Memory, Activity: n.activity, Bus: bus.Options{
		Node: n.o.ID, Cluster: id.Cluster, Secret: id.Secret, Routes: n.o.Routes, RoutesAdvertise: routesAdvertise,
		Clock: n.o.Clock, Log: n.log,
	}}
	if n.o.natsLogin() == LoginOff { // otherwise serveLogins opens the listeners for clients
		o.Clients, o.WebSocket, o.TLS, o.Admits = n.o.NATS, n.o.NATSWebSocket, n.natsTLS(), n.admitsAnonymous
		o.Accepts, o.AwaitsGateway = n.acceptsNATSClients(), true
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
	for _, q := range i.Quorum() {
		at[q.Node] = msg.Endpoint{} // a node that has joined but not registered has reported its address itself
	}
	for _, node := range i.Nodes() {
		if node.ID == n.o.ID {
			continue
		}
		at[node.ID] = node.Peer
	}
	n.network.peers.SetNodes(at)
	n.network.routedImage.Store(i)
	n.updateRoutes()
}
