package importer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
)

// groupConfig is a config that was set for a group. One that directs dead letters has the principal that writes them.
type groupConfig struct{ group, name, value, principal string }

// String is part of its key in the ledger.
func (c groupConfig) String() string { return fmt.Sprintf("%s of group %q", c.name, c.group) }

func groupOfConfig(description string) string {
	_, quoted, _ := strings.Cut(description, " of group ")
	group, _ := strconv.Unquote(quoted) // "" is no group
	return group
}

// groupConfigs removes only configs that it has set. If topics are renamed, a group may be at home here, and keeps those that it has.
func (i *Importer) groupConfigs() ruleKind[groupConfig] {
	return ruleKind[groupConfig]{name: groupConfigKind, list: i.listGroupConfigs, add: i.setGroupConfigs, remove: i.removeGroupConfigs,
		keepsOwn: i.here("") != "", modest: true, version: func(c groupConfig) string { return c.value }}
}

// copyGroupConfigs follows the configs of groups, without which a queue might lose its order, drop records or begin at the end.
func (i *Importer) copyGroupConfigs(ctx context.Context) error {
	if i.groups.Load() == nil { // the offsets have a problem
		return nil
	}
	err := i.groupConfigs().follow(ctx, i)
	if isRejection(err) {
		i.warn(rejectedConfigs, fmt.Sprintf("%v; set them with `troupe group alter`", err))
	} else if err == nil {
		i.warn(rejectedConfigs)
	}
	return err
}

const rejectedConfigs = "rejected group configs"

// isRejection reports whether this cluster will never accept a config, as one that it does not have.
func isRejection(err error) bool {
	return errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.InvalidRequest) || errors.Is(err, kerr.PolicyViolation) ||
		isDenial(err)
}

func (i *Importer) settleGroupConfigs(ctx context.Context, _ map[string][]int64) error {
	i.deniedConfigs.Clear()
	if err := i.copyGroupConfigs(ctx); !isRejection(err) || i.wouldDropJobs(err) {
		return err
	}
	return nil
}

// wouldDropJobs reports whether an error keeps an import from finishing. Links and moves have all permissions in this cluster.
func (i *Importer) wouldDropJobs(err error) bool {
	return errors.Is(err, kafkaclient.ErrDropsJobs) && i.Link == nil && i.FinalEnds == nil && !i.AcceptLoss
}

// denialPause is how long the configs of a group are not requested after a denial, each of which the source may log.
const denialPause = 10 * time.Minute

// wasDenied reports whether the source has lately denied the configs of a group, or for "" the list of groups with configs.
func (i *Importer) wasDenied(group string) bool {
	at, denied := i.deniedConfigs.Load(group)
	return denied && i.Clock.Now().Sub(at.(time.Time)) < denialPause
}

// configuredGroups returns the groups that have configs in the source. known is false if it does not reveal them.
func (i *Importer) configuredGroups(ctx context.Context) (groups map[string]bool, known bool, _ error) {
	if i.unsupported[kmsg.ListConfigResources] != nil || i.wasDenied("") {
		return nil, false, nil
	}
	q := kmsg.NewPtrListConfigResourcesRequest()
	q.ResourceTypes = []int8{int8(kmsg.ConfigResourceTypeGroupConfig)}
	r, err := q.RequestWith(ctx, i.sourceClient)
	if err != nil {
		return nil, false, fmt.Errorf("listing the groups with configs in the source: %w", err)
	}
	if r.ErrorCode != 0 || r.Version == 0 {
		i.deniedConfigs.Store("", i.Clock.Now())
		return nil, false, nil
	}
	groups = map[string]bool{}
	for _, resource := range r.ConfigResources {
		groups[resource.Name] = true
	}
	return groups, true, nil
}

// groupsToConfigure returns the groups that read copied topics, and those that have read nothing yet, unless they exist only here.
func (i *Importer) groupsToConfigure(ctx context.Context, found *groupOffsets) (groups, notes []string, _ error) {
	candidates, known, err := i.configuredGroups(ctx)
	if err != nil {
		return nil, nil, err
	}
	if !known {
		candidates = maps.Clone(found.listed)
		notes = append(notes, "the configs of groups that have never had a member are not copied, if there are any: listing them needs "+
			"Troupe or Kafka 4.1, and DescribeConfigs on the cluster")
	}
	copied, err := i.copiedRules(ctx, groupConfigKind)
	if err != nil {
		return nil, nil, err
	}
	for name := range copied { // the source may have removed their last config
		candidates[groupOfConfig(name)] = true
	}
	if len(candidates) == 0 {
		return nil, notes, nil
	}
	here, err := kafkaclient.AllGroups(ctx, i.Target)
	if err != nil {
		return nil, nil, fmt.Errorf("listing the groups of this cluster: %w", err)
	}
	return slices.DeleteFunc(sortedKeys(candidates), func(group string) bool {
		_, isHere := here[group]
		foreign := found.elsewhere[group] || isHere && !found.listed[group] || i.here("") != ""
		return !i.copiesGroup(group) || found.groups[group] == nil && foreign
	}), notes, nil
}

