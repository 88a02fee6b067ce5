package brokersim

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// write appends records to a partition, as part of the transaction.
func (p *txnProducer) write(t *topic, partition int32, contents ...string) error {
	id := t.partitions[partition]
	if p.version < msg.TransactionV2 && !p.added[id] {
		if err := p.add(t, partition); err != nil {
			return err
		}
	}
	p.added[id] = true
	records := make([]record.Record, len(contents))
	for i, content := range contents {
		records[i] = record.Record{Timestamp: p.cluster.clock.Now().UnixMilli(), Value: p.txn.value(content)}
	}
	b := record.Build(records, p.cluster.clock.Now())
	b.StampProducer(p.producer, p.epoch, p.sequences[id])
	b.StampTransaction()
	q := p.produceRequest(t, partition, b)
	if !p.cluster.healed && p.oneIn(10) {
		if p.straggle(id, q); p.oneIn(2) {
			return errGaveUp
		}
	}
	_, err := p.call(p.leader(id), func() { p.leaders[id] = nil }, q, func(r kmsg.Response) int16 {
		return r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode
	})
	if err == nil {
		p.sequences[id] += int32(len(contents))
	}
	return err
}

// leader returns a function that finds a partition's leader, as the client knows it.
func (p *txnProducer) leader(id msg.TopicPartition) func() *node {
	return func() *node {
		if p.leaders[id] == nil {
			if any := p.cluster.nodes[p.random.IntN(len(p.cluster.nodes))]; any.running() {
				p.leaders[id] = p.cluster.knownLeader(any, id)
			}
		}
		return p.leaders[id]
	}
}

func (p *txnProducer) produceRequest(t *topic, partition int32, b record.Batch) kmsg.Request {
	q := kmsg.NewPtrProduceRequest()
	q.Version, q.TransactionID, q.Acks, q.TimeoutMillis = 11, &p.id, -1, int32(requestTimeout.Milliseconds())
	if p.version >= msg.TransactionV2 {
		q.Version = produceVersion
	}
	to := kmsg.NewProduceRequestTopic()
	to.Topic, to.TopicID = t.name, t.partitions[partition].Topic
	part := kmsg.NewProduceRequestTopicPartition()
	part.Partition, part.Records = partition, b
	to.Partitions = []kmsg.ProduceRequestTopicPartition{part}
	q.Topics = []kmsg.ProduceRequestTopic{to}
	return q
}

// straggle sends a request once more to the partition's leader, on a connection on which it takes up to some seconds.
// It may arrive during a later transaction.
func (p *txnProducer) straggle(id msg.TopicPartition, q kmsg.Request) {
	delay := time.Duration(p.random.Int64N(int64(4 * time.Second)))
	if p.oneIn(2) {
		delay /= 40
	}
	p.cluster.clock.AfterFunc(delay, func() {
		n := p.cluster.leaderOf(id)
		if n == nil {
			return
		}
		if line, err := p.cluster.asker(n, "late request of "+p.name); err == nil {
			line.ask(q, func(kmsg.Response) { line.wire.close() })
		}
	})
}

// add registers a partition with the transaction.
func (p *txnProducer) add(t *topic, partition int32) error {
	q := kmsg.NewPtrAddPartitionsToTxnRequest()
	q.Version, q.TransactionalID, q.ProducerID, q.ProducerEpoch = 3, p.id, p.producer, p.epoch
	q.Topics = []kmsg.AddPartitionsToTxnRequestTopic{{Topic: t.name, Partitions: []int32{partition}}}
	_, err := p.coordinate(q, func(r kmsg.Response) int16 {
		return r.(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode
	})
	return err
}

// commitOffset commits a group's offset with the transaction. from is the member that has read up to there.
func (p *txnProducer) commitOffset(group string, from *chainMember, t *topic, partition int32, offset int64) error {
	if p.version < msg.TransactionV2 {
		q := kmsg.NewPtrAddOffsetsToTxnRequest()
		q.Version, q.TransactionalID, q.ProducerID, q.ProducerEpoch, q.Group = 3, p.id, p.producer, p.epoch, group
		if _, err := p.coordinate(q, func(r kmsg.Response) int16 { return r.(*kmsg.AddOffsetsToTxnResponse).ErrorCode }); err != nil {
			return err
		}
	}
	p.added[msg.TopicPartition{Topic: p.cluster.offsets}] = true
	metadata := string(p.txn.value(""))
	q := kmsg.NewPtrTxnOffsetCommitRequest()
	q.Version, q.TransactionalID, q.ProducerID, q.ProducerEpoch, q.Group = 4, p.id, p.producer, p.epoch, group
	if p.version >= msg.TransactionV2 {
		q.Version = 5
	}
	q.Generation, q.MemberID = from.epoch, from.id
	part := kmsg.NewTxnOffsetCommitRequestTopicPartition()
	part.Partition, part.Offset, part.Metadata = partition, offset, &metadata
	q.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: t.name, Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{part}}}
	_, err := p.call(from.find, from.forget, q, func(r kmsg.Response) int16 {
		return r.(*kmsg.TxnOffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
	})
	return err
}
