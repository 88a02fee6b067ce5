package client

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"
)

// kafkaMember is a group member whose topics are paused. franz-go commits only polled offsets in a transaction, so the member sends the
// requests itself, in the versions before KIP-890: these never change the producer's epoch, which the publisher would not learn.
type kafkaMember struct {
	*kafkaGroupSession
	requestsWritten requestCounter
}

// lastWithoutEpochBump is the last version of TxnOffsetCommit and EndTxn before KIP-890.
const lastWithoutEpochBump = 4

// lastWithTopicNames is the last version of OffsetCommit and OffsetFetch that needs no topic ids.
const lastWithTopicNames = 9

func (b *kafkaBackend) joinWithoutReading(_ context.Context, group string, topics []string, c groupConfig,
	listener rebalanceListener) (memberSession, error) {
	m := &kafkaMember{kafkaGroupSession: b.newGroupSession(group, listener)}
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(int16(kmsg.TxnOffsetCommit), lastWithoutEpochBump)
	versions.SetMaxKeyVersion(int16(kmsg.EndTxn), lastWithoutEpochBump)
	versions.SetMaxKeyVersion(int16(kmsg.OffsetCommit), lastWithTopicNames)
	versions.SetMaxKeyVersion(int16(kmsg.OffsetFetch), lastWithTopicNames)
	defer close(m.ready)
	var err error
	m.cl, err = b.newKafkaClient(append(m.options(topics, &c), kgo.MaxVersions(versions), kgo.WithHooks(&m.requestsWritten))...)
	if err != nil {
		m.cancelRequests()
		return nil, err
	}
	m.cl.PauseFetchTopics(topics...)
	return m, nil
}

func (m *kafkaMember) attend(ctx context.Context) (err error) {
	for err == nil {
		err = m.poll(ctx, 1, func(polled) {})
	}
	m.inCallback(func() {}) // a running callback must not use up the time for leaving
	return err
}

func (m *kafkaMember) commitOffsets(ctx context.Context, in transactionalSender, offsets map[TopicPartition]Offset,
	check func() error) error {
	id, generation := m.cl.GroupMetadata()
	if err := check(); err != nil {
		return err
	}
	if err := m.checkID(id); err != nil {
		return err
	}
	byTopic := kadm.Offsets{}
	for tp, o := range offsets {
		byTopic.Add(kadm.Offset{Topic: tp.Topic, Partition: tp.Partition, At: o.Offset, Metadata: o.Metadata})
	}
	if in != nil {
		return m.commitIn(ctx, in.(*kafkaTransactions), id, generation, byTopic)
	}
	q := kmsg.NewPtrOffsetCommitRequest()
	q.Group, q.MemberID, q.Generation = m.group, id, generation
	for topic, partitions := range byTopic {
		t := kmsg.OffsetCommitRequestTopic{Topic: topic}
		for _, o := range partitions {
			t.Partitions = append(t.Partitions,
				kmsg.OffsetCommitRequestTopicPartition{Partition: o.Partition, Offset: o.At, LeaderEpoch: -1, Metadata: &o.Metadata})
		}
		q.Topics = append(q.Topics, t)
	}
	r, err := q.RequestWith(ctx, m.cl)
	if err != nil {
		return err
	}
	return commitResponseError(r)
}

func (m *kafkaMember) commitIn(ctx context.Context, s *kafkaTransactions, id string, generation int32, offsets kadm.Offsets) error {
	producer, epoch, err := s.cl.ProducerID(ctx)
	if err != nil {
		return transactionError(err)
	}
	s.endUnpublished = func(ctx context.Context, commit bool) (int64, error) {
		sent := m.requestsWritten.endTransaction.Load()
		err := m.requestInTransaction(ctx, &kmsg.EndTxnRequest{TransactionalID: s.id, ProducerID: producer, ProducerEpoch: epoch,
			Commit: commit})
		return m.requestsWritten.endTransaction.Load() - sent, err
	}
	q := &kmsg.TxnOffsetCommitRequest{TransactionalID: s.id, Group: m.group, ProducerID: producer, ProducerEpoch: epoch,
		Generation: generation, MemberID: id}
	for topic, partitions := range offsets {
		t := kmsg.TxnOffsetCommitRequestTopic{Topic: topic}
		for _, o := range partitions {
			t.Partitions = append(t.Partitions,
				kmsg.TxnOffsetCommitRequestTopicPartition{Partition: o.Partition, Offset: o.At, LeaderEpoch: -1, Metadata: &o.Metadata})
		}
		q.Topics = append(q.Topics, t)
	}
	err = m.requestInTransaction(ctx, &kmsg.AddOffsetsToTxnRequest{TransactionalID: s.id, ProducerID: producer, ProducerEpoch: epoch,
		Group: m.group})
	if err != nil {
		return err
	}
	sent := m.requestsWritten.transactionOffsets.Load()
	err = m.requestInTransaction(ctx, q)
	_, isResponse := errors.AsType[*kerr.Error](err)
	s.strayOffsets = s.strayOffsets || m.requestsWritten.transactionOffsets.Load()-sent > 1 || err != nil && !isResponse
	return err
}

// requestInTransaction repeats a request while its coordinator is busy with the previous transaction.
func (m *kafkaMember) requestInTransaction(ctx context.Context, q kmsg.Request) error {
	for {
		response, err := m.cl.Request(ctx, q)
		if err != nil {
			return err
		}
		switch r := response.(type) {
		case *kmsg.AddOffsetsToTxnResponse:
			err = kerr.ErrorForCode(r.ErrorCode)
		case *kmsg.EndTxnResponse:
			err = kerr.ErrorForCode(r.ErrorCode)
		case *kmsg.TxnOffsetCommitResponse:
			for _, t := range r.Topics {
				for _, p := range t.Partitions {
					if err == nil && p.ErrorCode != 0 {
						err = fmt.Errorf("%s: %w", TopicPartition{t.Topic, p.Partition}, kerr.ErrorForCode(p.ErrorCode))
					}
				}
			}
		}
		if !errors.Is(err, kerr.ConcurrentTransactions) || m.backend.cfg.sleep(ctx, requestBackoff) != nil {
			return err
		}
	}
}
