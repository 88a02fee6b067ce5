package client

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/configs"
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
	if err := a.checkNewTopicName(operation, name); err != nil {
		return err
	}
	if c.Replicas < -1 {
		return errorf(kerr.InvalidReplicationFactor, "%s: it can't have %d replicas", operation, c.Replicas)
	}
	if c.Partitions < -1 { // -1 selects the cluster's default, as 0 does
		return errorf(kerr.InvalidPartitions, "%s: it can't have %d partitions", operation, c.Partitions)
	}
	own := withChanges(nil, c.Configs)
	configs.AddKeyIndexDefaults(nil, own, false)
	if err := cmp.Or(checkTopicConfigs(operation, name, nil, own), checkNewPartitions(operation, int(c.Partitions))); err != nil {
		return err
	}
	a.topics[name] = newMemoryTopic(max(c.Partitions, 1), own)
	a.notifyChange()
	return nil
}

func (a memoryAdmin) DeleteTopic(_ context.Context, name string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	t, err := a.lookUpTopic("deleting a topic", name)
	if err != nil {
		return err
	}
	if t.isEnabled(configs.DeletionProtection) {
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
	operation := "adding partitions to " + topic
	if t.hasKeyIndex() {
		return errKeyIndex(kerr.PolicyViolation, operation, "further partitions")
	}
	if _, rejects := configs.MisplacedKeys(t.configs); rejects {
		return errorf(kerr.PolicyViolation, "%s: the topic has %s=reject, and its keys would move: set that to warn first", operation,
			misplacedKeys)
	}
	if err := checkNewPartitions(operation, int(total)-len(t.partitions)); err != nil {
		return err
	}
	if int(total) <= len(t.partitions) {
		return errorf(kerr.InvalidPartitions, "giving topic %s %d partitions: it has %d", topic, total, len(t.partitions))
	}
	t.partitions = append(t.partitions, make([][]memoryRecord, int(total)-len(t.partitions))...)
	a.notifyChange()
	return nil
}

func (a memoryAdmin) SetTopicConfigs(_ context.Context, topic string, changes map[string]string) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	t, err := a.lookUpTopic("setting configs", topic)
	if err != nil {
		return err
	}
	after := withChanges(t.configs, changes)
	configs.AddKeyIndexDefaults(t.configs, after, false)
	if err := checkTopicConfigs("setting configs of topic "+topic, topic, t.configs, after); err != nil {
		return err
	}
	if err := configs.CheckNewKeyIndex(topic, len(t.partitions), t.configs, after, changes[misplacedKeys] != ""); err != nil {
		return errorf(kerr.PolicyViolation, "setting configs: %v", err)
	}
	t.configure(after)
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
	info := GroupInfo{Name: name, State: "Stable", Committed: map[TopicPartition]int64{}}
	for tp, offset := range g.committed {
		info.addOffset(tp, offset, g.metadata[tp])
	}
	if len(g.members) == 0 {
		info.State = "Empty"
	}
	for _, s := range g.members {
		info.Members = append(info.Members, MemberInfo{ID: s.id, ClientID: cmp.Or(s.cfg.memberName, s.backend.cfg.name), Host: "memory",
			Assigned: s.owned(), Topics: slices.Clone(s.topics)})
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
