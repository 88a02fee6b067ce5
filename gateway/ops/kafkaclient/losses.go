package kafkaclient

import (
	"context"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

// Losses returns what the coordinator of a group has counted as lost, by topic and partition. Kafka and release 0.7.0 report nothing.
func Losses(ctx context.Context, cl *kgo.Client, group string) (map[string]map[int32]msg.Loss, error) {
	request, one := kmsg.NewPtrOffsetFetchRequest(), kmsg.NewOffsetFetchRequestGroup()
	one.Group = group
	one.UnknownTags.Set(model.LossTag, nil)
	request.Groups = append(request.Groups, one)
	response, err := request.RequestWith(ctx, cl)
	if err != nil {
		return nil, err
	}
	all := map[string]map[int32]msg.Loss{}
	for _, g := range response.Groups {
		if err := kerr.ErrorForCode(g.ErrorCode); err != nil {
			return nil, err
		}
		for _, t := range g.Topics {
			all[t.Topic] = map[int32]msg.Loss{}
			for _, p := range t.Partitions {
				all[t.Topic][p.Partition] = model.FindLoss(p.UnknownTags.Each)
			}
		}
	}
	return all, nil
}
