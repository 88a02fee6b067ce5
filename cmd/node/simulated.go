package node

import (
	"context"
	"fmt"
	"math"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/leaders"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/actors/nodehealth"
	"github.com/troupe/troupe/actors/remote"
	"github.com/troupe/troupe/cmd/node/replicas"
	"github.com/troupe/troupe/coordinator/bootstrap"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/http"
	"github.com/troupe/troupe/gateway/kafka"
	"github.com/troupe/troupe/gateway/nats/consume"
	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/partitions/replica"
)

// dependencies holds what a node's actors depend on.
type dependencies struct {
	store Store
	// logs lists and removes those of the store.
	logs      replicas.Logs
	transport partitions.Transport
	frames    replica.Frames
	files     partitions.FileLinks
	actors    remote.Links
	links     remote.CallLinks
	bus       remote.Bus
	nats      NATS
	routes    msg.Endpoint
	// broker has the contract of delay.Options.Broker.
	broker func() *broker.Broker
	// updatePeers is called with every image whose nodes differ from the previous one.
	updatePeers func(*metadata.Image)
	// shown has the contract of partitions.HostOptions.Published.
	shown func(msg.TopicPartition)
	// block has the contract of partitions.HostOptions.Block.
	block func(woken <-chan struct{})
	// marked has the contract of collector.Options.Marked.
	marked func(isGarbage func(key string) bool)
	// assertionFailed has the contract of actors.Options.AssertionFailed.
	assertionFailed func(actor string, failure error)
}

// setDependencies connects the actors to this node's own directory, links and bus.
func (n *Node) setDependencies(context.Context) error {
	store := Store(n.directories)
	if n.directories.Single() {
		store = partitions.OnDisk(n.store)
	}
	n.deps = dependencies{
		store: store, logs: n.removableLogs(store), transport: n.network.transport, files: n.network.relay, actors: n.network.actorLink,
		bus: n.network.bus, nats: n.network.bus, links: n.network.relay,
		routes: n.routesAddress(), updatePeers: n.updatePeers, broker: n.gateways.broker.Load,
	}
	return nil
}

// NATS is the embedded NATS server and the bus, as the gateway for NATS clients uses them. server.NodeServer implements it.
type NATS interface {
	consume.Bus
	Subscribe(subject string, f func(subject string, data []byte)) error
	// InProcessConn opens an internal connection to the server.
	InProcessConn() (net.Conn, error)
	// HasClientSubscribers reports whether a client or an internal connection subscribes to a subject.
	HasClientSubscribers(subject string) bool
	// Pace limits clients to the speed of the gateway. flush tells when the gateway has processed everything sent so
	// far.
	Pace(flush func(done func()))
	// CloseStranded closes the connections of the clients for whose subjects isStranded is true, and returns their number.
	CloseStranded(isStranded func(subjects []string) bool) int
	natsListener
}

// Store holds the node's logs.
type Store interface {
	partitions.Store
	Logs() ([]string, error)
}

// Environment holds what a simulation provides to a Simulated node in place of a directory, links and a bus.
type Environment struct {
	// Cluster and Secret are those of the cluster. Directory is the id of the data directory, Incarnation that of this
	// start.
	Cluster, Secret, Directory, Incarnation string
	// RaftID identifies this directory's replica of the metadata log. Founders holds that log's first voters.
	RaftID   uint64
	Founders []metadata.Replica
	// Kafka is the advertised address for Kafka clients, of the listener KafkaListener.
	Kafka metadata.Endpoint

	Store Store
	// Files sends files of logs to other nodes, which must pass the frames to Host.ReceiveFiles. It is nil if Store has no
	// files.
	Files partitions.FileLinks
	// Frames provides the memory for frames.
	Frames replica.Frames
	// Transport returns the transport to the partitions of other nodes. It is called before host returns a Host.
	Transport func(host func() *partitions.Host) partitions.Transport
	// Actors sends frames to the actors of other nodes.
	Actors remote.Links
	// Calls sends frames to the brokers and the health monitors of other nodes.
	Calls remote.CallLinks
	// Announce sends a frame of leader announcements to a node, which must pass it to Simulated.HandleAnnouncements. It
	// returns false if the frame was not sent.
	Announce func(to msg.NodeID, frame []byte) bool
	// Bus carries requests and announcements beside the links. It may be nil.
	Bus remote.Bus
	// Block suspends the calling step until woken has a value. Options.IdleAfter needs it.
	Block func(woken <-chan struct{})
	// Shown is called for each view that a partition publishes, on the partition's step.
	Shown func(msg.TopicPartition)
	// Marked is called with the result of each search for garbage in the object store.
	Marked func(isGarbage func(key string) bool)
	// AssertionFailed is called for each failed assertion, on the step of its actor.
	AssertionFailed func(actor string, failure error)
}

