package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	garbage "github.com/troupe/troupe/coordinator/collector"
)

type garbageStats struct {
	garbage.Stats
	suspended float64
	// pointAge and pointInterval are in seconds.
	pointAge, pointInterval float64
}

var garbageMetrics = table[garbageStats]{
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
var storedGarbageMetrics = table[garbageStats]{
	{newDesc("tiered", "gc_suspended", "1 while no object is deleted until an operator runs `troupe storage adopt`."),
		gauge, func(s *garbageStats) float64 { return s.suspended }},
	{newDesc("restore_point", "age_seconds", "The age of the cluster's newest restore point, or -1 if it has taken none."),
		gauge, func(s *garbageStats) float64 { return s.pointAge }},
	{newDesc("restore_point", "interval_seconds", "The configured time between two restore points, or 0 if they are not enabled."),
		gauge, func(s *garbageStats) float64 { return s.pointInterval }},
}

// garbageCollector collects garbageMetrics and storedGarbageMetrics.
type garbageCollector struct{ m *Meter }

// Describe implements prometheus.Collector.
func (garbageCollector) Describe(to chan<- *prometheus.Desc) {
	garbageMetrics.describe(to)
	storedGarbageMetrics.describe(to)
}

// Collect implements prometheus.Collector.
func (c garbageCollector) Collect(to chan<- prometheus.Metric) {
	var s garbageStats
	if published := c.m.o.Garbage(); published != nil {
		s.Stats = *published
	}
	garbageMetrics.collect(to, &s)
	if !c.m.o.UpToDate() {
		return
	}
	if c.m.o.Image().Collector().Suspended != "" {
		s.suspended = 1
	}
	points := c.m.parts.Health.RestorePoints()
	s.pointAge, s.pointInterval = points.AgeSeconds, points.IntervalSeconds
	storedGarbageMetrics.collect(to, &s)
}
