package node

import (
	"context"

	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/gateway/intake"
)

// openIntake opens the connection for the records that HTTP clients publish and read. The other parts of the NATS gateway must
// run.
func (n *Node) openIntake(context.Context) error {
	if n.listeners.http == nil {
		return nil
	}
	consumers := n.gateways.consumers.Load()
	a, err := intake.Open(intake.Options{
		Node: n.o.ID, Dial: n.deps.nats.InProcessConn, Token: bus.RelayToken, Image: n.image.Load,
		Directory: n.actors.host, Group: consumers.ReceiveRequest,
		Authority: n.authority, Quotas: n.quotas, Clock: n.o.Clock, Log: n.log, Random: n.o.Random, Memory: n.expansion,
	})
	if err != nil {
		return err
	}
	n.gateways.intake.Store(a)
	return nil
}

// closeIntake lets the members of groups leave that HTTP clients have here, and ends all requests for records.
func (n *Node) closeIntake(ctx context.Context) {
	if a := n.gateways.intake.Load(); a != nil {
		n.gateways.http.CloseConsumers(ctx)
		a.Close()
	}
}
