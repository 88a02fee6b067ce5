package client

import (
	"context"
	"encoding/json"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/wal/record"
)

// These requests are sent directly, since franz-go's producer drops the error message that has the current offset of a conflict.

var _ conditionalTransport = (*kafkaBackend)(nil)

// responseError returns the error of a response, or nil for code 0.
func responseError(code int16, message *string) error {
	k := kerr.TypedErrorForCode(code)
	if k == nil {
		return nil
	}
	e := model.ErrorOf(k)
	if message != nil {
		e.Message, e.CurrentOffset = *message, model.CurrentOffset(code, *message)
	}
	return e
}

func (b *kafkaBackend) findRoute(ctx context.Context, topic string) (topicDetails, error) {
	q := kmsg.NewPtrMetadataRequest()
	q.Topics = []kmsg.MetadataRequestTopic{{Topic: &topic}}
	r, err := q.RequestWith(ctx, b.adminClient.franz)
	switch {
	case err != nil:
	case len(r.Topics) != 1:
		err = kerr.UnknownTopicOrPartition
	default:
		err = kerr.ErrorForCode(r.Topics[0].ErrorCode)
	}
	if err != nil {
		return topicDetails{}, wrapError("looking up topic "+topic, err)
	}
	t := topicDetails{TopicInfo: TopicInfo{Name: topic}, ID: r.Topics[0].TopicID}
	for _, p := range r.Topics[0].Partitions {
		t.Partitions = append(t.Partitions, PartitionInfo{Partition: p.Partition, Leader: p.Leader})
	}
	if len(t.Partitions) == 0 {
		return t, errorf(kerr.LeaderNotAvailable, "looking up topic %s: it has no partitions yet", topic)
	}
	slices.SortFunc(t.Partitions, func(p, q PartitionInfo) int { return int(p.Partition - q.Partition) })
	return t, nil
}

func (b *kafkaBackend) newProducerID(ctx context.Context) (model.Producer, error) {
	r, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(ctx, b.adminClient.franz)
	if err != nil {
		return model.Producer{}, err
	}
	return model.Producer{ID: r.ProducerID, Epoch: r.ProducerEpoch}, responseError(r.ErrorCode, nil)
}

func (b *kafkaBackend) leaderOf(t *topicDetails, partition int32) (*kgo.Broker, error) {
	if leader := t.Partitions[partition].Leader; leader >= 0 {
		return b.adminClient.franz.Broker(int(leader)), nil
	}
	return nil, errorf(kerr.LeaderNotAvailable, "partition %d of %s has no leader", partition, t.Name)
}

func (b *kafkaBackend) sendConditional(ctx context.Context, t *topicDetails, partition int32, batch record.Batch) (model.Ack, error) {
	leader, err := b.leaderOf(t, partition)
	if err == nil {
		err = b.checkKnowsConditions(ctx, leader, "publishing to "+t.Name)
	}
	if err != nil {
		return model.Ack{}, err
	}
	q := kmsg.NewPtrProduceRequest()
	q.Acks = -1
	q.Topics = []kmsg.ProduceRequestTopic{{Topic: t.Name, TopicID: t.ID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: batch}}}}
	q.UnknownTags.Set(model.ConditionalTag, nil)
	r, err := produceDetached(ctx, leader, q)
	if err != nil {
		return model.Ack{}, err
	}
	if len(r.Topics) != 1 || len(r.Topics[0].Partitions) != 1 {
		return model.Ack{}, errors.New("the response lacks the partition")
	}
	p := &r.Topics[0].Partitions[0]
	ack := model.Ack{Offset: p.BaseOffset, Timestamp: batch.BaseTimestamp()}
	if p.LogAppendTime >= 0 {
		ack.Timestamp = p.LogAppendTime
	}
	return ack, responseError(p.ErrorCode, p.ErrorMessage)
}

func (b *kafkaBackend) sendIdentified(ctx context.Context, t *topicDetails, m *Message) (model.Ack, error) {
	leader, err := b.leaderOf(t, m.Partition)
	if err != nil {
		return model.Ack{}, err
	}
	q := kmsg.NewPtrProduceRequest()
	q.Acks = -1
	q.Topics = []kmsg.ProduceRequestTopic{{Topic: t.Name, TopicID: t.ID,
		Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: m.Partition, Records: []byte{}}}}}
	q.UnknownTags.Set(model.IdentifiedTag, record.BuildTimed([]record.Record{m.record()}))
	r, err := produceDetached(ctx, leader, q)
	if err != nil {
		return model.Ack{}, err
	}
	var result model.IdentifiedResult
	err = errorf(kerr.UnsupportedVersion, "publishing to %s: the broker takes no message ids over Kafka's protocol; that needs Troupe",
		t.Name)
	r.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == model.IdentifiedTag {
			err = json.Unmarshal(value, &result)
		}
	})
	if result.Error != nil {
		err = result.Error
	}
	return result.Ack, err
}

// checkKnowsConditions makes sure that the cluster would not append a conditional record like any other. It asks until it has seen that
// once.
func (b *kafkaBackend) checkKnowsConditions(ctx context.Context, node *kgo.Broker, operation string) error {
	if b.knowsConditions.Load() {
		return nil
	}
	_, err := requestLookup(ctx, node, operation, nil)
	if _, own := errors.AsType[*Error](err); err != nil && !own {
		return errorf(kerr.NetworkException, "%s: %v", operation, err) // no record was sent
	}
	b.knowsConditions.Store(err == nil)
	return err
}

func (b *kafkaBackend) lookUp(ctx context.Context, q model.KeyQuery, route func() (*topicDetails, error)) (model.KeyResult, error) {
	t, err := route()
	if err != nil {
		return model.KeyResult{}, err
	}
	partition := model.PartitionOf(q.KeyBase64, len(t.Partitions))
	if p := q.Partition; p != nil && *p >= 0 && int(*p) < len(t.Partitions) { // any node rejects another one
		partition = *p
	}
	leader, err := b.leaderOf(t, partition)
	if err != nil {
		return model.KeyResult{}, err
	}
	query, _ := json.Marshal(q) // it has nothing that could fail
	return requestLookup(ctx, leader, "looking up a key in "+q.Topic, query)
}

// requestLookup sends a model.LookupTag.
func requestLookup(ctx context.Context, node *kgo.Broker, operation string, query []byte) (found model.KeyResult, _ error) {
	q := kmsg.NewPtrListOffsetsRequest()
	q.UnknownTags.Set(model.LookupTag, query)
	r, err := q.RequestWith(ctx, node)
	if err != nil {
		return found, err
	}
	err = errNoConditions(operation)
	r.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == model.LookupTag {
			err = json.Unmarshal(value, &found)
		}
	})
	if found.Error != nil {
		err = found.Error
	}
	return found, err
}
