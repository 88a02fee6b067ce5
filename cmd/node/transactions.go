package node

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/statelog"
	"github.com/troupe/troupe/coordinator/txn"
	"github.com/troupe/troupe/gateway/broker/route"
)

// newTransactionCoordinators returns the coordinators of the transactional ids that this node may lead.
func (n *Node) newTransactionCoordinators() *statelog.Coordinators {
	return txn.NewCoordinators(txn.Options{
		Node: n.o.ID, Directory: n.actors.host, Image: n.image.Load, Static: n.o.Static, At: n.actors.system.At,
		TakeProducerID: n.takeProducerID, Meter: &n.actors.transactionMeter, TrustsClock: n.monitor.TrustsClock,
	}, n.actors.system, n.log)
}

// router returns a router to the coordinators of all nodes. Partitions need it before the broker exists.
func (n *Node) router() route.Router {
	return route.Router{Image: n.image.Load, Leaders: n.actors.host, At: n.actors.system.At, Clock: n.o.Clock}
}

// takeProducerID calls f with a producer id that was never used before. It fails until the node serves clients.
func (n *Node) takeProducerID(f func(int64, error)) {
	b := n.gateways.broker.Load()
	if b == nil {
		f(-1, msg.Errorf(kerr.CoordinatorLoadInProgress, "node %d is starting", n.o.ID))
		return
	}
	b.TakeProducerID(f)
}