// Simulated is a node without its listeners: the actors, and the partitions that follow the metadata image. It uses the
// dispatcher, the clock and the random source of its Options, and starts no goroutines, except for ServeNATS, RunLinks, ListenHTTP
// and Stop. It needs no Close: a simulation simply drops it.
type Simulated struct{ n *Node }

// NewSimulated starts a node without listeners.
func NewSimulated(o Options, s Environment) (*Simulated, error) {
	idleAfter := o.IdleAfter // 0 means never, as logs in memory can't be closed
	o = o.withDefaults()
	o.IdleAfter = idleAfter
	n, err := newNode(o)
	if err != nil {
		return nil, fmt.Errorf("starting simulated node %d: %w", o.ID, err)
	}
	n.member.identity.Store(&bootstrap.Identity{
		Version: bootstrap.IdentityVersion, Node: o.ID, Directory: s.Directory, Cluster: s.Cluster, Secret: s.Secret, RaftID: s.RaftID,
		Founders: s.Founders,
	})
	n.member.incarnation = s.Incarnation
	n.listeners.kafka = []kafkaListener{{name: KafkaListener, advertised: s.Kafka}}
	n.network.announcer = leaders.NewAnnouncer(o.ID, n.o.Clock, n.log)
	n.network.announcer.Send = s.Announce
	n.network.calls = remote.NewCalls(s.Calls, n.o.Clock)
	s.Calls.Handle(peerlink.Health, n.monitor.Receive)
	s.Calls.Handle(peerlink.Members, n.receiveMembers)
	n.deps = dependencies{
		store: s.Store, logs: s.Store, files: s.Files, links: s.Calls, bus: s.Bus, block: s.Block,
		frames:    s.Frames,
		transport: s.Transport(func() *partitions.Host { return n.actors.host }),
		actors:    s.Actors, updatePeers: func(*metadata.Image) {},
		shown: s.Shown, marked: s.Marked, assertionFailed: s.AssertionFailed,
		broker: func() *broker.Broker { // otherwise only a client that connects opens it
			(&Simulated{n}).Kafka()
			return n.gateways.broker.Load()
		},
	}
	if s.Bus != nil {
		n.network.announcer.SetPublish(s.Bus.Publish)
		if err := s.Bus.Subscribe(leaders.Subject, n.network.announcer.ReceiveFromBus); err != nil {
			return nil, fmt.Errorf("starting simulated node %d: %w", o.ID, err)
		}
	}
	if err := n.startActors(n.lifetime.running); err != nil {
		return nil, fmt.Errorf("starting simulated node %d: %w", o.ID, err)
	}
	return &Simulated{n}, nil
}

// KafkaListener is the name of the only listener of a Simulated node.
const KafkaListener = "kafka"

// Kafka returns the server for Kafka clients; connect them with kafka.Server.Converse. It returns false while the
// node's image is not up to date and clients would not be accepted, and once a stop has closed the server.
func (i *Simulated) Kafka() (*kafka.Server, bool) {
	if !i.n.startup.isUpToDate() {
		return nil, false
	}
	if i.n.gateways.kafka.Load() == nil {
		if i.n.lifetime.stopping.Load() {
			return nil, false
		}
		i.n.openBroker()
		i.n.gateways.kafka.Store(i.n.newKafka(simulatedDir{absolute(i.n.o.Dir)}))
	}
	server := i.n.gateways.kafka.Load()
	return server, !server.Draining()
}

// ServeNATS starts the gateway for NATS clients. Call it after Kafka has returned a server. The gateway runs goroutines
// that read the connections returned by InProcessConn and handle requests at once. CloseNATS ends them.
func (i *Simulated) ServeNATS(on NATS) error {
	i.n.deps.nats = on
	if err := i.n.servePublishers(i.n.lifetime.running); err != nil {
		return err
	}
	return i.n.serveConsumers(i.n.lifetime.running)
}

