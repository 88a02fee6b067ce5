package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// AddOffsetsToTxn (25) announces that a producer's transaction will commit offsets for a group: it registers the group's
// partition of the offsets topic with the transaction (KIP-98).
//
// v2: PRODUCER_FENCED; v3: flexible; v4: TRANSACTION_ABORTABLE.
func init() { register(0, 4, (*Server).addOffsetsToTxn) }

var addOffsetsErrors = transactionErrors{fenced: 2, abortable: 4}

func (s *Server) addOffsetsToTxn(c *conn.Call, req *kmsg.AddOffsetsToTxnRequest) {
	answer := func(err error) {
		resp := req.ResponseKind().(*kmsg.AddOffsetsToTxnResponse)
		resp.ErrorCode = addOffsetsErrors.code(err, c.Version)
		c.Failed(resp.ErrorCode)
		c.Reply(resp)
	}
	s.Broker.EnsureOffsetsTopic(func(topic *metadata.Topic, err error) {
		if err != nil {
			answer(err)
			return
		}
		partition := msg.TopicPartition{Topic: topic.ID, Partition: msg.GroupPartition(req.Group, len(topic.Partitions))}
		s.askTransactions(c, req.TransactionalID, &msg.AddToTransaction{
			Producer:   msg.Producer{TransactionalID: req.TransactionalID, ID: req.ProducerID, Epoch: req.ProducerEpoch},
			Version:    msg.TransactionV1,
			Partitions: []msg.TransactionPartitionID{{TopicPartition: partition, Name: topic.Name}},
		}, func(err error) {
			if err == nil {
				s.beginOffsetsWatch(c.Connection(), producerGroup{req.ProducerID, partition})
			}
			answer(err)
		})
	})
}
