package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/internal/bridge"
	"github.com/troupe/troupe/gateway/nats/protocol"
)

// topicDetails is what clientinternal.DescribeTopic returns.
type topicDetails struct {
	TopicInfo
	ID bridge.TopicID
	// Configs are the effective configs, by Kafka's names. They are nil without the permission DescribeConfigs.
	Configs map[string]string
}

func (c *client) describeTopic(ctx context.Context, name string) (topicDetails, error) {
	ctx, cancel := c.cfg.withTimeout(ctx)
	defer cancel()
	details, err := c.backend.admin().details(ctx, name)
	return details, wrapError("describing topic "+name, err)
}

// DeleteMessages deletes the messages of partitions before an offset each (Kafka's DeleteRecords).
func DeleteMessages(ctx context.Context, c Client, before map[TopicPartition]int64) error {
	inner := c.inner()
	if len(before) == 0 {
		return nil
	}
	for tp, offset := range before {
		if offset < 0 { // Kafka's protocol would take -1 for the end
			return errorf(kerr.OffsetOutOfRange, "deleting messages of %v: got offset %d, want at least 0", tp, offset)
		}
	}
	ctx, cancel := inner.cfg.withTimeout(ctx)
	defer cancel()
	return wrapError("deleting messages", inner.backend.admin().deleteMessages(ctx, before))
}

func (a *kafkaAdmin) details(ctx context.Context, name string) (topicDetails, error) {
	d, err := a.describe(ctx, name)
	if err != nil {
		return topicDetails{}, err
	}
	d.Configs = map[string]string{}
	described, err := a.cl.DescribeTopicConfigs(ctx, name)
	for _, resource := range described {
		err = errors.Join(err, resource.Err)
		for _, c := range resource.Configs {
			if c.Value != nil {
				d.Configs[c.Key] = *c.Value
			}
		}
	}
	if errors.Is(err, kerr.TopicAuthorizationFailed) {
		d.Configs, err = nil, nil
	}
	return d, err
}

func (a *kafkaAdmin) deleteMessages(ctx context.Context, before map[TopicPartition]int64) error {
	offsets := kadm.Offsets{}
	for tp, offset := range before {
		offsets.Add(kadm.Offset{Topic: tp.Topic, Partition: tp.Partition, At: offset})
	}
	_, err := awaitFailover(ctx, a, func() (kadm.DeleteRecordsResponses, error) {
		deleted, err := changeDetached(ctx, func(ctx context.Context) (kadm.DeleteRecordsResponses, error) {
			return a.cl.DeleteRecords(ctx, offsets)
		})
		if shards, ok := errors.AsType[*kadm.ShardErrors](err); ok && len(shards.Errs) > 0 {
			err = shards.Errs[0].Err
		}
		return deleted, cmp.Or(err, deleted.Error())
	})
	return err
}

func (a natsAdmin) details(ctx context.Context, name string) (topicDetails, error) {
	t, err := a.requestTopic(ctx, "describing topic "+name, model.Names{Names: []string{name}})
	var id model.TopicID
	if err == nil {
		err = id.UnmarshalText([]byte(t.ID))
	}
	return topicDetails{TopicInfo: natsTopicInfo(t), ID: bridge.TopicID(id), Configs: t.Configs}, err
}

func (a natsAdmin) deleteMessages(ctx context.Context, before map[TopicPartition]int64) error {
	var request model.DeletedRecords
	for _, tp := range slices.SortedFunc(maps.Keys(before), compareTopicPartitions) {
		request.Offsets = append(request.Offsets, model.Position{Topic: tp.Topic, Partition: tp.Partition, Offset: before[tp]})
	}
	for n := 0; ; n++ {
		var response model.OffsetsAnswer
		if err := a.request(ctx, "deleting messages", protocol.DeleteRecords, request, &response); err != nil {
			return err
		}
		all := append(response.Offsets, model.Position{Error: response.Error})
		failed := slices.IndexFunc(all, func(o model.Position) bool { return o.Error != nil })
		if failed < 0 {
			return nil
		}
		o := all[failed]
		if !o.Error.Retriable || errors.Is(o.Error, kerr.UnknownTopicOrPartition) || a.backend.backOff(ctx, n) != nil {
			return fromProtocolError(fmt.Sprint("deleting messages of ", TopicPartition{o.Topic, o.Partition}), o.Error)
		}
	}
}

func (a memoryAdmin) details(_ context.Context, name string) (topicDetails, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	t, err := a.lookUpTopic("describing a topic", name)
	if err != nil {
		return topicDetails{}, err
	}
	configs := map[string]string{}
	maps.Copy(configs, t.configs)
	return topicDetails{TopicInfo: t.describe(name), ID: t.id, Configs: configs}, nil
}

func (a memoryAdmin) deleteMessages(_ context.Context, before map[TopicPartition]int64) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	for tp, offset := range before {
		t, err := a.lookUpTopic("deleting messages", tp.Topic)
		switch {
		case err != nil:
			return err
		case tp.Partition < 0 || int(tp.Partition) >= len(t.partitions):
			return kerr.UnknownTopicOrPartition
		case !t.parsed.Delete:
			return errorf(kerr.PolicyViolation, "deleting messages of %v: its cleanup.policy has no delete", tp)
		case offset > int64(len(t.partitions[tp.Partition])):
			return kerr.OffsetOutOfRange
		}
		for ; t.starts[tp.Partition] < offset; t.starts[tp.Partition]++ {
			t.partitions[tp.Partition][t.starts[tp.Partition]] = memoryRecord{deleted: true}
		}
	}
	return nil
}

func (a natsAdmin) describe(ctx context.Context, name string) (topicDetails, error) {
	return a.details(ctx, name)
}

func (a memoryAdmin) describe(ctx context.Context, name string) (topicDetails, error) {
	return a.details(ctx, name)
}
