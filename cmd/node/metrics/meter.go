package metrics

import (
	"regexp"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/actors/network/peerlink"
	"github.com/troupe/troupe/actors/network/relay"
	"github.com/troupe/troupe/actors/nodehealth"
	"github.com/troupe/troupe/actors/remote"
	"github.com/troupe/troupe/cmd/node/certs"
	"github.com/troupe/troupe/cmd/node/health"
	"github.com/troupe/troupe/cmd/node/objectstore"
	garbage "github.com/troupe/troupe/coordinator/collector"
	"github.com/troupe/troupe/coordinator/group"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/txn"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/delay"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/broker/share"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/mirror/link"
	"github.com/troupe/troupe/gateway/nats/access"
	"github.com/troupe/troupe/gateway/nats/publish"
	"github.com/troupe/troupe/gateway/nats/server"
	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/partitions/directories"
	"github.com/troupe/troupe/partitions/keyindex"
	"github.com/troupe/troupe/wal"
)

// Options are the parts of a node that exist before it starts.
type Options struct {
	Node                    configs.Node
	Rack, Version, Revision string
	Clock                   clock.Clock
	Image                   func() *metadata.Image
	// UpToDate reports whether the image is current. What comes from it is left out until then, as zeros would look like health.
	UpToDate func() bool
	// LeaseRenewed returns when the controller last renewed the node's lease, or nil.
	LeaseRenewed func() *time.Time
	// Garbage returns what the object store's garbage collector has last published, or nil.
	Garbage      func() *garbage.Stats
	Objects      *objectstore.Access
	Certificates *certs.Set
	Monitor      *nodehealth.Monitor
	Authority    *auth.Authority
	Expansion    *budget.Budget
}

// Parts are those that the start creates, up to its actors.
type Parts struct {
	System       *actors.System
	Host         *partitions.Host
	Directories  *directories.Set
	Coordinators *group.Coordinators
	Transactions *txn.Meter
	Schedulers   *delay.Schedulers
	Links        *peerlink.Links
	Relay        *relay.Relay
	Bus          *server.NodeServer
	Messenger    *remote.Messenger
	Health       *health.Checker
}

// Source is the statistics of a gateway, which opens late or never. They are zero until Set is called.
type Source[T any] struct{ read atomic.Pointer[func() T] }

// Set makes Read call read.
func (s *Source[T]) Set(read func() T) { s.read.Store(&read) }

// Read returns the current statistics.
func (s *Source[T]) Read() (stats T) {
	if read := s.read.Load(); read != nil {
		stats = (*read)()
	}
	return stats
}

// Meter has the metrics of one node. It is safe for concurrent use, and can be scraped at any point of the start.
type Meter struct {
	// Registry has all metrics but those of GatherNamed. Gateways may add their own.
	Registry *prometheus.Registry

	Publishers   Source[publish.Stats]
	Logins       Source[access.Stats]
	Members      Source[groups.Stats]
	Shares       Source[share.Stats]
	Misplaced    Source[int64]
	ClusterLinks Source[[]link.Stats]

	o        Options
	parts    Parts // written before attached is set
	attached atomic.Bool
	started  prometheus.Gauge
	traffic  topicTraffic
}

// New returns a Meter whose registry is empty.
func New(o Options) *Meter {
	return &Meter{o: o, Registry: prometheus.NewRegistry(), started: prometheus.NewGauge(prometheus.GaugeOpts{
		Namespace: "troupe", Subsystem: "node", Name: "start_seconds",
		Help: "Time that the node took to start, including recovery, until it served clients; 0 until then.",
	})}
}

// Attach adds the metrics of the parts, which are left out until then. Call it once.
func (m *Meter) Attach(p Parts) {
	m.parts = p
	m.attached.Store(true)
}

// Started records how long the node took to start.
func (m *Meter) Started(took time.Duration) { m.started.Set(took.Seconds()) }

// schedulerLatencies matches Go's metric of how long goroutines that could run have waited. It also tells how many did.
var schedulerLatencies = regexp.MustCompile("^/sched/latencies:seconds$")

// Register fills the registry. A simulated node does without, since it lacks some of the parts.
func (m *Meter) Register() {
	p, attached := &m.parts, m.attached.Load
	m.Registry.MustRegister(
		collectors.NewGoCollector(collectors.WithGoCollectorRuntimeMetrics(collectors.GoRuntimeMetricsRule{Matcher: schedulerLatencies})),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		m.started, m.newVersionGauge(),
		collector[actors.Stats]{attached, actorMetrics, func() actors.Stats { return p.System.Stats() }},
		collector[wal.Stats]{attached, walMetrics, func() wal.Stats { return p.Directories.Stats() }},
		collector[keyindex.Stats]{attached, keyMetrics, func() keyindex.Stats { return p.Host.Stats().Keys }},
		collector[tieredStats]{attached, tieredMetrics, m.tieredStats},
		collector[transactionStats]{attached, transactionMetrics, m.transactionStats},
		collector[clusterStatus]{attached, controllerMetrics, m.clusterStatus},
		collector[clusterStatus]{m.o.UpToDate, clusterMetrics, m.clusterStatus},
		collector[bus.Stats]{attached, busMetrics, func() bus.Stats { return p.Bus.Stats() }},
		collector[remote.Stats]{attached, messengerMetrics, func() remote.Stats { return p.Messenger.Stats() }},
		collector[publish.Stats]{attached, publisherMetrics, m.Publishers.Read},
		collector[access.Stats]{attached, loginMetrics, m.Logins.Read},
		collector[groups.Stats]{attached, consumerMetrics, m.Members.Read},
		collector[share.Stats]{attached, shareMetrics, m.Shares.Read},
		collector[int64]{func() bool { return true }, misplacedMetrics, m.Misplaced.Read},
		collector[*group.Losses]{attached, shareLossMetrics, func() *group.Losses { return p.Coordinators.Losses }},
		collector[*budget.Budget]{attached, expansionMetrics, func() *budget.Budget { return m.o.Expansion }},
		partitionCollector{m}, storeCollector{m}, linkCollector{m}, sicknessCollector{m}, directoryCollector{m},
		clusterLinkCollector{m}, delayCollector{m}, garbageCollector{m}, expiryCollector{m},
	)
}

func (m *Meter) newVersionGauge() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Namespace: "troupe", Subsystem: "build", Name: "info", Help: "Always 1. The labels name the release that the node runs.",
		ConstLabels: prometheus.Labels{"version": m.o.Version, "revision": m.o.Revision},
	}, func() float64 { return 1 })
}