func (i *Importer) listGroupConfigs(ctx context.Context) (r rules[groupConfig], err error) {
	found, compared := i.groups.Load(), map[string]bool{}
	r = rules[groupConfig]{source: map[string]groupConfig{}, here: map[string]groupConfig{},
		covers: func(name string) bool { return compared[groupOfConfig(name)] },
		leads:  func(name string) bool { return i.here("") == "" && found.groups[groupOfConfig(name)] != nil }}
	if i.unsupported[kmsg.ConsumerGroupHeartbeat] != nil { // groups have had no configs before that
		return r, nil
	}
	groups, notes, err := i.groupsToConfigure(ctx, found)
	if err != nil {
		return r, err
	}
	from, err := describeGroupConfigs(ctx, i.sourceClient, slices.DeleteFunc(slices.Clone(groups), i.wasDenied))
	if err != nil {
		return r, fmt.Errorf("requesting the configs of groups in the source: %w", err)
	}
	to, err := describeGroupConfigs(ctx, i.Target, sortedKeys(from))
	if err != nil {
		return r, fmt.Errorf("requesting the configs of groups in this cluster: %w", err)
	}
	var denied []string
	for _, group := range groups {
		letters := configs.TopicNamedBy(from[group][configs.DeadLetterTopic])
		switch {
		case to[group] == nil:
			denied = append(denied, group)
			if !i.wasDenied(group) {
				i.deniedConfigs.Store(group, i.Clock.Now())
			}
		case found.groups[group] != nil || letters == "" || i.Selected(letters): // else it is the queue of other topics
			compared[group] = true
			addGroupConfigs(r.source, group, from[group])
			addGroupConfigs(r.here, group, to[group])
		}
	}
	if denied != nil {
		notes = append(notes, fmt.Sprintf("the configs of group %s are not copied: %s needs DescribeConfigs on the group", SomeOf(denied),
			i.from.user()))
	}
	i.warn("hidden group configs", notes...)
	return r, nil
}

func addGroupConfigs(to map[string]groupConfig, group string, own map[string]string) {
	for name, value := range own {
		c := groupConfig{group: group, name: name, value: value}
		if configs.DirectsDeadLetters(name, value) {
			c.principal = own[configs.DeadLetterPrincipal]
		}
		if name != configs.DeadLetterPrincipal {
			to[c.String()] = c
		}
	}
}

// describeGroupConfigs returns the configs that were set for groups. It leaves out those that the cluster denies, or can't describe.
func describeGroupConfigs(ctx context.Context, cl *kgo.Client, groups []string) (map[string]map[string]string, error) {
	all := map[string]map[string]string{}
	for some := range slices.Chunk(groups, groupBatch) {
		q := kmsg.NewPtrDescribeConfigsRequest()
		for _, group := range some {
			q.Resources = append(q.Resources,
				kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: group})
		}
		described, err := q.RequestWith(ctx, cl)
		if err != nil {
			return nil, err
		}
		for _, r := range described.Resources {
			if r.ErrorCode != 0 {
				continue
			}
			all[r.ResourceName] = map[string]string{}
			for _, c := range r.Configs {
				if c.Source == kmsg.ConfigSourceGroupConfig && c.Value != nil {
					all[r.ResourceName][c.Name] = *c.Value
				}
			}
		}
	}
	return all, nil
}

func (i *Importer) setGroupConfigs(ctx context.Context, all []groupConfig) (int, error) {
	return i.alterGroups(all, func(group string, some []groupConfig) error {
		wanted := map[string]string{}
		for _, c := range some {
			wanted[c.name] = c.value
			if c.principal != "" {
				wanted[configs.DeadLetterPrincipal] = c.principal
			}
		}
		return kafkaclient.CopyGroupConfigs(ctx, i.Target, group, wanted, nil, false)
	})
}

func (i *Importer) removeGroupConfigs(ctx context.Context, all []groupConfig) (int, error) {
	return i.alterGroups(all, func(group string, some []groupConfig) error {
		var names []string
		for _, c := range some {
			names = append(names, c.name)
		}
		return kafkaclient.AlterGroupConfigs(ctx, i.Target, group, nil, names)
	})
}

// alterGroups calls alter with the configs of each group, and returns how many have changed.
func (i *Importer) alterGroups(all []groupConfig, alter func(string, []groupConfig) error) (changed int, _ error) {
	byGroup, failed := map[string][]groupConfig{}, groupErrors{}
	for _, c := range all {
		byGroup[c.group] = append(byGroup[c.group], c)
	}
	for _, group := range sortedKeys(byGroup) {
		if err := alter(group, byGroup[group]); err != nil {
			explained := i.to.explain(err, "AlterConfigs on the group, or Write on its dead-letter topic")
			if errors.Is(err, kafkaclient.ErrDropsJobs) && !errors.Is(explained, kafkaclient.ErrDropsJobs) {
				explained = fmt.Errorf("%w; %w", explained, kafkaclient.ErrDropsJobs)
			}
			failed.add(group, explained)
		} else {
			changed += len(byGroup[group])
		}
	}
	return changed, failed.join("copying its configs")
}
