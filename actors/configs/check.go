package configs

import (
	"fmt"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// orderRule is a rule between two configs: low must be less than high or, unless strict is set, equal to it.
type orderRule struct {
	low, high string
	strict    bool
}

// orderRules are Kafka's rules between configs, by resource type. Broker configs limit a group's configs.
var orderRules = map[msg.ResourceType][]orderRule{
	msg.TopicResource: {{low: "min.compaction.lag.ms", high: "max.compaction.lag.ms"}},
	msg.BrokerResource: slices.Concat(
		[]orderRule{
			{low: "replica.fetch.wait.max.ms", high: "replica.lag.time.max.ms"},
			{low: "replica.fetch.wait.max.ms", high: "replica.socket.timeout.ms"},
			{low: "group.consumer.heartbeat.interval.ms", high: "group.consumer.session.timeout.ms", strict: true},
			{low: "group.share.heartbeat.interval.ms", high: "group.share.session.timeout.ms", strict: true},
			{low: "group.streams.heartbeat.interval.ms", high: "group.streams.session.timeout.ms", strict: true},
			{low: "group.streams.num.standby.replicas", high: "group.streams.max.standby.replicas"},
		},
		minMaxRules("group.", "consumer.", "session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms"),
		minMaxRules("group.", "share.", "session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms",
			"delivery.count.limit", "record.lock.duration.ms", "partition.max.record.locks"),
		minMaxRules("group.", "streams.", "session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms"),
	),
	msg.GroupResource: slices.Concat(
		[]orderRule{
			{low: "consumer.heartbeat.interval.ms", high: "consumer.session.timeout.ms", strict: true},
			{low: "share.heartbeat.interval.ms", high: "share.session.timeout.ms", strict: true},
			{low: "streams.heartbeat.interval.ms", high: "streams.session.timeout.ms", strict: true},
			{low: "streams.num.standby.replicas", high: "group.streams.max.standby.replicas"},
		},
		minMaxRules("", "consumer.", "session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms"),
		minMaxRules("", "share.", "session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms",
			"delivery.count.limit", "record.lock.duration.ms", "partition.max.record.locks"),
		minMaxRules("", "streams.", "session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms"),
	),
}

// minMaxRules returns the rules that each named config must be between its minimum and maximum, which are broker
// configs.
func minMaxRules(prefix, kind string, names ...string) []orderRule {
	var rules []orderRule
	for _, name := range names {
		value := prefix + kind + name
		rules = append(rules,
			orderRule{low: "group." + kind + "min." + name, high: value},
			orderRule{low: value, high: "group." + kind + "max." + name})
	}
	return rules
}

// Check checks the rules between the configs of a resource. all contains the values in force; for a group, those of the
// broker as well. Missing configs have their defaults. Values that can't be parsed are ignored, since Parse reports
// them.
func Check(t msg.ResourceType, all map[string]string) error {
	for _, o := range orderRules[t] {
		low, lowOK := numberOf(t, o.low, all)
		high, highOK := numberOf(t, o.high, all)
		if !lowOK || !highOK || low < high || low == high && !o.strict {
			continue
		}
		must := "less than or equal to"
		if o.strict {
			must = "less than"
		}
		return fmt.Errorf("%s (%d) must be %s %s (%d)", o.low, low, must, o.high, high)
	}
	return nil
}

// numberOf returns the value of a config of the resource type or, if that has none with this name, of the broker.
func numberOf(t msg.ResourceType, name string, all map[string]string) (int64, bool) {
	k, ok := byName[t][name]
	if !ok {
		k = byName[msg.BrokerResource][name]
	}
	text, set := all[name]
	if !set && k.Default != nil {
		text = *k.Default
	}
	p, err := k.parse(text)
	return p.whole, err == nil
}
