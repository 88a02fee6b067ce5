package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// AddPartitionsToTxn (24) registers partitions with a producer's transaction before the producer writes to them (KIP-98).
//
// v2: PRODUCER_FENCED; v3: flexible; v4: several transactions, and verification only (KIP-890); v5: no difference here.
//
// If a partition does not exist, nothing is registered: it has the error, and the request's other partitions have
// OPERATION_NOT_ATTEMPTED. Any other error is the same for all partitions of a transaction. From v4 on only other brokers
// send it to Kafka, for producers that don't register partitions themselves, so these transactions use the second version
// of the protocol.
func init() { register(0, 5, (*Server).addPartitionsToTxn) }

var addPartitionsErrors = transactionErrors{fenced: 2, abortable: 4}

func (s *Server) addPartitionsToTxn(c *conn.Call, req *kmsg.AddPartitionsToTxnRequest) {
	resp := req.ResponseKind().(*kmsg.AddPartitionsToTxnResponse)
	transactions := req.Transactions
	if c.Version < 4 {
		transactions = []kmsg.AddPartitionsToTxnRequestTransaction{onlyTransaction(req)}
	}
	results := make([]kmsg.AddPartitionsToTxnResponseTransaction, len(transactions))
	g := route.NewGather(s.Clock, groupTimeout, func(int) {
		if resp.Transactions = results; c.Version < 4 {
			resp.Topics = topicsOfOnlyTransaction(&results[0])
		}
		c.Reply(resp)
	})
	for i := range transactions {
		s.addToTransaction(c, &transactions[i], &results[i], g.Expect())
	}
	g.Seal()
}

// onlyTransaction returns the transaction of a request that has only one.
func onlyTransaction(req *kmsg.AddPartitionsToTxnRequest) kmsg.AddPartitionsToTxnRequestTransaction {
	t := kmsg.NewAddPartitionsToTxnRequestTransaction()
	t.TransactionalID, t.ProducerID, t.ProducerEpoch = req.TransactionalID, req.ProducerID, req.ProducerEpoch
	for _, named := range req.Topics {
		t.Topics = append(t.Topics, kmsg.AddPartitionsToTxnRequestTransactionTopic{Topic: named.Topic, Partitions: named.Partitions})
	}
	return t
}

// topicsOfOnlyTransaction converts the result for a request with one transaction.
func topicsOfOnlyTransaction(t *kmsg.AddPartitionsToTxnResponseTransaction) []kmsg.AddPartitionsToTxnResponseTopic {
	topics := make([]kmsg.AddPartitionsToTxnResponseTopic, len(t.Topics))
	for i, named := range t.Topics {
		topics[i].Topic = named.Topic
		for _, p := range named.Partitions {
			topics[i].Partitions = append(topics[i].Partitions,
				kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: p.Partition, ErrorCode: p.ErrorCode})
		}
	}
	return topics
}

// addToTransaction handles one transaction of a request, and delivers its result.
func (s *Server) addToTransaction(c *conn.Call, t *kmsg.AddPartitionsToTxnRequestTransaction,
	out *kmsg.AddPartitionsToTxnResponseTransaction, deliver func(func())) {
	q := &msg.AddToTransaction{
		Producer: msg.Producer{TransactionalID: t.TransactionalID, ID: t.ProducerID, Epoch: t.ProducerEpoch},
		Version:  msg.TransactionV1, VerifyOnly: t.VerifyOnly,
	}
	if c.Version >= 4 {
		q.Version = msg.TransactionV2
	}
	codes := s.namePartitions(t, q, out)
	answer := func(err error) {
		deliver(func() {
			for i, code := range codes {
				*code = addPartitionsErrors.code(itemError(err, func() error { return q.Partitions[i].Err }), c.Version)
				c.Failed(*code)
			}
		})
	}
	if len(q.Partitions) < len(codes) || len(codes) == 0 {
		deliver(func() {}) // the codes are set, or there are none
		return
	}
	s.postTransactions(t.TransactionalID, q, answer)
}

// namePartitions adds a transaction's partitions to the request for its coordinator, and returns where their error codes
// belong. If one does not exist, the codes are set and the request has no partitions.
func (s *Server) namePartitions(t *kmsg.AddPartitionsToTxnRequestTransaction, q *msg.AddToTransaction,
	out *kmsg.AddPartitionsToTxnResponseTransaction) (codes []*int16) {
	image, refused := s.Image(), false
	out.TransactionalID = t.TransactionalID
	out.Topics = make([]kmsg.AddPartitionsToTxnResponseTransactionTopic, len(t.Topics))
	for i, named := range t.Topics {
		topic, _ := image.Topic(named.Topic)
		out.Topics[i].Topic = named.Topic
		out.Topics[i].Partitions = make([]kmsg.AddPartitionsToTxnResponseTransactionTopicPartition, len(named.Partitions))
		for j, number := range named.Partitions {
			p := &out.Topics[i].Partitions[j]
			p.Partition, p.ErrorCode = number, kerr.OperationNotAttempted.Code
			codes = append(codes, &p.ErrorCode)
			if err := checkTransactional(topic, number); err != nil {
				p.ErrorCode, refused = err.Code, true
				continue
			}
			q.Partitions = append(q.Partitions, msg.TransactionPartitionID{
				TopicPartition: msg.TopicPartition{Topic: topic.ID, Partition: number}, Name: topic.Name})
		}
	}
	if refused {
		q.Partitions = nil
	}
	return codes
}

// checkTransactional returns the reason why a partition can't take part in a transaction, or nil. Markers would damage the
// logs of other coordinators than those of groups, which expect them.
func checkTransactional(t *metadata.Topic, partition int32) *kerr.Error {
	switch {
	case t == nil || !t.Has(partition):
		return kerr.UnknownTopicOrPartition
	case t.Internal && t.Name != msg.OffsetsTopic:
		return kerr.InvalidTopicException
	}
	return nil
}
