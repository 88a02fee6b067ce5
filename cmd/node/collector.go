package node

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe/troupe/actors/msg"
	garbage "github.com/troupe/troupe/coordinator/collector"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/ops/doctor"
	"github.com/troupe/troupe/wal/objects"
)

// collectorTimeout is how long the garbage collector waits for the controller.
const collectorTimeout = 5 * time.Second

// garbageCollector is what a node keeps of the object store's garbage collector.
type garbageCollector struct {
	started bool // only accessed on the controller's step
	stats   atomic.Pointer[garbage.Stats]
}

// startCollector starts the garbage collector with the first published image that has a storage id. A node without a store needs
// it too, to report on the partitions that it leads.
func (n *Node) startCollector(i *metadata.Image) {
	gc := &n.actors.collector
	if gc.started || i.StorageID() == "" {
		return
	}
	client := admin.New(admin.Options{At: n.actors.system.At, Directory: n.actors.host, Image: n.image.Load, Clock: n.o.Clock,
		Name: fmt.Sprintf("collector-%d", n.o.ID)})
	_, err := n.actors.system.Spawn(garbage.Spec(garbage.Options{
		Node: n.configs(), Image: n.image.Load, Directory: n.actors.host, At: n.actors.system.At,
		Store: n.objects.Bound, Go: n.o.Go, Context: n.lifetime.running, Random: n.o.Random, Marked: n.deps.marked,
		Access: n.o.recordAccess(), Puts: n.objects.Bound.Counters[objects.Put].Requests.Load,
		Publish: func(s garbage.Stats) { gc.stats.Store(&s) }, TrustsClock: n.monitor.TrustsClock,
		Alter: func(q msg.AlterCollector, done func(error)) {
			admin.Decide(client, collectorTimeout, func() *msg.AlterCollector { return new(q) },
				func(_ *msg.AlterCollector, err error) { done(err) })
		},
	}))
	gc.started = err == nil // it fails only while the node stops
}

type garbageStats struct {
	garbage.Stats
	suspended float64
	// pointAge and pointInterval are in seconds.
	pointAge, pointInterval float64
}

var garbageMetrics = metrics[garbageStats]{
	{newDesc("tiered", "gc_overdue_seconds", "How long the controller has been trying to complete a search for garbage."),
		gauge, func(s *garbageStats) float64 { return s.Overdue.Seconds() }},
	{newDesc("tiered", "gc_garbage_objects", "Objects that the controller has found to be garbage, and not deleted yet."),
		gauge, func(s *garbageStats) float64 { return float64(s.Garbage) }},
	{newDesc("tiered", "gc_deleted_objects_total", "Objects that this node has deleted as garbage."),
		counter, func(s *garbageStats) float64 { return float64(s.Deleted) }},
	{newDesc("tiered", "gc_failures_total", "Failed steps of the garbage collector. The log has the reason."),
		counter, func(s *garbageStats) float64 { return float64(s.Failures) }},
	{newDesc("restore_point", "failures_total", "This node's failed attempts to take a restore point. The log has the reason."),
		counter, func(s *garbageStats) float64 { return float64(s.PointFailures) }},
	{newDesc("restore_point", "losses_total", "Partitions whose restore points lack an object, counted in each search for garbage."),
		counter, func(s *garbageStats) float64 { return float64(s.PointLosses) }},
}

// storedGarbageMetrics come from the metadata.
var storedGarbageMetrics = metrics[garbageStats]{
	{newDesc("tiered", "gc_suspended", "1 while no object is deleted until an operator runs `troupe storage adopt`."),
		gauge, func(s *garbageStats) float64 { return s.suspended }},
	{newDesc("restore_point", "age_seconds", "The age of the cluster's newest restore point, or -1 if it has taken none."),
		gauge, func(s *garbageStats) float64 { return s.pointAge }},
	{newDesc("restore_point", "interval_seconds", "The configured time between two restore points, or 0 if they are not enabled."),
		gauge, func(s *garbageStats) float64 { return s.pointInterval }},
}

// garbageMeter collects garbageMetrics and storedGarbageMetrics.
type garbageMeter struct{ n *Node }

// Describe implements prometheus.Collector.
func (garbageMeter) Describe(to chan<- *prometheus.Desc) {
	garbageMetrics.describe(to)
	storedGarbageMetrics.describe(to)
}

// Collect implements prometheus.Collector.
func (m garbageMeter) Collect(to chan<- prometheus.Metric) {
	var s garbageStats
	if published := m.n.actors.collector.stats.Load(); published != nil {
		s.Stats = *published
	}
	garbageMetrics.collect(to, &s)
	if !m.n.startup.isUpToDate() {
		return
	}
	if m.n.Image().Collector().Suspended != "" {
		s.suspended = 1
	}
	points := m.n.restorePoints()
	s.pointAge, s.pointInterval = points.AgeSeconds, points.IntervalSeconds
	storedGarbageMetrics.collect(to, &s)
}

// restorePoints reads the metadata, so all nodes report the same, except for what only the controller knows.
func (n *Node) restorePoints() doctor.RestorePoints {
	image := n.Image()
	p := doctor.RestorePoints{HasStore: image.StorageID() != "", Unclaimed: n.objects.IsUnclaimed(), AgeSeconds: -1,
		IntervalSeconds: n.configs().PointSchedule(image).Interval.Seconds()}
	if newest := image.Collector().Point; newest.ID != "" {
		p.AgeSeconds = n.o.Clock.Now().Sub(time.UnixMilli(newest.Time)).Abs().Seconds()
	}
	if published := n.actors.collector.stats.Load(); published != nil {
		p.Corrupt = published.PointsCorrupt
	}
	return p
}

// maxNamedObstacles bounds the doctor's findings when a node with many topics is down.
const maxNamedObstacles = 5

// topicsThatPreventPoints returns none for a cluster that takes no restore points.
func (n *Node) topicsThatPreventPoints(sees func(topic string) bool) []string {
	image := n.Image()
	if image.Collector().Point.ID == "" && n.configs().PointSchedule(image).Interval == 0 {
		return nil
	}
	names := slices.DeleteFunc(garbage.LeaderlessTopics(image, n.actors.host), func(name string) bool { return !sees(name) })
	return names[:min(len(names), maxNamedObstacles)]
}
