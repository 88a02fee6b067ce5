package metrics

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/troupe/troupe/gateway/mirror/link"
)

var clusterLinkMetrics = table[link.Stats]{
	{newDesc("cluster_link", "paused", "1 while the link from another cluster is paused.", "link"), gauge,
		func(s *link.Stats) float64 { return boolValue(s.Paused) }},
	{newDesc("cluster_link", "problems", "Problems that keep this node's part of the link from advancing. `troupe link status` names them.",
		"link"), gauge, func(s *link.Stats) float64 { return float64(s.Problems) }},
}

var linkedLagMetrics = table[link.TopicStats]{
	{newDesc("cluster_link", "lag_records", "Offsets of the source that the partitions led here lack. It is absent while that is unknown, "+
		"as when the link is paused or can't reach the source.", "link", "topic"), gauge,
		func(s *link.TopicStats) float64 { return float64(s.LagRecords) }},
}

var linkedTopicMetrics = table[link.TopicStats]{
	{newDesc("cluster_link", "lag_seconds", "Age of the last moment of which the partitions led here have all records of the source.",
		"link", "topic"), gauge, func(s *link.TopicStats) float64 { return s.LagSeconds }},
	{newDesc("cluster_link", "failed", "1 if the link can't copy the topic until an operator acts.", "link", "topic"), gauge,
		func(s *link.TopicStats) float64 { return boolValue(s.Failed) }},
	{newDesc("cluster_link", "source_written", "1 if the topic has failed over, and its original has grown since the source returned.",
		"link", "topic"), gauge, func(s *link.TopicStats) float64 { return boolValue(s.SourceWritten) }},
}

// clusterLinkCollector collects the metrics of each link and of its topics.
type clusterLinkCollector struct{ m *Meter }

// Describe implements prometheus.Collector.
func (clusterLinkCollector) Describe(to chan<- *prometheus.Desc) {
	clusterLinkMetrics.describe(to)
	linkedLagMetrics.describe(to)
	linkedTopicMetrics.describe(to)
}

// Collect implements prometheus.Collector.
func (c clusterLinkCollector) Collect(to chan<- prometheus.Metric) {
	for _, s := range c.m.ClusterLinks.Read() {
		clusterLinkMetrics.collect(to, &s, s.Name)
		for name, topic := range s.Topics {
			linkedTopicMetrics.collect(to, topic, s.Name, name)
			if !topic.LagUnknown {
				linkedLagMetrics.collect(to, topic, s.Name, name)
			}
		}
	}
}
