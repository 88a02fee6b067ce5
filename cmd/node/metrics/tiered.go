package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe/troupe/partitions"
	"github.com/troupe/troupe/wal/objects"
	"github.com/troupe/troupe/wal/remote"
)

// tieredStats are in memory: a scrape never reads the object store.
type tieredStats struct {
	partitions.TierStats
	cache   remote.CacheStats
	failing bool
}

var tieredMetrics = table[tieredStats]{
	{newDesc("tiered", "store_failing", "1 while the node can't read the cluster's marker from its object store, is denied "+
		"writes, or has tiered partitions and no store."), gauge, func(s *tieredStats) float64 { return boolValue(s.failing) }},
	{newDesc("tiered", "local_bytes", "Size on disk of this node's replicas of tiered partitions."), gauge,
		func(s *tieredStats) float64 { return float64(s.LocalBytes) }},
	{newDesc("tiered", "remote_bytes", "Size of the objects of the partitions that this node leads. Each fork counts those it shares."),
		gauge, func(s *tieredStats) float64 { return float64(s.RemoteBytes) }},
	{newDesc("tiered", "backlog_bytes", "What the tiered partitions that this node leads have not uploaded yet."), gauge,
		func(s *tieredStats) float64 { return float64(s.BacklogBytes) }},
	{newDesc("tiered", "upload_overdue_seconds", "How long the oldest upload that is due has waited."), gauge,
		func(s *tieredStats) float64 { return s.Overdue.Seconds() }},
	{newDesc("tiered", "uploads_total", "Objects with records that were written and verified."), counter,
		func(s *tieredStats) float64 { return float64(s.Uploads) }},
	{newDesc("tiered", "uploaded_bytes_total", "Size of the objects with records that were written and verified."), counter,
		func(s *tieredStats) float64 { return float64(s.UploadedBytes) }},
	{newDesc("tiered", "upload_failures_total", "Uploads that failed. They are retried."), counter,
		func(s *tieredStats) float64 { return float64(s.UploadFailures) }},
	{newDesc("tiered", "cache_bytes", "Memory of the cache through which objects are read."), gauge,
		func(s *tieredStats) float64 { return float64(s.cache.Bytes) }},
	{newDesc("tiered", "reads_waiting", "Reads of objects that wait for room in the cache, or for the rate limit."), gauge,
		func(s *tieredStats) float64 { return float64(s.cache.Queued) }},
	{newDesc("tiered", "read_failures_total", "Reads of objects that failed."), counter,
		func(s *tieredStats) float64 { return float64(s.cache.Failures) }},
	{newDesc("tiered", "corrupt_reads_total", "Reads that found an object corrupt or missing."), counter,
		func(s *tieredStats) float64 { return float64(s.cache.Corrupt) }},
	{newDesc("tiered", "lost_objects", "Corrupt or missing objects and manifests of the partitions that this node leads."), gauge,
		func(s *tieredStats) float64 { return float64(s.Lost) }},
	{newDesc("tiered", "reuploaded_objects_total", "Corrupt or missing objects that this node has uploaded again from its files."), counter,
		func(s *tieredStats) float64 { return float64(s.Restored) }},
}

func (m *Meter) tieredStats() tieredStats {
	s := tieredStats{failing: m.parts.Health.StoreFails()}
	if m.o.Image().StorageID() != "" {
		s.TierStats, s.cache = m.parts.Host.TierStats(), m.parts.Host.CacheStats()
	}
	return s
}

var storeMetrics = table[objects.Counters]{
	{newDesc("tiered", "requests_total", "Requests to the object store. A listing or a retried read counts once.", "operation"), counter,
		func(c *objects.Counters) float64 { return float64(c.Requests.Load()) }},
	{newDesc("tiered", "request_errors_total", "Requests to the object store that failed.", "operation"), counter,
		func(c *objects.Counters) float64 { return float64(c.Errors.Load()) }},
	{newDesc("tiered", "request_bytes_total", "Bytes written to and read from the object store.", "operation"), counter,
		func(c *objects.Counters) float64 { return float64(c.Bytes.Load()) }},
}

// storeCollector collects storeMetrics.
type storeCollector struct{ m *Meter }

// Describe implements prometheus.Collector.
func (storeCollector) Describe(to chan<- *prometheus.Desc) { storeMetrics.describe(to) }

// Collect implements prometheus.Collector.
func (c storeCollector) Collect(to chan<- prometheus.Metric) {
	for op := range objects.Operations {
		storeMetrics.collect(to, &c.m.o.Objects.Bound.Counters[op], op.String())
	}
}
