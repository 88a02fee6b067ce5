package controller

import (
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
)

// overridesAfter returns a resource's overrides after its operations are applied.
func overridesAfter(a *msg.AlteredResource, before map[string]string) (map[string]string, error) {
	after := map[string]string{}
	if !a.Replace {
		maps.Copy(after, before)
	}
	for _, op := range a.Ops {
		switch op.Kind {
		case msg.ConfigSet:
			after[op.Name] = *op.Value
		case msg.ConfigDelete:
			delete(after, op.Name)
		default:
			list, err := editedList(a.Type, op, after)
			if err != nil {
				return nil, err
			}
			after[op.Name] = list
		}
	}
	return after, nil
}

// editedList returns a list config with elements added or removed. Without an override, it starts from the default.
func editedList(t msg.ResourceType, op msg.ConfigOp, overrides map[string]string) (string, error) {
	key, ok := configs.Lookup(t, op.Name)
	if !ok {
		return "", unknownConfig(t, op.Name)
	}
	if key.Type != configs.List {
		return "", msg.Errorf(kerr.InvalidConfig, "Can't %s to key %s because its type is not LIST.", listOpNames[op.Kind], op.Name)
	}
	value, set := overrides[op.Name]
	if !set && key.Default != nil {
		value = *key.Default
	}
	list := slices.DeleteFunc(strings.Split(value, ","), func(e string) bool { return e == "" })
	for _, element := range strings.Split(*op.Value, ",") {
		at := slices.Index(list, element)
		switch {
		case op.Kind == msg.ConfigAppend && at < 0:
			list = append(list, element)
		case op.Kind == msg.ConfigSubtract && at >= 0:
			list = slices.Delete(list, at, at+1)
		}
	}
	return strings.Join(list, ","), nil
}

var listOpNames = map[msg.ConfigOpKind]string{msg.ConfigAppend: "APPEND", msg.ConfigSubtract: "SUBTRACT"}

// checkOverrides checks each changed override, and then that all of the resource's configs are consistent.
func (r *round) checkOverrides(t msg.ResourceType, name string, changed, all map[string]string) error {
	for _, key := range slices.Sorted(maps.Keys(changed)) {
		if err := checkOverride(t, key, changed[key]); err != nil {
			return err
		}
		if err := r.checkQueueTopicLevel(key); err != nil {
			return err
		}
		if err := r.checkImportEndsLevel(key); err != nil {
			return err
		}
		if err := r.checkRacks(t, key, changed[key]); err != nil {
			return err
		}
		if err := r.checkDeadLetters(t, key, changed[key]); err != nil {
			return err
		}
		switch k, _ := configs.Lookup(t, key); {
		case name != "" && k.ClusterWide:
			return msg.Errorf(configError(t), "%s can't be set for a single node: set it for all nodes", key)
		case name == "" && k.PerNode:
			return msg.Errorf(configError(t), "Cannot update these configs at default cluster level, broker id must be specified: Set(%s)",
				key)
		}
	}
	if err := checkConditions(t, name, changed); err != nil {
		return err
	}
	if err := r.checkPointConfigs(t, name, all); err != nil {
		return err
	}
	if err := r.checkTiering(t, name, all); err != nil {
		return err
	}
	if len(all) == 0 {
		return nil
	}
	if err := checkDelays(t, name, all); err != nil {
		return err
	}
	if err := configs.Check(t, r.effectiveConfigs(t, name, all)); err != nil {
		return msg.Errorf(configError(t), "%v", err)
	}
	return nil
}

// configError is the error code for an invalid config. Kafka uses a different one for broker configs (KAFKA-13609).
func configError(t msg.ResourceType) *kerr.Error {
	if t == msg.BrokerResource {
		return kerr.InvalidRequest
	}
	return kerr.InvalidConfig
}

// effectiveConfigs returns the config values that a resource would have with these overrides. For a group it includes
// the broker's configs, which limit those of the group.
func (r *round) effectiveConfigs(t msg.ResourceType, name string, overrides map[string]string) map[string]string {
	if t == msg.BrokerResource {
		broker := r.node.Broker(r.image())
		if name == "" {
			broker.Cluster = overrides
		} else {
			broker.Own = overrides
		}
		return valuesOf(configs.Describe(t, broker))
	}
	values := map[string]string{}
	if t == msg.GroupResource {
		values = maps.Clone(r.brokerValues())
	}
	layers := r.node.Topic(r.image(), "") // a group inherits from the same ones
	layers.Own = overrides
	maps.Copy(values, valuesOf(configs.Describe(t, layers)))
	return values
}

// brokerValues returns the values of this node's own configs. There are many, so they are resolved once for a round
// that alters many groups.
func (r *round) brokerValues() map[string]string {
	if r.broker == nil {
		r.broker = valuesOf(configs.Describe(msg.BrokerResource, r.node.Broker(r.image())))
	}
	return r.broker
}

func valuesOf(described []configs.Value) map[string]string {
	values := make(map[string]string, len(described))
	for _, v := range described {
		if v.Value != nil {
			values[v.Key.Name] = *v.Value
		}
	}
	return values
}

func checkOverride(t msg.ResourceType, name, value string) error {
	key, ok := configs.Lookup(t, name)
	if !ok {
		return unknownConfig(t, name)
	}
	code := configError(t)
	if key.ReadOnly {
		return msg.Errorf(code, "Cannot update these configs dynamically: Set(%s). Set it where the node is started.", name)
	}
	if !utf8.ValidString(value) {
		return msg.Errorf(code, "Invalid value %q for configuration %s: it is not UTF-8.", value, name)
	}
	if err := key.Parse(value); err != nil {
		return msg.Errorf(code, "%v", err)
	}
	return nil
}

func unknownConfig(t msg.ResourceType, name string) error {
	kind := map[msg.ResourceType]string{msg.TopicResource: "topic", msg.BrokerResource: "broker", msg.GroupResource: "group"}[t]
	return msg.Errorf(kerr.InvalidConfig, "Unknown %s config name: %s. DescribeConfigs lists those that there are.", kind, name)
}

// checkImportEndsLevel rejects that config while the next controller may be one that does not know it.
func (r *round) checkImportEndsLevel(key string) error {
	if level := r.image().Level(); key == msg.ImportEndsConfig && level < metadata.ImportEndsLevel {
		return msg.Errorf(kerr.UnsupportedVersion, "setting %s: the cluster has feature level %d, and this needs %d: upgrade all nodes, "+
			"and set auto.feature.upgrade.enable=true", key, level, metadata.ImportEndsLevel)
	}
	return nil
}
