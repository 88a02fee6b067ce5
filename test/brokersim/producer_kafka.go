package brokersim

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// produceVersion is the first version that identifies topics by id.
const produceVersion = 13

// sendByKafka sends an attempt through a node's Kafka API, as a Kafka client does.
func (b *batch) sendByKafka(n *node, attempt int) {
	p := b.producer
	line := p.lines[n]
	if line == nil || line.wire.closed {
		var err error
		if line, err = p.cluster.asker(n, "producer"); err != nil {
			p.in(p.travel(), func() { b.unanswered(attempt) })
			return
		}
		p.lines[n] = line
	}
	line.ask(produceRequest(p.to, b.built()), func(r kmsg.Response) {
		if r == nil {
			b.unanswered(attempt)
			return
		}
		answer := &r.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		err := kerr.ErrorForCode(answer.ErrorCode)
		if err == nil && answer.BaseOffset < 0 {
			err = kerr.DuplicateSequenceNumber
		}
		b.answered(attempt, answer.BaseOffset, err)
	})
}

func produceRequest(id msg.TopicPartition, b record.Batch) kmsg.Request {
	q := kmsg.NewPtrProduceRequest()
	q.Version, q.Acks, q.TimeoutMillis = produceVersion, -1, int32(requestTimeout.Milliseconds())
	t := kmsg.NewProduceRequestTopic()
	t.TopicID = id.Topic
	part := kmsg.NewProduceRequestTopicPartition()
	part.Partition, part.Records = id.Partition, b
	t.Partitions = []kmsg.ProduceRequestTopicPartition{part}
	q.Topics = []kmsg.ProduceRequestTopic{t}
	return q
}
