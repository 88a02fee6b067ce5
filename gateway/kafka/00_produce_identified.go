package kafka

import (
	"bytes"
	"cmp"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/produce"
	"github.com/troupe/troupe/gateway/validate"
	"github.com/troupe/troupe/wal/record"
)

// appendIdentified serves a request with model.IdentifiedTag, whose value is batch. Unlike others, it passes through the partition's
// queue in the broker, which knows the message ids.
func (p *produceRequest) appendIdentified(req *kmsg.ProduceRequest, batch []byte) {
	topic, at, refusal := p.checkIdentified(req, batch)
	if refusal != nil {
		p.answerIdentified(topic, model.Ack{}, msg.Errorf(refusal.Code, "%s", cmp.Or(refusal.Message, refusal.Code.Description)))
		return
	}
	// The append may outlast its timeout, and so the frame.
	q := msg.AppendRecords{Partition: at, Batches: bytes.Clone(batch), LeaderEpoch: -1, Identified: true}
	p.call.Produced(at, 1)
	p.server.Broker.Append(topic, q, requestTimeout(req.TimeoutMillis), func(a msg.AppendedRecords, err error) {
		var r msg.AppendedRecord
		switch {
		case err != nil:
		case len(a.Records) == 1:
			r, err = a.Records[0], a.Records[0].Err
		default:
			err = msg.NotAnsweredf("the record was appended while the topic stopped looking up message ids")
		}
		p.answerIdentified(topic, model.Ack{Partition: at.Partition, Offset: r.Offset, Timestamp: r.Timestamp, Duplicate: r.Duplicate},
			err)
	})
	p.call.Started()
}

// checkIdentified authorizes the request, and checks what the broker does not.
func (p *produceRequest) checkIdentified(req *kmsg.ProduceRequest, batch []byte) (name string, at msg.TopicPartition, _ *validate.Refusal) {
	const form = "a request with a message id needs acks=all, one partition, no transaction, and one uncompressed record in the tag"
	if req.Acks != -1 || len(req.Topics) != 1 || len(req.Topics[0].Partitions) != 1 || len(req.Topics[0].Partitions[0].Records) > 0 {
		return "", at, validate.Refuse(kerr.InvalidRequest, form)
	}
	image := p.server.Image()
	topic, refusal := p.findTopic(image, &req.Topics[0])
	if refusal != nil {
		if denied, byID := image.TopicByID(req.Topics[0].TopicID); byID {
			return denied.Name, at, refusal
		}
		return req.Topics[0].Topic, at, refusal
	}
	b, refusal := validate.Read(batch)
	switch config := p.server.configs.Topic(image, topic); {
	case refusal != nil:
	case b.Count() != 1 || b.Compression() != record.None || b.Transactional() || req.TransactionID != nil:
		refusal = validate.Refuse(kerr.InvalidRequest, form)
	case len(b) > config.MaxMessageBytes:
		refusal = validate.Refuse(kerr.MessageTooLarge, "the record exceeds the topic's max.message.bytes")
	case config.MessageIDCount == 0 || config.MessageIDTime == 0:
		refusal = validate.Refuse(kerr.PolicyViolation, model.NoIDWindow)
	}
	return topic.Name, msg.TopicPartition{Topic: topic.ID, Partition: req.Topics[0].Partitions[0].Partition}, refusal
}

func (p *produceRequest) answerIdentified(topic string, ack model.Ack, err error) {
	result := model.IdentifiedResult{Ack: ack}
	if err != nil {
		result.Error = produce.RecordError(err)
		p.call.Failed(result.Error.Code)
		p.server.Activity.Rejected(topic, 1, err)
	}
	text, _ := json.Marshal(result) // it has nothing that could fail
	p.resp.UnknownTags.Set(model.IdentifiedTag, text)
	p.answer()
}
