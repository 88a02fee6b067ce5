package node

import (
	"context"
	"fmt"
	"net/netip"
	"strings"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/nats/consume"
)

// serveConsumers starts the part of the NATS gateway that serves consumers.
func (n *Node) serveConsumers(context.Context) error {
	defer n.gateways.tailStarts.End()
	if !n.servesNATSRequests() {
		return nil
	}
	b := n.gateways.broker.Load()
	c, err := consume.Open(consume.Options{
		Node: n.o.ID, Dial: n.deps.nats.InProcessConn, Token: bus.GatewayToken, HasSubscribers: n.deps.nats.HasClientSubscribers,
		Image: n.image.Load, Directory: n.actors.host, InUse: n.actors.host.InUse, System: n.actors.system, Clock: n.o.Clock,
		Broker: b, Starts: &n.gateways.tailStarts, Static: n.static(), Log: n.log,
		Authority: n.authority, Quotas: n.quotas, SyncRelay: n.syncRelay, Expansion: n.expansion, Bus: n.deps.nats, Logins: n.tailLogins,
	})
	if err != nil {
		return err
	}
	n.gateways.consumers.Store(c)
	c.Lead(n.ledPartitions()...)
	if err := n.deps.nats.Subscribe(consume.NewsSubject(n.o.ID), func(_ string, data []byte) { c.HearNews(data) }); err != nil {
		return fmt.Errorf("subscribing to the tails of other nodes: %w", err)
	}
	return nil
}

// tailLogins implements consume.Options.Logins.
func (n *Node) tailLogins() consume.Logins {
	if logins := n.gateways.logins.Load(); logins != nil {
		return logins
	}
	return nil
}

// describable implements group.Options.Describable. A host is an address after a slash, as in descriptions of groups.
func (n *Node) describable(principal, groups, host string) func(topic string) bool {
	who, err := auth.ParsePrincipal(principal)
	address, _ := netip.ParseAddr(strings.TrimPrefix(host, "/")) // clients inside the node have none
	client := &auth.Client{Principal: who, Address: address.Unmap().WithZone(""), Groups: auth.DecodeGroups(groups)}
	return func(topic string) bool {
		return err == nil && rights.ListedTopic.Shows(n.authority, client, topic)
	}
}

func (n *Node) syncRelay() {
	if logins := n.gateways.logins.Load(); logins != nil {
		logins.SyncRelay()
	}
}

// publishMembers sends a hint to the brokers of other nodes. It takes the links, since a cluster may have no routes.
func (n *Node) publishMembers(data []byte) {
	for _, node := range n.image.Load().Nodes() {
		if node.ID != n.o.ID {
			n.deps.links.Send(node.ID, peerlink.Urgent, peerlink.Members, data)
		}
	}
}

// repeatMembers sends a node the hints that it has missed while it could not be reached. They may be many, so they take the bulk lane.
func (n *Node) repeatMembers(to msg.NodeID) {
	if b := n.gateways.broker.Load(); b != nil {
		b.Groups().Retell(func(data []byte) { n.deps.links.Send(to, peerlink.Bulk, peerlink.Members, data) })
	}
}

func (n *Node) receiveMembers(_ msg.NodeID, data []byte) {
	b := n.gateways.broker.Load()
	if b == nil {
		return
	}
	b.Groups().Hear(data)
	if n.gateways.http != nil {
		n.gateways.http.HearMembers(data)
	}
}

// closeHTTPConsumers lets the consumers of HTTP clients leave their groups.
func (n *Node) closeHTTPConsumers(ctx context.Context) {
	if n.gateways.broker.Load() != nil && n.gateways.http != nil {
		within(ctx, requestGrace, n.gateways.http.CloseConsumers)
	}
}

// closeTails ends the tails of NATS clients. The partitions must have stopped, since they wait for their tails.
func (n *Node) closeTails(ctx context.Context) {
	if c := n.gateways.consumers.Load(); c != nil {
		sending, cancel := context.WithTimeout(ctx, responseGrace)
		defer cancel()
		c.CloseTails(sending)
	}
}

// tailPosition implements partitions.HostOptions.TailPosition.
func (n *Node) tailPosition(id msg.TopicPartition) (next int64, tailed bool) {
	if c := n.gateways.consumers.Load(); c != nil {
		return c.TailPosition(id)
	}
	return 0, false
}
