package metrics

import "github.com/prometheus/client_golang/prometheus"

// metric is a metric whose value is taken from a T.
type metric[T any] struct {
	desc  *prometheus.Desc
	kind  prometheus.ValueType
	value func(*T) float64
}

// table holds all metrics of a T.
type table[T any] []metric[T]

// collect sends the metrics of s, each with the given labels.
func (f table[T]) collect(to chan<- prometheus.Metric, s *T, labels ...string) {
	for _, m := range f {
		to <- prometheus.MustNewConstMetric(m.desc, m.kind, m.value(s), labels...)
	}
}

func (f table[T]) describe(to chan<- *prometheus.Desc) {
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

// collector collects the metrics of one part of a node, while known returns true.
type collector[T any] struct {
	known   func() bool
	metrics table[T]
	read    func() T
}

// Describe implements prometheus.Collector.
func (c collector[T]) Describe(to chan<- *prometheus.Desc) { c.metrics.describe(to) }

// Collect implements prometheus.Collector.
func (c collector[T]) Collect(to chan<- prometheus.Metric) {
	if c.known() {
		at := c.read()
		c.metrics.collect(to, &at)
	}
}
