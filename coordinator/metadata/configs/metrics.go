package configs

import "github.com/troupe/troupe/actors/msg"

const seriesLimit = "metrics.max.series"

var metricKeys = []*Key{{
	Name: seriesLimit, Type: Int, Default: is("2000"), allowed: between(0, 100_000), whenSet: true,
	Doc: "Not in Kafka: how many series a node reports for each metric of topics, groups and queues. The rest is combined in one " +
		"overflow series.",
}}

// SeriesLimit returns the node's metrics.max.series.
func (n Node) SeriesLimit(d Dynamic) int {
	return int(brokerNumber(seriesLimit, n.Broker(d).brokerLayers(msg.BrokerResource)))
}
