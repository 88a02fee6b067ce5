package client

import (
	"context"
	"errors"
	"sort"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/ops/streamsgroup"
)

func (a *kafkaAdmin) Groups(ctx context.Context) ([]string, error) {
	ctx, cancel := a.cfg.withTimeout(ctx)
	defer cancel()
	groups, err := a.cl.ListGroups(ctx)
	if err != nil {
		return nil, wrapError("listing groups", err)
	}
	return groups.Groups(), nil
}

func (a *kafkaAdmin) Group(ctx context.Context, name string) (GroupInfo, error) {
	ctx, cancel := a.cfg.withTimeout(ctx)
	defer cancel()
	info, err := awaitFailover(ctx, a, func() (GroupInfo, error) { return a.describeGroup(ctx, name) })
	return info, wrapError("describing group "+name, err)
}

func (a *kafkaAdmin) describeGroup(ctx context.Context, name string) (GroupInfo, error) {
	described, err := a.cl.DescribeGroups(ctx, name)
	if err != nil {
		return GroupInfo{}, err
	}
	g := described[name]
	info := GroupInfo{Name: name, State: g.State, Committed: map[TopicPartition]int64{}}
	switch {
	case g.State == "Dead" || g.Err != nil:
		// It is not a group of the classic protocol. It may be one of KIP-848's.
		if info, err = a.describeConsumerGroup(ctx, name); errors.Is(err, kerr.GroupIDNotFound) {
			return a.describeShareGroup(ctx, name)
		} else if err != nil {
			return GroupInfo{}, err
		}
	default:
		for _, m := range g.Members {
			info.Members = append(info.Members, classicMemberInfo(m))
		}
	}
	offsets, err := a.cl.FetchOffsets(ctx, name)
	if err != nil {
		return GroupInfo{}, err
	}
	offsets.Each(func(o kadm.OffsetResponse) {
		if o.Err == nil && o.At >= 0 {
			info.Committed[TopicPartition{o.Topic, o.Partition}] = o.At
		}
	})
	sort.Slice(info.Members, func(i, j int) bool { return info.Members[i].ID < info.Members[j].ID })
	return info, nil
}

func classicMemberInfo(m kadm.DescribedGroupMember) MemberInfo {
	info := MemberInfo{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost}
	if assigned, ok := m.Assigned.AsConsumer(); ok {
		topics := map[string][]int32{}
		for _, t := range assigned.Topics {
			topics[t.Topic] = t.Partitions
		}
		info.Assigned = flattenPartitions(topics)
	}
	return info
}

// describeConsumerGroup also describes a streams group.
func (a *kafkaAdmin) describeConsumerGroup(ctx context.Context, name string) (GroupInfo, error) {
	described, err := a.cl.DescribeConsumerGroups(ctx, name)
	if err != nil {
		return GroupInfo{}, err
	}
	g, ok := described[name]
	if !ok {
		return GroupInfo{}, kerr.GroupIDNotFound
	}
	if errors.Is(g.Err, kerr.GroupIDNotFound) {
		g = streamsgroup.Describe(ctx, a.franz, name)[name].DescribedConsumerGroup
	}
	if g.Err != nil {
		return GroupInfo{}, g.Err
	}
	info := GroupInfo{Name: name, State: g.State, Committed: map[TopicPartition]int64{}}
	for _, m := range g.Members {
		topics := map[string][]int32{}
		for topic, partitions := range m.Assignment {
			for p := range partitions {
				topics[topic] = append(topics[topic], p)
			}
		}
		info.Members = append(info.Members, MemberInfo{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost,
			Assigned: flattenPartitions(topics)})
	}
	return info, nil
}

// describeShareGroup describes a share group, which has no committed offsets.
func (a *kafkaAdmin) describeShareGroup(ctx context.Context, name string) (GroupInfo, error) {
	described, err := a.cl.DescribeShareGroups(ctx, name)
	if errors.Is(err, kerr.TopicAuthorizationFailed) || ctx.Err() != nil && err != nil {
		return GroupInfo{}, err
	}
	g, found := described[name]
	if !found || errors.Is(g.Err, kerr.UnsupportedVersion) { // the cluster has no share groups
		return GroupInfo{}, kerr.GroupIDNotFound
	} else if g.Err != nil {
		return GroupInfo{}, g.Err
	}
	info := GroupInfo{Name: name, State: g.GroupState, Committed: map[TopicPartition]int64{}}
	for _, m := range g.Members {
		topics := map[string][]int32{}
		for _, t := range m.Assignment.Sorted() {
			topics[t.Topic] = t.Partitions
		}
		info.Members = append(info.Members, MemberInfo{ID: m.MemberID, ClientID: m.ClientID, Host: m.ClientHost,
			Assigned: flattenPartitions(topics)})
	}
	return info, nil
}

func (a *kafkaAdmin) DeleteGroup(ctx context.Context, name string) error {
	ctx, cancel := a.cfg.withTimeout(ctx)
	defer cancel()
	response, err := a.cl.DeleteGroup(ctx, name)
	return wrapBrokerError("deleting group "+name, err, response.ErrMessage)
}
