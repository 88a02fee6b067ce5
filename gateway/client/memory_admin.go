package client

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/nats/protocol"
)

// memoryAdmin implements Admin for Memory.
type memoryAdmin struct{ *Memory }

func (a memoryAdmin) Topics(context.Context) ([]TopicInfo, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var all []TopicInfo
	for _, name := range slices.Sorted(maps.Keys(a.topics)) {
		all = append(all, a.topics[name].describe(name))
	}
	return all, nil
}

func (a memoryAdmin) Topic(_ context.Context, name string) (TopicInfo, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	t, err := a.lookUpTopic("looking up a topic", name)
	if err != nil {
		return TopicInfo{}, err
	}
	return t.describe(name), nil
}

func (a memoryAdmin) CreateTopic(_ context.Context, name string, c TopicConfig) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	operation := "creating topic " + name
	if !protocol.ValidTopic(name) {
		return errorf(kerr.InvalidTopicException, "%s: invalid topic name", operation)
	}
	if a.topics[name] != nil {
		return errorf(kerr.TopicAlreadyExists, "%s: there is one", operation)
	}
	if c.Partitions < -1 { // -1 selects the cluster's default, as 0 does
		return errorf(kerr.InvalidPartitions, "%s: it can't have %d partitions", operation, c.Partitions)
	}
	if err := checkConfigs(operation, c.Configs); err != nil {
		return err
	}
	a.topics[name] = newMemoryTopic(max(c.Partitions, 1), maps.Clone(c.Configs))
	a.notifyChange()
	return nil
}

// checkConfigs refuses values that are not numbers, for those configs whose names end in a unit.
func checkConfigs(operation string, configs map[string]string) error {
	for name, value := range configs {
		for _, unit := range []string{".ms", ".bytes"} {
			if _, err := strconv.ParseInt(value, 10, 64); err != nil && strings.HasSuffix(name, unit) {
				return errorf(kerr.InvalidConfig, "%s: %s is %q, but must be a number", operation, name, value)
			}
		}
	}
	return checkConditionsConfig(operation, configs)
}

func (a memoryAdmin) DeleteTopic(_ context.Context, name string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	t, err := a.lookUpTopic("deleting a topic", name)
	if err != nil {
		return err
	}
	if strings.EqualFold(t.configs["deletion.protection"], "true") {
		return errorf(kerr.PolicyViolation, "topic %s is protected from deletion: set its config deletion.protection to false first", name)
	}
	delete(a.topics, name)
	for _, g := range a.groups {
		maps.DeleteFunc(g.committed, func(tp TopicPartition, _ int64) bool { return tp.Topic == name })
	}
	a.notifyChange()
	return nil
}

func (a memoryAdmin) AddPartitions(_ context.Context, topic string, total int32) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	t, err := a.lookUpTopic("adding partitions", topic)
	if err != nil {
		return err
	}
	if t.hasKeyIndex() {
		return errKeyIndex(kerr.PolicyViolation, "adding partitions to "+topic, "further partitions")
	}
	if int(total) <= len(t.partitions) {
		return errorf(kerr.InvalidPartitions, "giving topic %s %d partitions: it has %d", topic, total, len(t.partitions))
	}
	t.partitions = append(t.partitions, make([][]memoryRecord, int(total)-len(t.partitions))...)
	a.notifyChange()
	return nil
}

func (a memoryAdmin) SetTopicConfigs(_ context.Context, topic string, configs map[string]string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	t, err := a.lookUpTopic("setting configs", topic)
	if err != nil {
		return err
	}
	if err := checkConfigs("setting configs of topic "+topic, configs); err != nil {
		return err
	}
	if t.configs == nil {
		t.configs = map[string]string{}
	}
	maps.Copy(t.configs, configs)
	a.notifyChange()
	return nil
}

func (a memoryAdmin) Offsets(_ context.Context, topic string, at Start) (map[int32]int64, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	t, err := a.lookUpTopic(fmt.Sprintf("looking up %v", at), topic)
	if err != nil {
		return nil, err
	}
	return t.resolveOffsets(at), nil
}

func (a memoryAdmin) Groups(context.Context) ([]string, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Sorted(maps.Keys(a.groups)), nil
}

func (a memoryAdmin) Group(_ context.Context, name string) (GroupInfo, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	g := a.groups[name]
	if g == nil {
		return GroupInfo{}, errorf(kerr.GroupIDNotFound, "describing group %s: there is none", name)
	}
	info := GroupInfo{Name: name, State: "Stable", Committed: maps.Clone(g.committed)}
	if len(g.members) == 0 {
		info.State = "Empty"
	}
	for _, s := range g.members {
		info.Members = append(info.Members, MemberInfo{ID: s.id, ClientID: cmp.Or(s.cfg.memberName, s.backend.cfg.name), Host: "memory",
			Assigned: s.owned()})
	}
	return info, nil
}

func (a memoryAdmin) DeleteGroup(_ context.Context, name string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	g := a.groups[name]
	switch {
	case g == nil:
		return errorf(kerr.GroupIDNotFound, "deleting group %s: there is none", name)
	case len(g.members) > 0:
		return errorf(kerr.NonEmptyGroup, "deleting group %s: it has %d members", name, len(g.members))
	}
	delete(a.groups, name)
	return nil
}

func (a memoryAdmin) Cluster(context.Context) (ClusterInfo, error) {
	return ClusterInfo{ID: "memory", Controller: 1, Nodes: []NodeInfo{{ID: 1, Address: "memory"}}}, nil
}

func newMemoryGroup() *memoryGroup {
	return &memoryGroup{committed: map[TopicPartition]int64{}, metadata: map[TopicPartition]string{},
		owners: map[TopicPartition]*memoryGroupSession{}}
}
