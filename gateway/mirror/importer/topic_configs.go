package importer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/mirror/kinds"
)

// ConfigDifference is a config that a topic has in both clusters, with different values.
type ConfigDifference struct {
	Config string `json:"config"`
	Source string `json:"source"`
	Here   string `json:"here"`
}

// topicConfigs are the configs of a topic in both clusters. to is empty until it exists here.
type topicConfigs struct {
	from, to, defaults map[string]kadm.Config
	// replicas is the number that it has or gets here.
	replicas int16
	// noDelays is why its delay configs are not copied, or "".
	noDelays string
	// noTiering is why it can't become tiered here, or "".
	noTiering string
	// reversed is set if the source's topic has been a copy of this one.
	reversed bool
}

const minInsync, cleanupPolicy = "min.insync.replicas", "cleanup.policy"

func isOwn(c kadm.Config) bool { return c.Source == kmsg.ConfigSourceDynamicTopicConfig }

func valueOf(c kadm.Config) string { return c.MaybeValue() }

// whyNoDelays returns why a copy does not take over the delayed delivery of its original, or "".
func (i *Importer) whyNoDelays(topic string, from *clusterView) string {
	staging := cmp.Or(configs.TopicNamedBy(from.own(topic, msg.DelaySourceConfig)), topic)
	target := cmp.Or(configs.TopicNamedBy(from.own(topic, msg.DelayTargetConfig)), topic)
	const remedy = "; set it when the producers have moved here"
	switch group := msg.DelayGroupPrefix + staging; {
	case !kinds.Delays.CarriedBy(i.operation()):
		return kinds.Delays.In(i.operation()).Note
	case i.Link.Prefix != "":
		return "the topics have other names here" + remedy
	case !i.Link.Filter.Selects(staging) || !i.Link.Filter.Selects(target):
		return "the link does not select both topics" + remedy
	case !i.copiesGroup(group):
		return "the link leaves out group " + group + ", which says what was delivered" + remedy
	}
	return ""
}

// compareConfigs determines the configs with which the topic behaves as it does in the source, where they may have been set for
// all topics. If the topic exists, they are compared with its own.
func (p *plan) compareConfigs(t topicConfigs) {
	p.configs = map[string]*string{}
	p.delayTarget = configs.TopicNamedBy(valueOf(t.from[msg.DelayTargetConfig]))
	p.noDelays = t.noDelays
	p.retention, _ = strconv.ParseInt(valueOf(t.from["retention.ms"]), 10, 64)
	wanted := p.wantedConfigs(&t)
	for _, key := range sortedKeys(wanted) {
		c, have := wanted[key], t.to[key]
		def, known := t.defaults[key]
		known = known || configs.HiddenUnlessSet(key)
		if c.Sensitive || c.Value == nil || !known && !isOwn(c) {
			continue
		}
		// A default of this cluster may change while nothing follows the source, and compaction can't be undone.
		pinned := key == cleanupPolicy || p.policy.compacts && (key == "delete.retention.ms" || key == "min.compaction.lag.ms")
		if isOwn(c) || pinned || *c.Value != def.MaybeValue() {
			if reason := unusable(key, *c.Value, known, t.replicas); reason != "" {
				p.lose(key, *c.Value, reason)
				continue
			}
			p.configs[key] = c.Value
		}
		differs := have.MaybeValue() != *c.Value
		if len(t.to) > 0 && differs {
			p.differ = append(p.differ, ConfigDifference{key, *c.Value, have.MaybeValue()})
		}
		if len(t.to) > 0 && (differs || pinned && !isOwn(have)) {
			p.changes = append(p.changes, kadm.AlterConfig{Name: key, Value: c.Value})
		}
	}
}

func (p *plan) lose(key, value, reason string) {
	p.lost = append(p.lost, fmt.Sprintf("%s=%s (%s)", key, value, strings.TrimSuffix(reason, ".")))
}

