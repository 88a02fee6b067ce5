package bounds

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// describedAtOnce is the number of topics whose configs one request asks for.
const describedAtOnce = 500

// Use compares one bound with the topics that exist.
type Use struct {
	Prefix  string `json:"prefix"`
	Bound   string `json:"bound"`
	Allowed string `json:"allowed"`
	// InUse is the number of partitions, or the values that the topics have, in the form of a bound. It is "" without topics,
	// and for a share of stored state.
	InUse string `json:"in_use"`
	// Exceeded is set if the use is beyond the bound. Outside has the topics whose own value is.
	Exceeded bool     `json:"exceeded"`
	Outside  []string `json:"outside,omitempty"`
	// Incomplete is set if the prefix has topics that the client may not describe, which are not counted.
	Incomplete bool `json:"incomplete,omitempty"`
}

// topic is what bounds apply to. values is nil unless one of its configs is bounded.
type topic struct {
	name    string
	factors []string // of each partition
	values  map[string]string
}

// Measure returns the use of each bound by the topics that the client may describe, sorted by prefix and bound.
func Measure(ctx context.Context, admin *kadm.Client, all map[string]configs.Bounds) ([]Use, error) {
	topics, err := describe(ctx, admin, all)
	if err != nil {
		return nil, err
	}
	unlisted, err := unlistedTopics(ctx, admin, topics)
	if err != nil {
		return nil, err
	}
	uses := []Use{}
	for _, prefix := range slices.Sorted(maps.Keys(all)) {
		covered := slices.DeleteFunc(slices.Clone(topics), func(t *topic) bool { return !configs.Covers(prefix, t.name) })
		incomplete := slices.ContainsFunc(unlisted, func(name string) bool {
			return configs.Covers(prefix, name) && kafkaclient.HidesTopic(ctx, admin, name)
		})
		for _, name := range all[prefix].Names() {
			use := measure(prefix, name, all[prefix][name], covered)
			use.Incomplete = incomplete && name != configs.ShareBound
			uses = append(uses, use)
		}
	}
	return uses, nil
}

// unlistedTopics returns the names that a sorted list lacks. The permission to read bounds also lists the names of all topics.
func unlistedTopics(ctx context.Context, admin *kadm.Client, listed []*topic) (names []string, _ error) {
	all, err := admin.ListConfigResources(ctx, kadm.ConfigResourceTopic)
	if err := errors.Join(err, all.Err); err != nil {
		return nil, fmt.Errorf("listing the names of all topics: %w", err)
	}
	for _, r := range all.Resources {
		_, found := slices.BinarySearchFunc(listed, r.Name, func(t *topic, name string) int { return strings.Compare(t.name, name) })
		if !found {
			names = append(names, r.Name)
		}
	}
	return names, nil
}

func measure(prefix, name string, allowed configs.Range, topics []*topic) Use {
	use := Use{Prefix: prefix, Bound: name, Allowed: allowed.String()}
	if name == configs.ShareBound { // each coordinator has its own use
		use.Allowed = fmt.Sprint(allowed.Max)
		return use
	}
	if name == configs.PartitionsBound {
		count := 0
		for _, t := range topics {
			count += len(t.factors)
		}
		use.Allowed, use.InUse, use.Exceeded = fmt.Sprint(allowed.Max), strconv.Itoa(count), int64(count) > allowed.Max
		return use
	}
	var values []string
	for _, t := range topics {
		own := t.factors
		if allowed.IsConfig() {
			own = []string{allowed.ValueIn(configs.Layers{Own: t.values})}
		}
		if slices.ContainsFunc(own, func(value string) bool { return !allowed.Allows(value) }) {
			use.Exceeded, use.Outside = true, append(use.Outside, t.name)
		}
		values = append(values, own...)
	}
	slices.SortFunc(values, allowed.Compare)
	values = slices.Compact(values)
	use.InUse = strings.Join(values, "|")
	if allowed.Choices == nil && len(values) > 1 {
		use.InUse = values[0] + ".." + values[len(values)-1]
	}
	return use
}

// describe returns the topics by name.
func describe(ctx context.Context, admin *kadm.Client, all map[string]configs.Bounds) (topics []*topic, _ error) {
	listed, err := admin.ListTopics(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing the topics: %w", err)
	}
	configured := map[string]map[string]string{}
	for _, name := range listed.Names() {
		t := &topic{name: name}
		for _, p := range listed[name].Partitions {
			t.factors = append(t.factors, strconv.Itoa(len(p.Replicas)))
		}
		if boundsConfigOf(all, name) {
			t.values = map[string]string{}
			configured[name] = t.values
		}
		topics = append(topics, t)
	}
	for some := range slices.Chunk(slices.Sorted(maps.Keys(configured)), describedAtOnce) {
		described, err := admin.DescribeTopicConfigs(ctx, some...)
		if err != nil {
			return nil, fmt.Errorf("reading the configs of the topics: %w", err)
		}
		for _, r := range described {
			if r.Err != nil && !errors.Is(r.Err, kerr.UnknownTopicOrPartition) { // it was deleted meanwhile
				return nil, fmt.Errorf("reading the configs of topic %s: %w", r.Name, kafkaclient.SayWhy(r.Err, r.ErrMessage))
			}
			addValues(configured[r.Name], r.Configs)
		}
	}
	return topics, nil
}

func boundsConfigOf(all map[string]configs.Bounds, topic string) bool {
	for prefix, bounds := range all {
		if configs.Covers(prefix, topic) && slices.ContainsFunc(slices.Collect(maps.Values(bounds)), configs.Range.IsConfig) {
			return true
		}
	}
	return false
}
