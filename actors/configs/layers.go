package configs

import (
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// Source is the origin of a value, with its number in Kafka's protocol.
type Source int8

const (
	DynamicTopic         Source = 1
	DynamicBroker        Source = 2 // of this node only
	DynamicDefaultBroker Source = 3 // of all nodes
	StaticBroker         Source = 4 // flag, environment or file
	Default              Source = 5
	DynamicGroup         Source = 8
)

// String returns the source's name in Kafka's tools.
func (s Source) String() string {
	switch s {
	case DynamicTopic:
		return "DYNAMIC_TOPIC_CONFIG"
	case DynamicBroker:
		return "DYNAMIC_BROKER_CONFIG"
	case DynamicDefaultBroker:
		return "DYNAMIC_DEFAULT_BROKER_CONFIG"
	case StaticBroker:
		return "STATIC_BROKER_CONFIG"
	case Default:
		return "DEFAULT_CONFIG"
	case DynamicGroup:
		return "DYNAMIC_GROUP_CONFIG"
	}
	return "UNKNOWN"
}

// Layers are the possible origins of a value. Each may be nil.
type Layers struct {
	Own     map[string]string // the resource's dynamic overrides (topic, group, or this node)
	Cluster map[string]string // dynamic, all brokers
	Node    map[string]string // dynamic, this node (for topics and groups)
	Static  map[string]string // flag, environment, file
	// Defaults contains the defaults that differ from Kafka's, see BrokerDefaults.
	Defaults map[string]string
}

// brokerLayer is a layer with broker configs.
type brokerLayer struct {
	values map[string]string
	source Source
}

// layers returns the layers with broker configs, in order of precedence.
func (l Layers) brokerLayers(t msg.ResourceType) []brokerLayer {
	node := l.Node
	if t == msg.BrokerResource {
		node = l.Own
	}
	return []brokerLayer{{node, DynamicBroker}, {l.Cluster, DynamicDefaultBroker}, {l.Static, StaticBroker}, {l.Defaults, Default}}
}

// Value is the value of a config that is in force.
type Value struct {
	Key      *Key
	Value    *string // canonical; nil for null, and always nil for sensitive configs
	Source   Source
	Synonyms []Synonym // most specific first
}

// Synonym is one of the possible origins of the value.
type Synonym struct {
	Name   string
	Value  *string // in the unit of Name; nil for sensitive configs
	Source Source
}

// layerValue is a value from a layer, with the key under which the layer has it. The key can parse it.
type layerValue struct {
	key    *Key
	text   string
	source Source
}

// fallbacks are the broker configs that apply if another one isn't set, in order of precedence (Kafka's
// brokerConfigSynonyms).
var fallbacks = map[string][]string{
	"log.retention.ms":      {"log.retention.minutes", "log.retention.hours"},
	"log.retention.minutes": {"log.retention.hours"},
	"log.roll.ms":           {"log.roll.hours"},
	"log.roll.jitter.ms":    {"log.roll.jitter.hours"},
	"log.flush.interval.ms": {"log.flush.scheduler.interval.ms"},
}

// withFallbacks returns a broker config and its fallbacks.
func (k *Key) withFallbacks() []*Key {
	chain := []*Key{k}
	if k.base != "" {
		return append(chain, byName[msg.BrokerResource][k.base])
	}
	for _, name := range fallbacks[k.Name] {
		chain = append(chain, byName[msg.BrokerResource][name])
	}
	return chain
}

// valuesIn returns the values of a broker config and its fallbacks, first from the layers and then from the defaults,
// in order of precedence. It skips values that can't be parsed, which another version may have written.
func (k *Key) valuesIn(layers []brokerLayer) []layerValue {
	var all []layerValue
	chain := k.withFallbacks()
	for _, p := range layers {
		for _, c := range chain {
			if text, ok := p.values[c.Name]; ok && c.Parse(text) == nil && !c.ignores(p.source) {
				all = append(all, layerValue{c, text, p.source})
			}
		}
	}
	for _, c := range chain {
		here := slices.ContainsFunc(all, func(g layerValue) bool { return g.key == c && g.source == Default })
		if c.Default != nil && !here {
			all = append(all, layerValue{c, *c.Default, Default})
		}
	}
	return all
}

// ignores reports whether a value from a source is never in force. Only earlier releases have stored authorizer.mode for one node.
func (k *Key) ignores(s Source) bool {
	return s == DynamicBroker && (k.PerNode && k.IsStaticOnly() || k.Name == authorizerMode)
}

// Describe resolves all keys of a resource type, and those configs of single listeners and of prefixes that are set. The
// result corresponds to that of Kafka's DescribeConfigs.
func Describe(t msg.ResourceType, l Layers) []Value {
	layers := l.brokerLayers(t)
	keys := catalogue[t]
	values := make([]Value, 0, len(keys))
	for _, k := range keys {
		v := k.resolve(t, l.Own, layers)
		if !k.whenSet || v.Source != Default {
			values = append(values, v)
		}
	}
	if t == msg.BrokerResource {
		for _, k := range derivedKeysIn(layers) {
			values = append(values, k.resolve(t, l.Own, layers))
		}
	}
	return values
}

// Resolve resolves one key. It panics if the name is unknown, so use Lookup first for names that aren't constants.
func Resolve(t msg.ResourceType, name string, l Layers) Value {
	k, ok := Lookup(t, name)
	if !ok {
		panic("configs: resolve " + name + ": there is no such config; look up names that come from outside")
	}
	return k.resolve(t, l.Own, l.brokerLayers(t))
}

func (k *Key) resolve(t msg.ResourceType, own map[string]string, layers []brokerLayer) Value {
	if t == msg.BrokerResource {
		return k.value(k.ofBroker(layers))
	}
	all := k.inherited(t, layers)
	if text, ok := own[k.Name]; ok {
		if p, err := k.parse(text); err == nil {
			all = append([]layerValue{{k, k.Type.canonical(p), ownSource(t)}}, all...)
		}
	}
	return k.value(all)
}

// ofBroker returns the possible values of a broker config, starting with the first one under its own name. A fallback
// alone doesn't set it: with log.retention.hours=24, log.retention.ms is null.
func (k *Key) ofBroker(layers []brokerLayer) []layerValue {
	all := k.valuesIn(layers)
	for len(all) > 0 && all[0].key.Name != k.Name {
		all = all[1:]
	}
	return all
}

// brokerNumber returns the value of a broker config that is a number and has a default.
func brokerNumber(name string, layers []brokerLayer) int64 {
	k := byName[msg.BrokerResource][name]
	p, _ := k.parse(k.ofBroker(layers)[0].text)
	return p.whole
}

// inherited returns the broker's values for a config of a topic or group. A default that comes only from a fallback
// isn't listed, as in Kafka: it is the key's own default in another unit.
//
// Kafka also leaves out a static fallback. With log.retention.hours=24 in the broker's file, it reports a retention.ms
// of 86400000 as a default. Here the actual source is reported.
func (k *Key) inherited(t msg.ResourceType, layers []brokerLayer) []layerValue {
	if k.Synonym == "" && t == msg.GroupResource {
		return []layerValue{{k, *k.Default, Default}}
	}
	broker, ok := byName[msg.BrokerResource][k.Synonym]
	if !ok {
		return nil
	}
	all := broker.valuesIn(layers)
	if len(all) > 0 && all[0].source == Default && all[0].key != broker {
		return nil
	}
	return all
}

func ownSource(t msg.ResourceType) Source {
	if t == msg.GroupResource {
		return DynamicGroup
	}
	return DynamicTopic
}

// value returns the config in force, given its possible values in order of precedence.
func (k *Key) value(all []layerValue) Value {
	v := Value{Key: k, Value: k.Default, Source: Default}
	if len(all) > 0 {
		text := k.Redact(all[0].convertTo(k))
		v.Value, v.Source = &text, all[0].source
	}
	for _, g := range all {
		s := Synonym{Name: g.key.Name, Value: new(g.key.Redact(g.text)), Source: g.source}
		if g.key.Sensitive {
			s.Value = nil
		}
		v.Synonyms = append(v.Synonyms, s)
	}
	if k.Sensitive {
		v.Value = nil
	}
	return v
}

// convertTo converts a value to k: to its canonical form, and from hours or minutes to milliseconds if necessary.
// Unlimited is -1 in every unit.
func (g layerValue) convertTo(k *Key) string {
	p, _ := g.key.parse(g.text)
	if unit := millisecondsIn(g.key.Name); unit > 1 && strings.HasSuffix(k.Name, ".ms") {
		p.whole = max(p.whole*unit, -1)
	}
	return g.key.Type.canonical(p)
}

// millisecondsIn returns the unit of a time config in milliseconds, based on the end of its name.
func millisecondsIn(name string) int64 {
	switch {
	case strings.HasSuffix(name, ".hours"):
		return 60 * 60 * 1000
	case strings.HasSuffix(name, ".minutes"):
		return 60 * 1000
	}
	return 1
}
