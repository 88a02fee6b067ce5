package node

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe/troupe/gateway/broker/delay"
	"github.com/troupe/troupe/gateway/validate"
)

// newSchedulers returns the schedulers of the staging partitions that this node may lead.
func (n *Node) newSchedulers() *delay.Schedulers {
	return delay.New(delay.Options{
		Node: n.o.ID, Image: n.image.Load, Directory: n.actors.host, Broker: n.deps.broker, System: n.actors.system,
		Configs: validate.NewConfigs(n.o.ID, n.static()), Log: n.log, Memory: n.expansion, TrustsClock: n.monitor.TrustsClock,
	})
}

var delayMetrics = metrics[delay.Stats]{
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
type delayCollector struct{ n *Node }

// Describe implements prometheus.Collector.
func (delayCollector) Describe(to chan<- *prometheus.Desc) { delayMetrics.describe(to) }

// Collect implements prometheus.Collector.
func (c delayCollector) Collect(to chan<- prometheus.Metric) {
	if c.n.stage() < actorsStarted {
		return
	}
	for _, s := range c.n.actors.schedulers.Stats() {
		delayMetrics.collect(to, s, s.Topic)
	}
}