// CloseNATS ends what ServeNATS has started. It does not wait for actors, which may have ended before.
func (i *Simulated) CloseNATS() {
	if i.n.lifetime.stopping.Swap(true) {
		return // Stop does it
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	i.n.closeHTTPConsumers(ctx)
	i.n.gateways.broker.Load().CloseGroups(ctx)
	_ = i.n.closeNATSGateway(ctx) // the error only reports that it did not wait
	i.n.gateways.broker.Load().CloseAppends()
	i.n.closeTails(ctx)
}

// ListenHTTP serves the node's HTTP endpoint on l, without metrics. Its handlers run on goroutines of their own, so the dispatcher, the
// links and the random source must be safe for concurrent use. CloseHTTP or Stop ends it.
func (i *Simulated) ListenHTTP(l net.Listener) {
	o := i.n.httpOptions()
	o.Clock = concurrentClock{o.Clock}
	o.Limitations, o.NamedMetrics = nil, nil // they need data directories
	i.n.listeners.http, i.n.gateways.http = l, http.New(o)
	i.n.serve(l, i.n.gateways.http.Serve)
}

// CloseHTTP ends the requests and connections of a process that was killed. Its timers must go on until the handlers have returned.
func (i *Simulated) CloseHTTP() {
	i.n.lifetime.cancelRunning()
	_ = i.n.gateways.http.Shutdown(i.n.lifetime.running) // the error only reports that it did not wait
	if b := i.n.gateways.broker.Load(); b != nil {
		b.Reader().Close()
	}
	i.n.network.calls.Close()
}

// concurrentClock runs each timer's function on a goroutine of its own, as the machine's clock does, so that it may wait for actors.
type concurrentClock struct{ clock.Clock }

func (c concurrentClock) AfterFunc(d time.Duration, f func()) clock.Timer {
	return c.Clock.AfterFunc(d, func() { go f() })
}

// Stop is Node.Stop. It waits for actors, so it needs a goroutine of its own, and the same of the simulation as ListenHTTP.
func (i *Simulated) Stop(ctx context.Context) error { return i.n.Stop(ctx) }

// Host returns the node's partitions.
func (i *Simulated) Host() *partitions.Host { return i.n.actors.host }

// Monitor returns the monitor of the node's health.
func (i *Simulated) Monitor() *nodehealth.Monitor { return i.n.monitor }

// Image returns the node's current metadata image. It is empty until it is up to date for the first time.
func (i *Simulated) Image() *metadata.Image { return i.n.Image() }

// Controller returns the controller on the node that leads the metadata log, as far as this node knows. Admin requests
// go there.
func (i *Simulated) Controller() msg.Target { return i.n.clusterController() }

// At returns the address of one of the node's own actors.
func (i *Simulated) At(name string) msg.Target { return i.n.actors.system.At(i.n.o.ID, name) }

// Isolated reports whether the node must ask the other nodes, with RaftIDOf, for the raft id that the cluster has for
// its replica of the metadata log. If that is later than its own, the node must end and be started again with the new
// id.
func (i *Simulated) Isolated() bool { return i.n.isolated() }

// RaftIDOf returns the raft id that the cluster has for a node's replica of the metadata log, as far as this node
// knows, or 0 if there is none.
func (i *Simulated) RaftIDOf(node msg.NodeID, directory string) uint64 {
	return bootstrap.RaftIDOf(i.n.image.Load(), node, directory)
}

// Linked and Unlinked report that a link to another node is up or down. Gone reports, after Unlinked, that no leader on
// that node can still answer clients from a lease: its process has ended, or was silent for longer than a lease lasts.
func (i *Simulated) Linked(peer msg.NodeID) {
	i.n.notifyLinked(peer)
	i.n.notifyReachable(peer)
}
func (i *Simulated) Unlinked(peer msg.NodeID) { i.n.notifyPeerDown(peer) }
func (i *Simulated) Gone(peer msg.NodeID)     { i.n.notifyPeerGone(peer) }

// RouteUp and RouteDown report that a node without a link can or can't be reached through another one (actors/network/relay).
func (i *Simulated) RouteUp(peer msg.NodeID)   { i.n.routeUp(peer) }
func (i *Simulated) RouteDown(peer msg.NodeID) { i.n.notifyPeerDown(peer) }

// HandleAnnouncements handles a frame of leader announcements from another node.
func (i *Simulated) HandleAnnouncements(from msg.NodeID, frame []byte) {
	i.n.network.announcer.Receive(from, frame)
}

// simulatedDir is the data directory of a simulated node, whose disk never fills up.
type simulatedDir struct{ path string }

func (d simulatedDir) Status() []kafka.LogDir {
	return []kafka.LogDir{{Path: d.path, Total: math.MaxInt64, Usable: math.MaxInt64}}
}

func (d simulatedDir) Place(msg.TopicPartition) kafka.LogPlace { return kafka.LogPlace{Path: d.path} }

func (d simulatedDir) Move(_ msg.TopicPartition, path string) error {
	if path != d.path {
		return msg.Errorf(kerr.LogDirNotFound, "%s is not a data directory of this node", path)
	}
	return nil
}
