package client

import (
	"maps"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// memoryNode has the broker configs of a Memory. A test can't change them, and its real cluster may have raised these limits. Besides,
// tests publish late timestamps to let event time pass, and their clocks may stand in the year 2000.
var memoryNode = configs.Node{Static: map[string]string{
	"message.max.bytes":                  strconv.Itoa(math.MaxInt32),
	"log.message.timestamp.after.max.ms": strconv.FormatInt(math.MaxInt64, 10),
}}

// widestGroupBounds are the highest values that a node can be configured to allow for a group.
var widestGroupBounds = map[string]string{
	"group.share.max.delivery.count.limit":       "250",
	"group.share.max.partition.max.record.locks": "10000",
	"group.share.max.record.lock.duration.ms":    "43200000",
}

// memoryOverrides implements configs.Dynamic for a caller that holds mu.
type memoryOverrides struct{ *Memory }

func (memoryOverrides) DefaultReplicas() int { return 1 }

func (o memoryOverrides) Overrides(t msg.ResourceType, name string) map[string]string {
	switch {
	case t == msg.TopicResource && o.topics[name] != nil:
		return o.topics[name].configs
	case t == msg.GroupResource && o.shareGroups[name] != nil:
		return o.shareGroups[name].configs
	}
	return nil
}

func topicLayers(own map[string]string) configs.Layers {
	return configs.Layers{Own: own, Static: memoryNode.Static}
}

func (t *memoryTopic) configure(own map[string]string) {
	t.configs, t.parsed = own, configs.Topic(topicLayers(own))
}

// isEnabled reports whether a boolean config is true.
func (t *memoryTopic) isEnabled(name string) bool {
	return *configs.Resolve(msg.TopicResource, name, topicLayers(t.configs)).Value == "true"
}

// withChanges returns a new map, in which changes replace or add to the configs before.
func withChanges(before, changes map[string]string) map[string]string {
	after := map[string]string{}
	maps.Copy(after, before)
	maps.Copy(after, changes)
	return after
}

// checkConfigs checks the names and values of a resource's configs, and their order. A bound that depends on a node's configs is left out.
func checkConfigs(operation string, t msg.ResourceType, own map[string]string) error {
	for _, name := range slices.Sorted(maps.Keys(own)) {
		key, known := configs.Lookup(t, name)
		if !known {
			return errorf(kerr.InvalidConfig, "%s: unknown config %.255q: check its spelling", operation, name)
		}
		if !utf8.ValidString(own[name]) {
			return errorf(kerr.InvalidConfig, "%s: invalid config %s: got %.255q, want UTF-8", operation, name, own[name])
		}
		if err := key.Parse(own[name]); err != nil {
			return invalidConfig(operation, err)
		}
	}
	values := map[string]string{}
	for _, key := range slices.Concat(configs.Keys(t), configs.Keys(msg.BrokerResource)) {
		values[key.Name] = widestGroupBounds[key.Name] // Check takes a missing value for its default, and ignores an empty one
	}
	maps.Copy(values, own)
	return invalidConfig(operation, configs.Check(t, values))
}

// checkTopicConfigs checks the configs that a topic is to have after a change.
func checkTopicConfigs(operation, topic string, before, after map[string]string) error {
	if err := checkConfigs(operation, msg.TopicResource, after); err != nil {
		return err
	}
	if err := configs.CheckTiering(topic, configs.Tiered(before), topicLayers(after)); err != nil {
		return invalidConfig(operation, err)
	}
	return invalidConfig(operation, configs.CheckDelays(topic, after))
}

// invalidConfig returns nil for nil.
func invalidConfig(operation string, err error) error {
	if err == nil {
		return nil
	}
	return errorf(kerr.InvalidConfig, "%s: %v", operation, err)
}
