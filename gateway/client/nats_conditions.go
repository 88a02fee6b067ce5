package client

import (
	"context"
	"encoding/json"
	"errors"
	"strings"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/wal/record"
)

var _ conditionalTransport = (*natsBackend)(nil)

func (b *natsBackend) findRoute(ctx context.Context, topic string) (TopicDetails, error) {
	if !protocol.ValidTopic(topic) {
		return TopicDetails{}, errorf(kerr.InvalidTopicException, "publishing to %q: invalid topic name", topic)
	}
	return natsAdmin{b}.details(ctx, topic)
}

func (b *natsBackend) newProducerID(ctx context.Context) (p model.Producer, err error) {
	err = b.requestOnce(ctx, protocol.AdminSubject(protocol.InitProducerID), nil, &p)
	return p, err
}

func (b *natsBackend) sendConditional(ctx context.Context, t *TopicDetails, partition int32, batch record.Batch) (ack model.Ack, _ error) {
	ctx, end := b.whileConnected(ctx)
	defer end()
	m, err := b.nc.RequestMsgWithContext(ctx, &nats.Msg{Subject: protocol.PartitionSubject(t.Name, partition),
		Header: nats.Header{protocol.Batch: {protocol.ConditionalBatch}}, Data: batch})
	switch {
	case errors.Is(err, nats.ErrMaxPayload):
		return ack, errorf(kerr.MessageTooLarge, "publishing to %s: the messages take %d bytes: %v", t.Name, len(batch), err)
	case err != nil:
		return ack, err
	case m.Header.Get(protocol.ErrorName) == "":
		err = json.Unmarshal(m.Data, &ack)
		return ack, err
	}
	failure := protocol.ParseError(m.Header.Get(protocol.ErrorName), m.Data)
	if failure.Code == kerr.InvalidRequest.Code && strings.Contains(failure.Message, "invalid header "+protocol.Batch) {
		return ack, errNoConditions("publishing to " + t.Name)
	}
	return ack, failure
}

func (b *natsBackend) lookUp(ctx context.Context, q model.KeyQuery, _ func() (*TopicDetails, error)) (found model.KeyResult, _ error) {
	payload, err := json.Marshal(q)
	if err == nil {
		err = b.requestOnce(ctx, protocol.AdminSubject(protocol.Lookup), payload, &found)
	}
	if failure, ok := errors.AsType[*model.Error](err); ok && strings.HasSuffix(failure.Message, "there is no such verb") {
		err = errNoConditions("looking up a key in " + q.Topic)
	}
	return found, err
}
