package node

import (
	"regexp"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/network/bus"
	"github.com/troupe/troupe/actors/remote"
	"github.com/troupe/troupe/coordinator/group"
	"github.com/troupe/troupe/gateway/broker/groups"
	"github.com/troupe/troupe/gateway/broker/share"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/nats/access"
	"github.com/troupe/troupe/gateway/nats/publish"
	"github.com/troupe/troupe/partitions/keyindex"
	"github.com/troupe/troupe/wal"
)

// Metrics are read from their source when they are scraped. No value is stored twice.

// metric is a metric whose value is taken from a T.
type metric[T any] struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(*T) float64
}

// metrics holds all metrics of a T.
type metrics[T any] []metric[T]

// collect sends the metrics of s, each with the given labels.
func (f metrics[T]) collect(to chan<- prometheus.Metric, s *T, labels ...string) {
	for _, m := range f {
		to <- prometheus.MustNewConstMetric(m.desc, m.kind, m.value(s), labels...)
	}
}

func (f metrics[T]) describe(to chan<- *prometheus.Desc) {
	for _, m := range f {
		to <- m.desc
	}
}

const (
	counter = prometheus.CounterValue
	gauge   = prometheus.GaugeValue
)

func newDesc(subsystem, name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(prometheus.BuildFQName("troupe", subsystem, name), help, labels, nil)
}

// boolValue returns 1 for true and 0 for false.
func boolValue(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// collector collects the metrics of one part of a running node.
type collector[T any] struct {
	node    *Node
	metrics metrics[T]
	read    func(*Node) T
}

// Describe implements prometheus.Collector.
func (s collector[T]) Describe(to chan<- *prometheus.Desc) { s.metrics.describe(to) }

// Collect implements prometheus.Collector. It collects nothing while the node is starting.
func (s collector[T]) Collect(to chan<- prometheus.Metric) {
	if s.node.stage() >= actorsStarted {
		at := s.read(s.node)
		s.metrics.collect(to, &at)
	}
}

// metadataCollector is a collector of what comes from the metadata.
type metadataCollector[T any] struct{ collector[T] }

// Collect implements prometheus.Collector. It collects nothing while the node does not know the metadata, as zeros would look like health.
func (s metadataCollector[T]) Collect(to chan<- prometheus.Metric) {
	if s.node.startup.isUpToDate() {
		s.collector.Collect(to)
	}
}

// schedulerLatencies matches Go's metric of how long goroutines that could run have waited. It also tells how many did.
var schedulerLatencies = regexp.MustCompile("^/sched/latencies:seconds$")

// registerMetrics registers the node's own metrics. The Kafka server adds others.
func (n *Node) registerMetrics() {
	n.registry.MustRegister(
		collectors.NewGoCollector(collectors.WithGoCollectorRuntimeMetrics(collectors.GoRuntimeMetricsRule{Matcher: schedulerLatencies})),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		n.started, n.newVersionGauge(),
		collector[actors.Stats]{n, actorMetrics, func(n *Node) actors.Stats { return n.actors.system.Stats() }},
		collector[wal.Stats]{n, walMetrics, func(n *Node) wal.Stats { return n.directories.Stats() }},
		partitionCollector{n},
		collector[keyindex.Stats]{n, keyMetrics, (*Node).keyStats},
		collector[tieredStats]{n, tieredMetrics, (*Node).tieredStats}, storeCollector{n},
		collector[transactionStats]{n, transactionMetrics, (*Node).transactionStats},
		collector[clusterStatus]{n, controllerMetrics, (*Node).clusterStatus},
		metadataCollector[clusterStatus]{collector[clusterStatus]{n, clusterMetrics, (*Node).clusterStatus}},
		collector[bus.Stats]{n, busMetrics, func(n *Node) bus.Stats { return n.network.bus.Stats() }},
		collector[publish.Stats]{n, publisherMetrics, func(n *Node) publish.Stats { return n.publisherStats() }},
		collector[remote.Stats]{n, messengerMetrics, func(n *Node) remote.Stats { return n.network.messenger.Stats() }},
		collector[access.Stats]{n, loginMetrics, func(n *Node) access.Stats { return n.loginStats() }},
		collector[groups.Stats]{n, consumerMetrics, func(n *Node) groups.Stats { return n.consumerStats() }},
		collector[share.Stats]{n, shareMetrics, (*Node).shareStats},
		collector[*group.Losses]{n, shareLossMetrics, func(n *Node) *group.Losses { return n.actors.coordinators.Losses }},
		collector[*budget.Budget]{n, expansionMetrics, func(n *Node) *budget.Budget { return n.expansion }},
		linkCollector{n},
		sicknessCollector{n},
		directoryCollector{n},
		clusterLinkCollector{n},
		delayCollector{n},
		misplacedCollector{n}, garbageMeter{n}, expiryCollector{n},
	)
	n.registry.MustRegister(n.o.Collectors...)
}

// newStartGauge returns the metric for the duration of the start, from the beginning, including recovery, until the
// node serves.
func newStartGauge() prometheus.Gauge {
	return prometheus.NewGauge(prometheus.GaugeOpts{
		Namespace: "troupe", Subsystem: "node", Name: "start_seconds",
		Help: "Time that the node took to start, including recovery, until it served clients; 0 until then.",
	})
}

func (n *Node) newVersionGauge() prometheus.Collector {
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Namespace: "troupe", Subsystem: "build", Name: "info", Help: "Always 1. The labels name the release that the node runs.",
		ConstLabels: prometheus.Labels{"version": n.o.Version, "revision": n.o.Revision},
	}, func() float64 { return 1 })
}

