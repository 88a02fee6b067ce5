package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe/troupe/gateway/broker/delay"
)

var delayMetrics = table[delay.Stats]{
	{newDesc("delay", "pending_records", "Records that wait in the partitions of the staging topic that are led here.", "topic"), gauge,
		func(s *delay.Stats) float64 { return float64(s.Pending) }},
	{newDesc("delay", "overdue_seconds", "How long ago the next of these records was due, 0 if it is not due yet.", "topic"), gauge,
		func(s *delay.Stats) float64 { return s.Overdue.Seconds() }},
	{newDesc("delay", "delivered_records_total", "Records that this node has delivered from the staging topic.", "topic"), counter,
		func(s *delay.Stats) float64 { return float64(s.Delivered) }},
	{newDesc("delay", "failing_partitions", "Partitions led here whose last attempt to deliver has failed. The log has the cause.",
		"topic"), gauge, func(s *delay.Stats) float64 { return float64(s.Failing) }},
	{newDesc("delay", "held_keys", "Keys that wait behind a record that the target rejects, in the partitions led here.", "topic"),
		gauge, func(s *delay.Stats) float64 { return float64(s.HeldKeys) }},
	{newDesc("delay", "skipped_records", "Records without a due time in the partitions led here. They are never delivered.", "topic"),
		gauge, func(s *delay.Stats) float64 { return float64(s.Skipped) }},
}

// delayCollector collects the metrics of each staging topic.
type delayCollector struct{ m *Meter }

// Describe implements prometheus.Collector.
func (delayCollector) Describe(to chan<- *prometheus.Desc) { delayMetrics.describe(to) }

// Collect implements prometheus.Collector.
func (c delayCollector) Collect(to chan<- prometheus.Metric) {
	if !c.m.attached.Load() {
		return
	}
	for _, s := range c.m.parts.Schedulers.Stats() {
		delayMetrics.collect(to, s, s.Topic)
	}
}
