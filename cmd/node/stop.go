package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// No client's speed decides how a stop goes. Each listener gets a time of its own, so that a slow client of one does not cost the
// clients of the next their responses. They are short, since Docker kills a process after 10 s.
const (
	// requestGrace is how long in-flight requests have to be completed and their responses read.
	requestGrace = 3 * time.Second
	// responseGrace is how long HTTP clients have to read their responses, once the node has ended their requests.
	responseGrace = time.Second
)

// Stop shuts the node down cleanly: it accepts no new requests, answers those in flight, and lets the partitions save
// their state and the store sync and unlock the directory. What has not finished when ctx ends is cut off, in the same
// order; this only means that the next start has to recover. Only the first call has an effect.
func (n *Node) Stop(ctx context.Context) error {
	if n.lifetime.stopCalled.Swap(true) {
		return nil
	}
	s := n.stopServing(ctx)
	if s == nil {
		return nil
	}
	s.closeHTTP(ctx) // last, so that probes are answered throughout
	n.lifetime.served.Wait()
	n.authority.StopConfirming()
	n.log.Info().Err(errors.Join(s.errs...)).Msg("stopped")
	return errors.Join(s.errs...)
}

// stopServing stops all but the HTTP listener. A second call waits for the first. It returns nil if a simulation has ended the node.
func (n *Node) stopServing(ctx context.Context) *shutdown {
	n.lifetime.stopOnce.Do(func() {
		if !n.lifetime.stopping.Swap(true) {
			n.lifetime.shutdown = &shutdown{n: n, kafkaGrace: requestGrace}
			n.lifetime.shutdown.run(ctx)
		}
	})
	return n.lifetime.shutdown
}

func (s *shutdown) run(ctx context.Context) {
	n := s.n
	for _, step := range []func(context.Context){
		s.announce,
		s.closeClusterLinks,
		s.transferLeaderships,
		s.lingerForLegacyClients,
		n.closeHTTPConsumers, // not later: the groups remove the consumers of a fenced node
		s.fenceSelf,
		s.closeAdmin, // not earlier: its requests outlast the handover of the metadata log
		s.closeKafka,
		s.finishNATSRequests,
		s.endWaits,
		s.disconnectNATSClients,
		s.withdrawFromRoutes,
		s.closeNATSGateway,
		s.closeBroker,
		s.closeListeners,
		s.stopActors,
		n.closeTails,
		s.closeLinks,
		s.closeDirectories,
	} {
		step(ctx)
	}
}

// shutdown has the steps of Stop. Each must cope with a node whose start has failed at any point.
type shutdown struct {
	n *Node
	// kafkaGrace is how long the requests of Kafka clients may still take.
	kafkaGrace time.Duration
	errs       []error
}

func (s *shutdown) note(what string, err error) {
	if err != nil {
		s.errs = append(s.errs, fmt.Errorf("stopping the node: %s: %w", what, err))
	}
}

// announce tells the other nodes and this node's partitions that the node is stopping. It comes before any step that can wait.
func (s *shutdown) announce(context.Context) {
	s.n.monitor.Close()
	if host := s.n.actors.host; host != nil {
		host.BeginStop()
	}
}

func (s *shutdown) closeClusterLinks(ctx context.Context) {
	if links := s.n.gateways.clusterLinks.Load(); links != nil {
		links.Close(ctx)
	}
}

func (s *shutdown) closeAdmin(context.Context) {
	if client := s.n.gateways.admin.Load(); client != nil {
		client.Stop()
	}
}

func (s *shutdown) closeKafka(ctx context.Context) {
	if server := s.n.gateways.kafka.Load(); server != nil {
		s.closeWithin(ctx, s.kafkaGrace, "Kafka", server.Shutdown)
	}
}

// closeBroker ends the broker's requests. The protocols have responded to theirs, as far as they wait for that.
func (s *shutdown) closeBroker(context.Context) {
	n := s.n
	if n.actors.jobRetention != nil {
		n.actors.jobRetention.Close()
	}
	if b := n.gateways.broker.Load(); b != nil {
		b.CloseAppends()
		b.Reader().Close()
	}
}

