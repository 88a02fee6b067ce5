package configs

import "strconv"

// BrokerDefaults returns the broker configs whose default here differs from Kafka's. With them, DescribeConfigs shows
// the values in force, which tools copy. replicas is the replication factor of topics that are created without one.
func BrokerDefaults(replicas int) map[string]string {
	return map[string]string{
		"broker.heartbeat.interval.ms":          "1000",
		"broker.session.timeout.ms":             "6000",
		"default.replication.factor":            strconv.Itoa(replicas),
		"group.coordinator.rebalance.protocols": "classic,consumer",
		"process.roles":                         "broker,controller",
	}
}
