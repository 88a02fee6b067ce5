package node

import (
	"context"
	"slices"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/gateway/nats/operate"
	"github.com/troupe/troupe/gateway/nats/publish"
)

// servePublishers starts the part of the NATS gateway that serves publishers, and the part for requests about the
// cluster.
func (n *Node) servePublishers(context.Context) error {
	if !n.servesNATSRequests() {
		return nil
	}
	d, err := publish.Open(publish.Options{
		Node: n.o.ID, Dial: n.deps.nats.InProcessConn, Token: bus.GatewayToken,
		HasSubscribers: n.deps.nats.HasClientSubscribers, Pace: n.pacePublishers,
		Image: n.image.Load, Directory: n.actors.host, Broker: n.gateways.broker.Load(), Static: n.static(), Clock: n.o.Clock, Log: n.log,
		HeldBytes: budgetsFor(n.o.Memory).publishers, Schemas: n.schemas,
	})
	if err != nil {
		return err
	}
	n.gateways.publishers.Store(d)
	n.meter.Publishers.Set(d.Stats)
	if n.gateways.operators, err = operate.Open(operate.Options{
		Node: n.o.ID, Dial: n.deps.nats.InProcessConn, Token: bus.GatewayToken, Broker: n.gateways.broker.Load(), WhenOpen: d.WhenOpen,
		HasSubscribers: n.deps.nats.HasClientSubscribers, Listeners: n.knownListeners, Expansion: n.expansion, Clock: n.o.Clock, Log: n.log,
	}); err != nil {
		return err
	}
	d.Lead(n.ledPartitions()...)
	return nil
}

// servesNATSRequests reports whether this node handles requests of the NATS API. A node without a listener for NATS clients does if it
// has routes: NATS clients of other nodes reach its partitions that way.
func (n *Node) servesNATSRequests() bool {
	return n.o.NATS != "" || n.o.Routes != "" || n.listeners.http != nil
}

// ledPartitions lists the partitions that this node leads. Later changes are reported as they happen.
func (n *Node) ledPartitions() []msg.TopicPartition {
	return slices.DeleteFunc(n.actors.host.All(), func(id msg.TopicPartition) bool {
		p, here := n.actors.host.Partition(id)
		return !here || !p.View().State().Leads(n.o.ID)
	})
}

// closePublishers answers the messages in flight, and stops both parts.
func (n *Node) closePublishers(ctx context.Context) error {
	if n.gateways.operators != nil {
		n.gateways.operators.Close()
	}
	if d := n.gateways.publishers.Load(); d != nil {
		return d.Close(ctx)
	}
	return nil
}