// closeListeners ends the logins of NATS clients, the sockets for Kafka clients, and the reloading of their certificates.
func (s *shutdown) closeListeners(context.Context) {
	if logins := s.n.gateways.logins.Load(); logins != nil {
		logins.Close()
	}
	for _, l := range s.n.listeners.kafka {
		for _, socket := range l.sockets {
			socket.Close() // already closed if it was served
		}
	}
	s.n.certificates.Close()
}

func (s *shutdown) closeDirectories(context.Context) {
	if s.n.directories != nil {
		s.note("closing the other data directories", s.n.directories.Close())
	}
	if s.n.store != nil {
		s.note("closing the store", s.n.store.Close())
	}
}

func (s *shutdown) closeHTTP(ctx context.Context) {
	if server := s.n.gateways.http; server != nil {
		s.closeWithin(ctx, responseGrace, "HTTP", server.Shutdown)
	}
	if l := s.n.listeners.http; l != nil {
		l.Close()
	}
}

// closeWithin calls shutDown, which disconnects the remaining clients of a protocol when its context ends. They retry at another node,
// and the data is not affected, so the stop is still clean.
func (s *shutdown) closeWithin(ctx context.Context, grace time.Duration, protocol string, shutDown func(context.Context) error) {
	ctx, cancel := context.WithTimeout(ctx, grace)
	defer cancel()
	if err := shutDown(ctx); err != nil {
		s.n.log.Info().Err(err).Str("protocol", protocol).Dur("after", grace).Msg("disconnected clients that had requests in flight")
	}
}

// ClosingTime returns how much longer Stop may take because of the number of open replicas.
func (n *Node) ClosingTime() time.Duration {
	return time.Duration(len(n.actors.host.Open())) * time.Millisecond
}

// transferLeaderships transfers the leadership of this node's partitions to other nodes. The listeners are still open
// then, so that clients learn from this node who the new leaders are.
func (s *shutdown) transferLeaderships(ctx context.Context) {
	n := s.n
	if n.actors.host == nil {
		return
	}
	if n.stage() >= actorsStarted {
		n.actors.schedulers.Drain(ctx)
	}
	await(ctx, n.actors.host.TransferLeaderships)
}

// lingerTime covers the longest interval at which a legacy client contacts a node with its default settings: kafka-go refreshes its
// metadata within 6 s, and an idle kafkajs sends a heartbeat every 5 s. lingerInterval is the interval at which a stop checks for them.
const (
	lingerTime     = 6 * time.Second
	lingerInterval = 100 * time.Millisecond
)

// lingerForLegacyClients keeps serving until legacy Kafka clients have learned where their leaders and coordinators went. They fail if
// their connections close before that (gateway/kafka/legacy_clients.go). It comes before fenceSelf, since kafkajs can hang for good if a
// node that it fetches from is missing from Metadata.
func (s *shutdown) lingerForLegacyClients(ctx context.Context) {
	server := s.n.gateways.kafka.Load()
	needed := func() bool { return server != nil && s.hasSuccessors() && server.HasLegacyClients() }
	if !needed() {
		return
	}
	s.n.log.Info().Dur("at_most_ms", lingerTime).Msg("waiting for legacy Kafka clients to find the new leaders and coordinators")
	s.lingerWhile(ctx, needed, func() { s.n.actors.host.TransferLeaderships(func() {}) })
	s.transferLeaderships(ctx) // this node may have been elected meanwhile
	if needed() {
		s.kafkaGrace = responseGrace // the requests to former leaders have had all of lingerTime
	}
}

// lingerWhile returns when needed is false, after lingerTime, or when ctx ends. It calls retryTransfers every second: a transfer fails if
// its successor has only just started, and clients would have no time left to learn of one that is repeated after the wait.
func (s *shutdown) lingerWhile(ctx context.Context, needed func() bool, retryTransfers func()) {
	n := s.n
	end, retryAt := n.o.Clock.Now().Add(lingerTime), n.o.Clock.Now()
	for n.o.Clock.Now().Before(end) && needed() {
		if now := n.o.Clock.Now(); !now.Before(retryAt) {
			retryTransfers()
			retryAt = now.Add(time.Second)
		}
		if n.sleep(ctx, lingerInterval) != nil {
			return
		}
	}
}

