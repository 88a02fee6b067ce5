package controller

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
)

// stagingConfigs are set by a restore so that its staging topic loses no record. The restored topic is held to their bounds.
var stagingConfigs = []string{"cleanup.policy", "retention.ms", "retention.bytes", "message.timestamp.type"}

// bounds returns the bounds by prefix.
func (r *round) bounds() map[string]configs.Bounds {
	if r.bounded == nil {
		r.bounded = configs.BoundsIn(r.image().Overrides(msg.BrokerResource, ""))
	}
	return r.bounded
}

// prefixesOf returns the bounded prefixes of a topic, the longest first. All of them apply.
func (r *round) prefixesOf(topic string) (prefixes []string) {
	for prefix := range r.bounds() {
		if configs.Covers(prefix, topic) {
			prefixes = append(prefixes, prefix)
		}
	}
	slices.Sort(prefixes)
	slices.Reverse(prefixes)
	return prefixes
}

// isExempt reports whether neither bounds nor memory may prevent a change of a topic. A failback deletes a topic between two forks, so it
// must be able to finish.
func (r *round) isExempt(topic string, validateOnly bool) bool {
	if configs.Unbounded(topic) || r.image().Collector().Restoring || validateOnly && topic == msg.ProbedTopic {
		return true
	}
	for _, link := range r.image().Links() {
		for name, entry := range link.Topics {
			if entry.State == msg.TopicRewinding && (name == topic || entry.Fork == topic) {
				return true
			}
		}
	}
	return false
}

// isBoundsConfig reports whether a broker config is one of those that bound topics.
func isBoundsConfig(key string) bool {
	return key == configs.MemoryCheck || strings.HasPrefix(key, configs.BoundsPrefix)
}

// checkNewTopicBounds checks the replication factor and the configs of a new topic.
func (r *round) checkNewTopicBounds(topic string, factor int, overrides map[string]string, validateOnly bool) error {
	if len(r.prefixesOf(topic)) == 0 || r.isExempt(topic, validateOnly) {
		return nil
	}
	if err := r.checkFactorBounds(topic, 0, factor); err != nil {
		return err
	}
	return r.checkConfigBounds(topic, nil, overrides)
}

func (r *round) checkPartitionBounds(g growth) error {
	for _, prefix := range r.prefixesOf(g.topic) {
		allowed, bounded := r.bounds()[prefix][configs.PartitionsBound]
		if !bounded || g.partitions <= 0 {
			continue
		}
		if has := r.usage().partitionsOf(prefix, r.image()); int64(has+g.partitions) > allowed.Max {
			return r.violation("too many partitions with topic %s: it adds %d, the topics with prefix %s have %d, and their bounds allow "+
				"%s: use fewer, delete topics, %s", g.topic, g.partitions, prefix, has, allowed.Describe(),
				askOperator(prefix, configs.PartitionsBound))
		}
	}
	return nil
}

// checkFactorBounds checks a change of the replication factor. from is 0 for a new topic.
func (r *round) checkFactorBounds(topic string, from, to int) error {
	if prefix, excluded := r.excludesFactor(topic, from, to); excluded {
		return r.violation("invalid replication factor for topic %s: got %d, and the bounds of prefix %s allow %s: choose such a "+
			"factor, %s", topic, to, prefix, r.bounds()[prefix][configs.FactorBound].Describe(), askOperator(prefix, configs.FactorBound))
	}
	return nil
}

func (r *round) excludesFactor(topic string, from, to int) (prefix string, excluded bool) {
	for _, prefix := range r.prefixesOf(topic) {
		allowed, bounded := r.bounds()[prefix][configs.FactorBound]
		if bounded && !allowed.Allows(strconv.Itoa(to)) && (from == 0 || !allowed.AllowsChange(strconv.Itoa(from), strconv.Itoa(to))) {
			return prefix, true
		}
	}
	return "", false
}

// checkConfigBounds checks the values that are in force with a topic's new overrides, defaults included. before is nil for a new topic.
func (r *round) checkConfigBounds(topic string, before, after map[string]string) error {
	was, is := r.node.Topic(r.image(), ""), r.node.Topic(r.image(), "")
	was.Own, is.Own = before, after
	for _, prefix := range r.prefixesOf(topic) {
		bounds := r.bounds()[prefix]
		for _, name := range bounds.Names() {
			allowed := bounds[name]
			if !allowed.IsConfig() || waitsForRestore(after, name) {
				continue
			}
			value := allowed.ValueIn(is)
			existed := before != nil && !waitsForRestore(before, name)
			if allowed.Allows(value) || existed && allowed.AllowsChange(allowed.ValueIn(was), value) {
				continue
			}
			got := fmt.Sprintf("%.100q", value)
			if _, set := after[name]; !set {
				got = "the default " + got
			}
			return r.violation("invalid %s for topic %s: got %s, and the bounds of prefix %s allow %s: set such a value for the topic, %s",
				name, topic, got, prefix, allowed.Describe(), askOperator(prefix, name))
		}
	}
	return nil
}

// waitsForRestore reports whether these are the overrides of a restore's staging topic, and its user can't choose the config.
func waitsForRestore(overrides map[string]string, name string) bool {
	_, set := overrides[name]
	staging := overrides[msg.ImportSourceConfig] == msg.BackupSource && overrides["accept.stored.batches"] == "true"
	return staging && (!set || slices.Contains(stagingConfigs, name))
}

func askOperator(prefix, bound string) string {
	if prefix == configs.AllTopics {
		prefix = "'" + prefix + "'"
	}
	return fmt.Sprintf("or have an operator change the bound with `troupe bounds set %s %s=…`", prefix, bound)
}

// violation returns a POLICY_VIOLATION. It is logged too, as a Metadata response that fails to create a topic has no message.
func (r *round) violation(format string, args ...any) error {
	err := msg.Errorf(kerr.PolicyViolation, format, args...)
	r.core.out.violation = err
	return err
}
