package client

import (
	"context"
	"sort"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/troupe/troupe/gateway/ops/anygroup"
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
	g := anygroup.Find(ctx, a.franz, name)
	if g.Err != nil {
		return GroupInfo{}, g.Err
	}
	info := GroupInfo{Name: name, State: g.State, Committed: map[TopicPartition]int64{}}
	for _, m := range g.Members {
		info.Members = append(info.Members, MemberInfo{ID: m.ID, ClientID: m.Client, Host: m.Host,
			Assigned: flattenPartitions(m.Partitions()), Topics: m.Topics})
	}
	if g.Type == anygroup.Share { // it has no committed offsets
		return info, nil
	}
	offsets, err := a.cl.FetchOffsets(ctx, name)
	if err != nil {
		return GroupInfo{}, err
	}
	offsets.Each(func(o kadm.OffsetResponse) {
		if o.Err == nil && o.At >= 0 {
			info.addOffset(TopicPartition{o.Topic, o.Partition}, o.At, o.Metadata)
		}
	})
	sort.Slice(info.Members, func(i, j int) bool { return info.Members[i].ID < info.Members[j].ID })
	return info, nil
}

func (a *kafkaAdmin) DeleteGroup(ctx context.Context, name string) error {
	ctx, cancel := a.cfg.withTimeout(ctx)
	defer cancel()
	response, err := a.cl.DeleteGroup(ctx, name)
	return wrapBrokerError("deleting group "+name, err, response.ErrMessage)
}