// fenceTimeout is how long a stop waits for the controller to fence this node, and fenceInterval the interval at which it
// repeats the request until then.
const (
	fenceTimeout  = time.Second
	fenceInterval = 20 * time.Millisecond
)

// fenceSelf makes the cluster fence this node, so that clients are not directed to it any more and nobody waits for its
// lease to end. It comes after transferLeaderships, which may change the controller, and while the listeners are still
// open.
func (s *shutdown) fenceSelf(ctx context.Context) {
	if !s.hasLivePeers() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, fenceTimeout)
	defer cancel()
	if err := s.requestFencing(ctx, s.n.actors.controller); err != nil {
		s.n.log.Info().Err(err).
			Msg("can't notify the cluster that this node is stopping; clients learn of it when the node's lease expires")
	}
}

var errFenced = errors.New("the cluster has fenced this node")

// requestFencing asks this node's controller to have the node fenced, and repeats that until it has succeeded or ctx
// ends. The controller may just have moved to another node, and a request is lost if the link to that node breaks.
func (s *shutdown) requestFencing(ctx context.Context, controller msg.Target) error {
	ctx, end := context.WithCancelCause(ctx)
	defer end(nil)
	var refusal atomic.Pointer[error]
	for {
		err := controller.Post(&msg.StopNode{Completion: msg.Completion{Done: func(err error) {
			if err == nil {
				end(errFenced)
				return
			}
			refusal.Store(&err)
		}}})
		if errors.Is(err, msg.ErrStopped) {
			return err
		}
		ended := s.n.sleep(ctx, fenceInterval)
		switch last := refusal.Load(); {
		case ended == nil:
		case errors.Is(ended, errFenced):
			return nil
		case last != nil:
			return fmt.Errorf("%w; the last response was: %w", ended, *last)
		default:
			return ended
		}
	}
}

// hasLivePeers reports whether this node's image is up to date and has another node that is alive.
func (s *shutdown) hasLivePeers() bool {
	n := s.n
	return n.startup.isUpToDate() && slices.ContainsFunc(n.image.Load().Nodes(), func(other *metadata.Node) bool {
		return other.ID != n.o.ID && !other.Fenced
	})
}

// hasSuccessors is hasLivePeers without the nodes that are stopping too.
func (s *shutdown) hasSuccessors() bool {
	n := s.n
	return n.startup.isUpToDate() && slices.ContainsFunc(n.image.Load().Nodes(), func(other *metadata.Node) bool {
		return other.ID != n.o.ID && !other.Fenced && !n.monitor.Stopping(other.ID)
	})
}

// closeLinks closes the connections to other nodes. The actors must have stopped before, as they hand over their
// leaderships.
func (s *shutdown) closeLinks(context.Context) {
	n := s.n
	if n.network.messenger != nil {
		n.network.messenger.Close()
	}
	if n.network.calls != nil {
		n.network.announcer.Close()
		n.network.calls.Close()
	}
	if n.network.links != nil { // a simulation has links of its own
		n.network.relay.Close()
		n.network.detours.Close()
		n.network.links.Close()
	}
	if n.network.bus != nil {
		n.network.bus.Close()
	}
	if n.listeners.peer != nil {
		n.listeners.peer.Close()
	}
}

// stopActors ends the node's background work, and its actors.
func (s *shutdown) stopActors(ctx context.Context) {
	s.n.lifetime.cancelRunning()
	if s.n.actors.system != nil {
		s.note("closing the partitions", s.stopSystem(ctx))
	}
	if restorer := s.n.actors.restorer; restorer != nil {
		restorer.Wait()
	}
}

// stopSystem stops the controller, which starts and stops partitions, then the partitions, and then all remaining
// actors.
func (s *shutdown) stopSystem(ctx context.Context) error {
	n := s.n
	stopped := make(chan struct{})
	n.actors.system.Stop(n.actors.controller, func() { n.actors.host.Close(func() { close(stopped) }) })
	var late error
	select {
	case <-stopped:
	case <-ctx.Done():
		late = context.Cause(ctx)
	}
	grace := time.Second
	if deadline, ok := ctx.Deadline(); ok {
		grace = max(grace, deadline.Sub(n.o.Clock.Now()))
	}
	return errors.Join(late, n.actors.system.Shutdown(grace))
}
