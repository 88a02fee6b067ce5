package configs

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// BoundsPrefix begins the broker configs topic.bounds.PREFIX. Each has the Bounds of the topics whose names begin with PREFIX.
const BoundsPrefix = "topic.bounds."

// AllTopics is the prefix that every topic has.
const AllTopics = "*"

// The bounds that are not topic configs: the partitions of all topics of a prefix together, the replicas of each partition,
// and the prefix's StateShare.
const (
	PartitionsBound = "partitions"
	FactorBound     = "replication.factor"
	ShareBound      = "stored.state.percent"
)

// Bounds are what the topics of a prefix may have, by the name of the bound.
type Bounds map[string]Range

// ParseBounds parses a list such as "partitions=200,replication.factor=3,segment.ms=600000..".
func ParseBounds(text string) (Bounds, error) {
	bounds := Bounds{}
	for _, element := range parseList(trim(text)) {
		name, value, _ := strings.Cut(element, "=")
		name = trim(name)
		if _, twice := bounds[name]; twice {
			return nil, fmt.Errorf("the bound %s is given twice", name)
		}
		allowed, err := ParseRange(name, trim(value))
		if err != nil {
			return nil, err
		}
		bounds[name] = allowed
	}
	return bounds, nil
}

// Names returns the names of the bounds, sorted.
func (b Bounds) Names() []string { return slices.Sorted(maps.Keys(b)) }

// String reverses ParseBounds.
func (b Bounds) String() string {
	var list []string
	for _, name := range b.Names() {
		list = append(list, name+"="+b[name].String())
	}
	return strings.Join(list, ",")
}

// CheckBoundedPrefix returns an error if no topic can have a prefix.
func CheckBoundedPrefix(prefix string) error {
	if prefix == AllTopics || msg.ValidTopicName(prefix) || prefix == "." || prefix == ".." {
		return nil
	}
	return fmt.Errorf("invalid prefix: got %.255q, want the beginning of topic names without a wildcard, such as shop., or %s "+
		"for all topics", prefix, AllTopics)
}

// BoundsIn returns the bounds among broker configs, by prefix. It skips what can't be parsed, which another version may have written.
func BoundsIn(values map[string]string) map[string]Bounds {
	all := map[string]Bounds{}
	for name, text := range values {
		if prefix, ok := strings.CutPrefix(name, BoundsPrefix); ok {
			if bounds, err := ParseBounds(text); err == nil && len(bounds) > 0 {
				all[prefix] = bounds
			}
		}
	}
	return all
}

// Covers reports whether the bounds of a prefix apply to a topic.
func Covers(prefix, topic string) bool {
	return (prefix == AllTopics || strings.HasPrefix(topic, prefix)) && !Unbounded(topic)
}

// Unbounded reports whether a topic is one that the cluster itself needs, so that no bound and no lack of memory prevents it.
func Unbounded(topic string) bool {
	return msg.InternalTopic(topic) || topic == msg.SchemasTopic || topic == msg.LinkLedgerTopic
}

// boundsKey returns the key for the bounds of a prefix. It accepts any prefix, so that Parse can say what is wrong with it.
func boundsKey(name string) (*Key, bool) {
	prefix, ok := strings.CutPrefix(name, BoundsPrefix)
	if !ok {
		return nil, false
	}
	explain := func(p parsed) error {
		if err := CheckBoundedPrefix(prefix); err != nil {
			return err
		}
		_, err := ParseBounds(p.text)
		return err
	}
	return &Key{
		Name: name, Type: List, ClusterWide: true, explain: explain,
		Doc: "Not in Kafka: the bounds of the topics with this prefix, as in partitions=200,replication.factor=3,segment.ms=600000..",
	}, true
}