// wantedConfigs returns the source's configs that apply here. It notes those that are lost, and those that have to be removed here.
func (p *plan) wantedConfigs(t *topicConfigs) map[string]kadm.Config {
	wanted := map[string]kadm.Config{}
	carried := func(key string) bool {
		k := kinds.OfConfig(key)
		return k == kinds.TopicConfigs || k == kinds.Delays && t.noDelays == ""
	}
	for _, key := range sortedKeys(t.from) {
		switch c := t.from[key]; {
		case carried(key):
			wanted[key] = c
		case !isOwn(c) || valueOf(c) == valueOf(t.to[key]):
		case kinds.OfConfig(key) == kinds.Delays:
			p.lose(key, valueOf(c), t.noDelays)
		case key == configs.LeaderRacks && !isOwn(t.to[key]):
			p.lose(key, valueOf(c), kinds.Placement.In(kinds.Link).Note)
		}
	}
	// Kafka can't have these configs, so it has not removed them.
	_, isTroupe := t.from[storedConfig]
	for _, key := range sortedKeys(t.to) {
		if _, has := t.from[key]; !has && isTroupe && isOwn(t.to[key]) && configs.HiddenUnlessSet(key) && carried(key) {
			p.differ = append(p.differ, ConfigDifference{key, "", valueOf(t.to[key])})
			p.changes = append(p.changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: key})
		}
	}
	p.keepTiering(t, wanted)
	if p.delayTarget != "" {
		p.keepPending(t, wanted)
	}
	lower, _ := strconv.Atoi(valueOf(t.from[minInsync]))
	higher, _ := strconv.Atoi(valueOf(t.to[minInsync]))
	if t.reversed && lower < higher && (!isOwn(t.from[minInsync]) || higher > p.from.Partitions.NumReplicas()) {
		p.lose(minInsync, strconv.Itoa(lower), fmt.Sprintf("it stays %d here, which the source has not taken over", higher))
		delete(wanted, minInsync)
	}
	return wanted
}

// keepPending replaces the configs that a staging topic describes and ignores. Without its delay configs, the copy needs their effective
// values, or retention would delete pending records. With them, it must have no other ones.
func (p *plan) keepPending(t *topicConfigs, wanted map[string]kadm.Config) {
	for _, fixed := range configs.FixedWhileStaging {
		key := fixed[0]
		if c, described := wanted[key]; described && (t.noDelays != "" || isOwn(c) || isOwn(t.to[key])) {
			wanted[key] = kadm.Config{Key: key, Value: &fixed[1], Source: kmsg.ConfigSourceDynamicTopicConfig}
		} else {
			delete(wanted, key)
		}
	}
}

// unusable returns why a config can't be copied, or "".
func unusable(key, value string, known bool, replicas int16) string {
	described, here := configs.Lookup(msg.TopicResource, key)
	if !known || !here {
		return "there is no such config here"
	}
	if err := described.Parse(value); err != nil {
		return cmp.Or(described.Effect, err.Error())
	}
	if n, err := strconv.Atoi(value); key == minInsync && err == nil && n > int(replicas) {
		return fmt.Sprintf("more than the topic has replicas here, %d", replicas)
	}
	return ""
}

// followConfigs gives a copy the configs of its original, and makes it the link's if an import or a deleted link has left it.
func (i *Importer) followConfigs(ctx context.Context, p *plan) error {
	changes := slices.Clone(p.changes)
	if p.owner != i.Link.Name {
		changes = append(changes, kadm.AlterConfig{Name: msg.LinkNameConfig, Value: &i.Link.Name},
			kadm.AlterConfig{Name: msg.LinkPathConfig, Value: new(strings.Join(p.path, ","))})
	}
	if len(changes) == 0 {
		return nil
	}
	altered, err := i.target.AlterTopicConfigs(ctx, changes, i.here(p.name))
	for _, a := range altered {
		err = errors.Join(err, why(a.Err, a.ErrMessage))
	}
	if err != nil {
		return fmt.Errorf("changing its configs: %w", err)
	}
	return nil
}

// settleConfigs gives a link's copies the configs of their originals now. An import names those that differ: they may have been changed
// here on purpose.
func (i *Importer) settleConfigs(ctx context.Context, ends map[string][]int64) error {
	plans, err := i.plans(ctx)
	if err != nil {
		return err
	}
	i.warnOfConfigs(plans)
	for n := range plans {
		switch p := &plans[n]; {
		case ends[p.name] == nil:
		case p.err != nil:
			err = errors.Join(err, p.err)
		case p.state != Importing:
		case i.Link == nil:
			for _, d := range p.differ {
				i.sayOnce("%s keeps %s=%s, and has %q in the source", p.name, d.Config, d.Here, d.Source)
			}
		default:
			if failed := i.followConfigs(ctx, p); failed != nil {
				err = errors.Join(err, fmt.Errorf("topic %s: %w", p.name, failed))
			}
		}
	}
	return err
}

// warnOfConfigs names the configs that copies lack.
func (i *Importer) warnOfConfigs(plans []plan) {
	topics := map[string][]string{}
	for _, p := range plans {
		for _, lost := range p.lost {
			if p.state == Missing || p.state == Importing {
				topics[lost] = append(topics[lost], p.name)
			}
		}
	}
	var lines []string
	for _, lost := range sortedKeys(topics) {
		verb := map[bool]string{false: "is", true: "are"}[len(topics[lost]) > 1]
		lines = append(lines, fmt.Sprintf("%s %s without %s", SomeOf(topics[lost]), verb, lost))
	}
	i.warn(kinds.TopicConfigs.Name, lines...)
}
