package configs

import "github.com/troupe/troupe/actors/msg"

const seriesLimit = "metrics.max.series"

// Scrapers is not an ACL, since existing wildcards would grant it, and not dynamic, since AlterConfigs would.
const Scrapers = "metrics.scrapers"

var metricKeys = []*Key{{
	Name: seriesLimit, Type: Int, Default: is("2000"), allowed: between(0, 100_000), whenSet: true,
	Doc: "Not in Kafka: how many series a node reports for each metric of topics, groups and queues. The rest is combined in one " +
		"overflow series.",
}, {
	Name: Scrapers, Type: String, Default: is(""), ReadOnly: true, whenSet: true,
	Doc: "Not in Kafka: principals that may read /metrics without Describe on the cluster, separated by semicolons, such as " +
		"User:prometheus. They get the series of the topics and groups that they may describe.",
}}

// SeriesLimit returns the node's metrics.max.series.
func (n Node) SeriesLimit(d Dynamic) int {
	return int(brokerNumber(seriesLimit, n.Broker(d).brokerLayers(msg.BrokerResource)))
}
