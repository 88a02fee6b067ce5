package node

import "github.com/prometheus/client_golang/prometheus"

var misplacedMetrics = metrics[int64]{
	{newDesc("topic", "misplaced_batches_total", "Batches with a key in the wrong partition (misplaced.keys). The log has the topic."),
		counter, func(n *int64) float64 { return float64(*n) }},
}

// misplacedCollector collects misplacedMetrics.
type misplacedCollector struct{ n *Node }

// Describe implements prometheus.Collector.
func (misplacedCollector) Describe(to chan<- *prometheus.Desc) { misplacedMetrics.describe(to) }

// Collect implements prometheus.Collector.
func (c misplacedCollector) Collect(to chan<- prometheus.Metric) {
	var n int64
	if b := c.n.gateways.broker.Load(); b != nil {
		n = b.Queues().Misplaced()
	}
	misplacedMetrics.collect(to, &n)
}
