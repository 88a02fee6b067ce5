package metrics

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe/troupe/actors"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/gateway/budget"
)

var actorMetrics = table[actors.Stats]{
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

var expansionMetrics = table[*budget.Budget]{
	{newDesc("requests", "memory_bytes", "Memory reserved for what requests expand to, in all protocols."), gauge,
		func(b **budget.Budget) float64 { return float64((*b).InUse()) }},
	{newDesc("requests", "waiting_for_memory", "Requests that wait until the budget for what requests expand to has room."), gauge,
		func(b **budget.Budget) float64 { return float64((*b).Waiting()) }},
}

var expiryDesc = newDesc("tls", "certificate_expiry_timestamp_seconds",
	"When the first of the certificates of the node, its listeners and their CAs expires, in seconds since 1970.")

// expiryCollector collects nothing from a node without certificates.
type expiryCollector struct{ m *Meter }

// Describe implements prometheus.Collector.
func (expiryCollector) Describe(to chan<- *prometheus.Desc) { to <- expiryDesc }

// Collect implements prometheus.Collector.
func (c expiryCollector) Collect(to chan<- prometheus.Metric) {
	if all := c.m.o.Certificates.All(); len(all) > 0 {
		first := slices.MinFunc(all, func(a, b *certificates.Store) int { return a.Expires().Compare(b.Expires()) })
		to <- prometheus.MustNewConstMetric(expiryDesc, gauge, float64(first.Expires().Unix()))
	}
}

var (
	sickDesc = newDesc("node", "sick", "1 while the node is sick, and leaves leadership to others. cause is wrong_clock, full_disk, "+
		"slow_disk, broken_network, or no_object_store, which concerns only tiered partitions.", "cause")
	clockUnconfirmedDesc = newDesc("node", "clock_unconfirmed",
		"1 while no majority of the nodes agrees on the time. The node then deletes nothing by age and delivers no delayed records.")
	overloadedDesc = newDesc("node", "overloaded",
		"1 while work for clients or other nodes has queued for the processors in the last 8 s. If it stays, add processors or nodes.")
	clockOffsetDesc = newDesc("node", "clock_offset_seconds", "How far the machine's clock is ahead of the median of the nodes.")
)

// sicknessCollector collects the metrics of the node's health.
type sicknessCollector struct{ m *Meter }

// Describe implements prometheus.Collector.
func (sicknessCollector) Describe(to chan<- *prometheus.Desc) {
	to <- sickDesc
	to <- clockUnconfirmedDesc
	to <- clockOffsetDesc
	to <- overloadedDesc
}

// Collect implements prometheus.Collector.
func (c sicknessCollector) Collect(to chan<- prometheus.Metric) {
	if !c.m.attached.Load() {
		return
	}
	s := c.m.parts.Health.Status()
	for _, cause := range (^msg.Sickness(0)).Causes() {
		to <- prometheus.MustNewConstMetric(sickDesc, gauge, boolValue(slices.Contains(s.Sick.Causes(), cause)), cause)
	}
	to <- prometheus.MustNewConstMetric(clockUnconfirmedDesc, gauge, boolValue(!c.m.o.Monitor.KnowsTime()))
	to <- prometheus.MustNewConstMetric(overloadedDesc, gauge, boolValue(s.Overloaded))
	to <- prometheus.MustNewConstMetric(clockOffsetDesc, gauge, c.m.o.Monitor.ClockAhead().Seconds())
}
