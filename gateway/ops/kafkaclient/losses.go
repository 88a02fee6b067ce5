package kafkaclient

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

// Losses returns what the coordinator of a group has counted as lost, by topic and partition. Kafka reports nothing.
func Losses(ctx context.Context, cl *kgo.Client, group string) (map[string]map[int32]msg.Loss, error) {
	all, failed := LossesOfGroups(ctx, cl, group)
	return all[group], failed[group]
}

// LossesOfGroups is Losses with one request to each coordinator. Both results are by group.
func LossesOfGroups(ctx context.Context, cl *kgo.Client, groups ...string) (map[string]map[string]map[int32]msg.Loss, map[string]error) {
	all, failed := map[string]map[string]map[int32]msg.Loss{}, map[string]error{}
	if len(groups) == 0 {
		return all, failed
	}
	request := kmsg.NewPtrOffsetFetchRequest()
	for _, group := range groups {
		one := kmsg.NewOffsetFetchRequestGroup()
		one.Group = group
		one.UnknownTags.Set(model.LossTag, nil)
		request.Groups = append(request.Groups, one)
	}
	for _, shard := range cl.RequestSharded(ctx, request) {
		if shard.Err != nil {
			for _, g := range shard.Req.(*kmsg.OffsetFetchRequest).Groups {
				failed[g.Group] = shard.Err
			}
			continue
		}
		for _, g := range shard.Resp.(*kmsg.OffsetFetchResponse).Groups {
			all[g.Group], failed[g.Group] = lossesIn(g), kerr.ErrorForCode(g.ErrorCode)
		}
	}
	return all, failed
}

func lossesIn(g kmsg.OffsetFetchResponseGroup) map[string]map[int32]msg.Loss {
	all := map[string]map[int32]msg.Loss{}
	for _, t := range g.Topics {
		all[t.Topic] = map[int32]msg.Loss{}
		for _, p := range t.Partitions {
			all[t.Topic][p.Partition] = model.FindLoss(p.UnknownTags.Each)
		}
	}
	return all
}
