package node

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/msg"
)

// NATS clients reconnect silently, and wait for their own timeouts if a response is missing. They also take a flush for a confirmation. So
// a stop first ceases to read from them, then finishes what it has read, and disconnects them right after the last response: what they
// send in between is lost. The clients of other nodes stay connected, and are served a little longer.

const (
	// natsPollInterval is the interval at which a stop checks whether requests are in flight.
	natsPollInterval = time.Millisecond
	// retryGrace is how long requests get for another attempt to reach their coordinator.
	retryGrace = 250 * time.Millisecond
	// withdrawalTime is how long other nodes may take, beside a round trip, to learn that subscriptions have ended.
	withdrawalTime = 100 * time.Millisecond
)

// natsListener is a NATS server that clients connect to. Its methods have the contracts of those of server.NodeServer.
type natsListener interface {
	HasClients(done func(bool))
	StopReading(done func())
	Disconnect()
}

// natsListener returns nil if the start has not come that far.
func (s *shutdown) natsListener() natsListener {
	if logins := s.n.gateways.logins.Load(); logins != nil {
		return logins
	}
	return s.n.deps.nats
}

// finishNATSRequests stops reading from NATS clients, and waits for the responses to their publishes, acknowledgements and
// administration requests.
func (s *shutdown) finishNATSRequests(ctx context.Context) {
	listener, g := s.natsListener(), &s.n.gateways
	if listener == nil {
		return
	}
	var silent []msg.NodeID
	if g.consumers.Load() != nil && hasClients(ctx, listener) {
		silent = s.findSilentPeers(ctx)
	}
	s.awaitCoordinators(ctx) // they have just moved, and a commit that is retried would prolong the time in which nothing is read
	s.closeWithin(ctx, requestGrace, "NATS", func(ctx context.Context) (err error) {
		await(ctx, listener.StopReading)
		consumers := g.consumers.Load() // the last part to be opened
		if consumers == nil {
			return nil
		}
		s.flushLogins(ctx)
		s.flushGateway(ctx)
		if hasClients(ctx, listener) {
			err = g.publishers.Load().Finish(ctx, silent)
		}
		s.waitWhile(ctx, func() bool { return consumers.Busy() || g.operators.Busy() })
		return err
	})
}

func hasClients(ctx context.Context, listener natsListener) bool {
	var has atomic.Bool
	await(ctx, func(done func()) {
		listener.HasClients(func(connected bool) {
			has.Store(connected)
			done()
		})
	})
	return has.Load()
}

// findSilentPeers returns the nodes that are unreachable or don't respond to a new ping, such as a node that has just frozen. Call it
// before this node stops reading from clients, or their plain publishes would pile up in the sockets during the wait, and be lost. Pings
// don't queue behind records, so a busy node is not silent. A node behind a relay gets no pings, and is not silent either.
func (s *shutdown) findSilentPeers(ctx context.Context) (silent []msg.NodeID) {
	n := s.n
	began, echo := n.o.Clock.Now(), n.deps.transport.Echo
	var linked []msg.NodeID
	for _, other := range n.image.Load().Nodes() {
		switch {
		case other.ID == n.o.ID:
		case !echo(other.ID).IsZero():
			linked = append(linked, other.ID)
		case !n.network.announcer.Reaches(other.ID):
			silent = append(silent, other.ID)
		}
	}
	within(ctx, msg.LinkTimeout, func(ctx context.Context) {
		s.waitWhile(ctx, func() bool {
			linked = slices.DeleteFunc(linked, func(id msg.NodeID) bool { return !echo(id).Before(began) })
			return slices.ContainsFunc(linked, n.network.announcer.Reaches)
		})
	})
	return append(silent, linked...)
}

// endWaits responds to the pulls, takes and fetches that wait, and to the last commits. It also hands share groups over.
func (s *shutdown) endWaits(ctx context.Context) {
	b := s.n.gateways.broker.Load()
	if b == nil {
		return
	}
	b.CloseGroups(ctx)
	within(ctx, responseGrace, func(ctx context.Context) {
		if c := s.n.gateways.consumers.Load(); c != nil {
			c.EndReads(ctx)
		}
		await(ctx, func(done func()) {
			go func() {
				b.Decoder().Wait()
				done()
			}()
		})
		s.waitWhile(ctx, b.Groups().Busy)
	})
	b.Groups().StopRetrying()
	s.awaitCoordinators(ctx)
}

// awaitCoordinators waits for a moment at which no request waits for a coordinator, but for retryGrace at most.
func (s *shutdown) awaitCoordinators(ctx context.Context) {
	if b := s.n.gateways.broker.Load(); b != nil {
		within(ctx, retryGrace, func(ctx context.Context) { s.waitWhile(ctx, b.Groups().Busy) })
	}
}

func (s *shutdown) disconnectNATSClients(ctx context.Context) {
	if s.n.gateways.consumers.Load() != nil {
		within(ctx, responseGrace, func(ctx context.Context) {
			s.flushGateway(ctx)
			s.flushLogins(ctx)
		})
	}
	if listener := s.natsListener(); listener != nil {
		listener.Disconnect()
	}
}

// withdrawFromRoutes makes the other nodes send no more requests for the partitions that this node still leads, and waits for those that
// are on their way.
func (s *shutdown) withdrawFromRoutes(ctx context.Context) {
	n := s.n
	if consumers := n.gateways.consumers.Load(); consumers != nil && s.hasLivePeers() {
		consumers.Withdraw()
		n.gateways.publishers.Load().Withdraw()
		within(ctx, responseGrace, func(ctx context.Context) {
			s.flushGateway(ctx)
			_ = n.sleep(ctx, withdrawalTime+n.farthestRoundTrip()) // the stop goes on in any case
		})
	}
}

func (s *shutdown) closeNATSGateway(ctx context.Context) {
	s.closeWithin(ctx, responseGrace, "NATS", s.n.closeNATSGateway)
}

// closeNATSGateway responds to what is still in flight, for as long as ctx allows, and closes the gateway's connections.
func (n *Node) closeNATSGateway(ctx context.Context) error {
	if c := n.gateways.consumers.Load(); c != nil {
		c.Close(ctx)
	}
	if b := n.gateways.broker.Load(); b != nil {
		b.Decoder().Wait()
	}
	return n.closePublishers(ctx)
}

// flushGateway waits until the messages between the node's own server and its gateway have arrived. The whole gateway must be open.
func (s *shutdown) flushGateway(ctx context.Context) {
	g := &s.n.gateways
	await(ctx, g.consumers.Load().Flush)
	await(ctx, g.operators.Flush)
	await(ctx, g.publishers.Load().Flush)
}

func (s *shutdown) flushLogins(ctx context.Context) {
	if logins := s.n.gateways.logins.Load(); logins != nil {
		await(ctx, logins.Flush)
	}
}

func within(ctx context.Context, grace time.Duration, step func(context.Context)) {
	ctx, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	step(ctx)
}

func (s *shutdown) waitWhile(ctx context.Context, busy func() bool) {
	for busy() {
		if s.n.sleep(ctx, natsPollInterval) != nil {
			return
		}
	}
}

// await waits until start has called done, or ctx ends.
func await(ctx context.Context, start func(done func())) {
	over := make(chan struct{})
	start(func() { close(over) })
	select {
	case <-over:
	case <-ctx.Done():
	}
}
