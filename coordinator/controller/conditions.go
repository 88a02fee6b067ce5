package controller

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// checkConditions checks a topic that turns on conditional writes.
func checkConditions(t msg.ResourceType, name string, changed map[string]string) error {
	turnsOn := t == msg.TopicResource && msg.ParseConditionMode(changed[msg.ConditionsConfig]) != msg.NoConditions
	if turnsOn && (msg.InternalTopic(name) || name == msg.SchemasTopic) {
		return msg.Errorf(kerr.InvalidConfig, "%s can't be set for topic %s, which the nodes write themselves", msg.ConditionsConfig, name)
	}
	return nil
}

// checkKeysArePlaced applies configs.CheckNewKeyIndex to a change of a topic that exists.
func (r *round) checkKeysArePlaced(a *msg.AlteredResource, before, after map[string]string) error {
	topic, _ := r.image().Topic(a.Name)
	named := slices.ContainsFunc(a.Ops, func(op msg.ConfigOp) bool {
		return op.Name == msg.MisplacedKeysConfig && op.Kind == msg.ConfigSet
	})
	if err := configs.CheckNewKeyIndex(a.Name, len(topic.Partitions), before, after, named); err != nil {
		return msg.Errorf(kerr.PolicyViolation, "%v", err)
	}
	return nil
}

// keepIndexedKeys ends the retention of the key indexes of earlier releases, unless the topic, the cluster or bounds ask for one.
func (r *round) keepIndexedKeys() {
	const retention = "retention.ms"
	for _, t := range r.image().Topics() {
		layers := r.node.Topic(r.image(), t.Name)
		if !configs.HasKeyIndex(layers.Own) || msg.LinkOf(layers.Own) != "" ||
			configs.Resolve(msg.TopicResource, retention, layers).Source != configs.Default {
			continue
		}
		after := maps.Clone(layers.Own)
		after[retention] = "-1"
		if r.checkConfigBounds(t.Name, layers.Own, after) == nil {
			r.must(metadata.SetConfig(msg.TopicResource, t.Name, retention, after[retention]))
		}
	}
}

// checkKeysStay rejects more partitions for a topic with a key index: keys would move to partitions in which they pass as absent. The
// copy of a link follows its source.
func (r *round) checkKeysStay(t *msg.ExpandedTopic) error {
	if !t.ByLink && msg.ParseConditionMode(r.image().Overrides(msg.TopicResource, t.Name)[msg.ConditionsConfig]) == msg.KeyConditions {
		return msg.Errorf(kerr.PolicyViolation, "topic %s has %s=key, and its keys would move to other partitions: copy its records to "+
			"a topic with more partitions", t.Name, msg.ConditionsConfig)
	}
	if _, rejects := configs.MisplacedKeys(r.image().Overrides(msg.TopicResource, t.Name)); rejects && !t.ByLink {
		return msg.Errorf(kerr.PolicyViolation, "topic %s has %s=reject, and its keys would move to other partitions, out of order: let "+
			"its readers catch up, and set that to warn while you add partitions", t.Name, msg.MisplacedKeysConfig)
	}
	return nil
}
