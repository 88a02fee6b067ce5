package deletion

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

var (
	// inherited are the topic configs that decide what is deleted, and have a default in the brokers' configs.
	inherited = []string{"cleanup.policy", "retention.bytes", "retention.ms", "delete.retention.ms", "min.compaction.lag.ms"}
	// lenient has the value with which each of them deletes least.
	lenient = map[string]string{"cleanup.policy": "", "retention.bytes": "-1", "retention.ms": "-1",
		"delete.retention.ms": "9223372036854775807", "min.compaction.lag.ms": "9223372036854775807"}
	// topicKeys adds those that only a topic has.
	topicKeys = slices.Concat(inherited, []string{configs.FinishedRetention, configs.RemoteStorage, msg.ConditionsConfig,
		msg.DelayTargetConfig, msg.LinkNameConfig, msg.StoredBatchesConfig})
	// brokerKeys are the defaults of inherited.
	brokerKeys = []string{"log.cleanup.policy", "log.retention.bytes", "log.retention.ms", "log.retention.minutes", "log.retention.hours",
		"log.cleaner.delete.retention.ms", "log.cleaner.min.compaction.lag.ms"}
)

// limits are the rules by which a partition loses records. A negative number sets no limit.
type limits struct {
	age   time.Duration
	bytes int64
	// compactAge is the age from which compaction may remove records or tombstones.
	compactAge time.Duration
	// untiered is set if the records that are only in the object store are given up.
	untiered bool
}

var noLimits = limits{age: -1, bytes: -1, compactAge: -1}

// tightened returns the limits that a change adds or lowers on one node.
func tightened(before, after configs.Layers) limits {
	old, next := configs.Topic(before), configs.Topic(after)
	if !old.Delete {
		old.RetentionTime, old.RetentionBytes = -1, -1
	}
	l := noLimits
	if next.Delete {
		l.age, l.bytes = ifLower(old.RetentionTime, next.RetentionTime), ifLower(old.RetentionBytes, next.RetentionBytes)
	}
	l.age = lowest(l.age, ifLower(configs.FinishedRetentionOf(before.Own), configs.FinishedRetentionOf(after.Own)))
	if next.Compact && !old.Compact {
		l.compactAge = 0
	} else if next.Compact {
		l.compactAge = lowest(ifLower(old.MinCompactionLag, next.MinCompactionLag), ifLower(old.DeleteRetention, next.DeleteRetention))
	}
	l.untiered = old.Tiering.Enabled && !next.Tiering.Enabled
	return l
}

// tightensDefaults reports whether a change of a node's configs tightens the limits of any topic, whichever configs that overrides.
func tightensDefaults(before, after configs.Layers) bool {
	old, next := configs.Topic(before), configs.Topic(after)
	return next.Delete && !old.Delete || next.Compact && !old.Compact || ifLower(old.RetentionTime, next.RetentionTime) >= 0 ||
		ifLower(old.RetentionBytes, next.RetentionBytes) >= 0 || next.MinCompactionLag < old.MinCompactionLag ||
		next.DeleteRetention < old.DeleteRetention
}

// and returns the limits that delete what either deletes.
func (l limits) and(m limits) limits {
	return limits{lowest(l.age, m.age), lowest(l.bytes, m.bytes), lowest(l.compactAge, m.compactAge), l.untiered || m.untiered}
}

// ifLower returns the next limit if it is lower than the old one, and otherwise -1.
func ifLower[N ~int64](old, next N) N {
	if next >= 0 && (old < 0 || next < old) {
		return next
	}
	return -1
}

func lowest[N ~int64](a, b N) N {
	if ifLower(a, b) >= 0 {
		return b
	}
	return a
}

// layersOf returns the values behind the configs that a node has described, as the layers of a topic.
func layersOf(described kafkaclient.Configs) configs.Layers {
	l := configs.Layers{Own: described.Overrides(kmsg.ConfigSourceDynamicTopicConfig), Node: map[string]string{},
		Cluster: map[string]string{}, Static: map[string]string{}}
	layers := map[kmsg.ConfigSource]map[string]string{kmsg.ConfigSourceDynamicBrokerConfig: l.Node,
		kmsg.ConfigSourceDynamicDefaultBrokerConfig: l.Cluster, kmsg.ConfigSourceStaticBrokerConfig: l.Static}
	for _, config := range described.List {
		for _, s := range config.ConfigSynonyms {
			if layer := layers[s.Source]; layer != nil && s.Value != nil {
				layer[s.Name] = *s.Value
			}
		}
	}
	return l
}
