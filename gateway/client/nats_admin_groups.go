package client

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

func (a natsAdmin) Groups(ctx context.Context) ([]string, error) {
	var groups model.Groups
	if err := a.request(ctx, "listing groups", protocol.ListGroups, struct{}{}, &groups); err != nil {
		return nil, err
	}
	var all []string
	for _, g := range groups.Groups {
		all = append(all, g.Group)
	}
	return all, nil
}

func (a natsAdmin) Group(ctx context.Context, name string) (GroupInfo, error) {
	ctx, cancel := a.backend.cfg.withTimeout(ctx)
	defer cancel()
	operation := "describing group " + name
	var d model.Description
	if err := a.backend.request(ctx, operation, protocol.GroupSubject(name, protocol.VerbDescribe), struct{}{}, &d); err != nil {
		return GroupInfo{}, err
	}
	if d.Error != nil {
		return GroupInfo{}, fromProtocolError(operation, d.Error)
	}
	if d.State == "Dead" {
		return GroupInfo{}, errorf(kerr.GroupIDNotFound, "%s: there is none", operation)
	}
	info := GroupInfo{Name: name, State: d.State, Committed: map[TopicPartition]int64{}}
	for _, m := range d.Members {
		info.Members = append(info.Members, MemberInfo{ID: m.Member, ClientID: m.Client, Host: m.Host,
			Assigned: decodePartitions(m.Assigned), Topics: m.Topics})
	}
	for _, o := range d.Offsets {
		if o.Error == nil && o.Offset >= 0 {
			info.addOffset(TopicPartition{o.Topic, o.Partition}, o.Offset, o.Metadata)
		}
	}
	return info, nil
}

func (a natsAdmin) DeleteGroup(ctx context.Context, name string) error {
	var results model.GroupResults
	operation := "deleting group " + name
	if err := a.requestAtMostOnce(ctx, operation, protocol.DeleteGroups, model.Names{Names: []string{name}}, &results); err != nil {
		return err
	}
	for _, g := range results.Groups {
		if g.Error != nil {
			return fromProtocolError(operation, g.Error)
		}
	}
	return nil
}