func (n *Node) measureStart(took time.Duration) { n.started.Set(took.Seconds()) }

var actorMetrics = metrics[actors.Stats]{
	{newDesc("actors", "running", "Running actors."), gauge, func(s *actors.Stats) float64 { return float64(s.Actors) }},
	{newDesc("actors", "restarts_total", "Restarts of actors after a panic."), counter,
		func(s *actors.Stats) float64 { return float64(s.Restarts) }},
	{newDesc("actors", "assertions_failed_total", "Failed assertions. Each stops an actor until the node restarts."), counter,
		func(s *actors.Stats) float64 { return float64(s.FailedAssertions) }},
	{newDesc("actors", "mailbox_full_total", "Messages rejected because a mailbox was full."), counter,
		func(s *actors.Stats) float64 { return float64(s.Full) }},
	{newDesc("actors", "queued_bytes", "Bytes of messages queued in mailboxes."), gauge,
		func(s *actors.Stats) float64 { return float64(s.QueuedBytes) }},
}

var walMetrics = metrics[wal.Stats]{
	{newDesc("wal", "syncs_total", "Group commits. Each syncs all logs that have new data."), counter,
		func(s *wal.Stats) float64 { return float64(s.Cycles) }},
	{newDesc("wal", "sync_calls_total", "System calls made by group commits to sync data."), counter,
		func(s *wal.Stats) float64 { return float64(s.SyncCalls) }},
	{newDesc("wal", "synced_logs_total",
		"Logs synced by group commits. Divided by syncs_total, this is the average number of logs per group commit."), counter,
		func(s *wal.Stats) float64 { return float64(s.SyncedLogs) }},
	{newDesc("wal", "sync_seconds_total", "Total time of group commits."), counter,
		func(s *wal.Stats) float64 { return s.SyncTime.Seconds() }},
	{newDesc("wal", "commit_log_writes_total", "Group commits that wrote the commit log instead of syncing files."), counter,
		func(s *wal.Stats) float64 { return float64(s.CommitWrites) }},
	{newDesc("wal", "commit_log_written_bytes_total", "Bytes that group commits wrote to the commit log."), counter,
		func(s *wal.Stats) float64 { return float64(s.CommitBytes) }},
	{newDesc("wal", "commit_log_full_total", "Group commits that synced files because the commit log had no room."), counter,
		func(s *wal.Stats) float64 { return float64(s.CommitFallbacks) }},
	{newDesc("wal", "commit_log_bytes", "Size of the commit logs of all data directories."), gauge,
		func(s *wal.Stats) float64 { return float64(s.CommitLogSize) }},
	{newDesc("wal", "paced_bytes_total", "Bulk I/O that was paced to keep the disks' queues short for light clients."), counter,
		func(s *wal.Stats) float64 { return float64(s.PacedBytes) }},
	{newDesc("wal", "pacer_window_bytes", "Bulk I/O that may be in flight at all disks. It is 0 without a light client."), gauge,
		func(s *wal.Stats) float64 { return float64(s.PacerWindow) }},
	{newDesc("wal", "checkpoints_total", "Checkpoints. Each syncs the written files, and frees a part of the commit log."), counter,
		func(s *wal.Stats) float64 { return float64(s.Checkpoints) }},
	{newDesc("wal", "slowest_sync_seconds", "The longest group commit since the start."), gauge,
		func(s *wal.Stats) float64 { return s.SlowestSync.Seconds() }},
	{newDesc("wal", "appended_bytes_total", "Bytes appended to logs."), counter,
		func(s *wal.Stats) float64 { return float64(s.AppendedBytes) }},
	{newDesc("wal", "read_bytes_total", "Bytes read from logs for clients."), counter,
		func(s *wal.Stats) float64 { return float64(s.ReadBytes) }},
	{newDesc("wal", "evictions_total", "Times that a follower dropped an older part of a log from the page cache."), counter,
		func(s *wal.Stats) float64 { return float64(s.Evictions) }},
	{newDesc("wal", "recoveries_total", "Logs opened and recovered."), counter,
		func(s *wal.Stats) float64 { return float64(s.Recoveries) }},
	{newDesc("wal", "recovery_seconds_total", "Total time of log recoveries."), counter,
		func(s *wal.Stats) float64 { return s.RecoveryTime.Seconds() }},
	{newDesc("wal", "dirty_logs", "Logs that wait for the next group commit."), gauge,
		func(s *wal.Stats) float64 { return float64(s.DirtyLogs) }},
	{newDesc("wal", "open_tails", "Logs that are open for writing."), gauge,
		func(s *wal.Stats) float64 { return float64(s.OpenTails) }},
	{newDesc("wal", "tail_bytes", "Memory used by the tails of logs."), gauge,
		func(s *wal.Stats) float64 { return float64(s.TailBytes) }},
	{newDesc("wal", "read_files", "File descriptors kept open for reading."), gauge,
		func(s *wal.Stats) float64 { return float64(s.ReadFiles) }},
}
