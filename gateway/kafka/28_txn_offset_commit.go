package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// TxnOffsetCommit (28) commits offsets of a group with a producer's transaction: they become visible when it is committed
// (KIP-98). The group's coordinator receives it.
//
// v2: leader epochs; v3: flexible, and the group member that the offsets are from (KIP-447); v4: TRANSACTION_ABORTABLE;
// v5: the offsets register themselves with the transaction, without AddOffsetsToTxn (KIP-890).
//
// Offsets of missing topics and partitions fail as in OffsetCommit. Clients that use the first version of the protocol get
// COORDINATOR_LOAD_IN_PROGRESS where later ones get CONCURRENT_TRANSACTIONS, because they would give up on that.
func init() { register(0, 5, (*Server).txnOffsetCommit) }

var offsetCommitErrors = transactionErrors{fenced: never, abortable: 4}

func (s *Server) txnOffsetCommit(c *conn.Call, req *kmsg.TxnOffsetCommitRequest) {
	observeClient(c)
	q := &msg.CommitOffsets{
		Group: req.Group, Epoch: msg.Unassigned, Retention: -1,
		Transaction: &msg.OffsetsTransaction{Version: msg.TransactionV1,
			Producer: msg.Producer{TransactionalID: req.TransactionalID, ID: req.ProducerID, Epoch: req.ProducerEpoch}},
	}
	if c.Version >= 3 {
		q.Epoch, q.MemberID, q.InstanceID = req.Generation, req.MemberID, req.InstanceID
	}
	if c.Version >= 5 {
		q.Transaction.Version = msg.TransactionV2
	}
	topics := make([]kmsg.OffsetCommitRequestTopic, len(req.Topics))
	for i, t := range req.Topics {
		topics[i].Topic = t.Topic
		for _, p := range t.Partitions {
			topics[i].Partitions = append(topics[i].Partitions, kmsg.OffsetCommitRequestTopicPartition{
				Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch, Metadata: p.Metadata})
		}
	}
	s.commitOffsets(c, topics, false, q, func(results []committedPartition) {
		resp := req.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
		for _, t := range req.Topics {
			out := kmsg.NewTxnOffsetCommitResponseTopic()
			out.Topic = t.Topic
			for _, r := range results[:len(t.Partitions)] {
				code := offsetCommitErrors.code(r.err, c.Version)
				if code == kerr.ConcurrentTransactions.Code && c.Version < 5 {
					code = kerr.CoordinatorLoadInProgress.Code
				}
				c.Failed(code)
				out.Partitions = append(out.Partitions, kmsg.TxnOffsetCommitResponseTopicPartition{Partition: r.number, ErrorCode: code})
			}
			results = results[len(t.Partitions):]
			resp.Topics = append(resp.Topics, out)
		}
		c.Reply(resp)
	})
}
