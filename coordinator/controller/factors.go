package controller

import (
	"cmp"

	"github.com/troupe/troupe/coordinator/metadata"
)

// autoFactor is the number of replicas of a partition whose topic doesn't specify one.
const autoFactor = 3

// factorConfigs names the configs with the replication factors of internal topics.
var factorConfigs = map[string]string{
	"__consumer_offsets":  "offsets.topic.replication.factor",
	"__transaction_state": "transaction.state.log.replication.factor",
	"__share_group_state": "share.coordinator.state.topic.replication.factor",
}

// factors returns the values of factorConfigs, by topic.
func (r *round) factors() map[string]int {
	factors := map[string]int{}
	for topic, config := range factorConfigs {
		factors[topic], _ = r.brokerNumber(config)
	}
	return factors
}

// wantedReplicas is the number of replicas that a topic's partitions grow to, or 0 if they don't grow.
func wantedReplicas(t *metadata.Topic, factors map[string]int) int {
	if !t.AutoFactor {
		return 0
	}
	return cmp.Or(factors[t.Name], autoFactor)
}
