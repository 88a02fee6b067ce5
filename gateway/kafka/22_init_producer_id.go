package kafka

import (
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// InitProducerId (22) assigns a producer id to an idempotent or transactional producer.
//
// v2: flexible; v3: the producer sends its previous id and epoch (KIP-360); v4: PRODUCER_FENCED; v5:
// TRANSACTION_ABORTABLE.
//
// Without a transactional id there is nothing to fence, so a producer that sends its previous id and epoch also gets
// a new id with epoch 0, as in Kafka. With one, the transaction coordinator responds: it aborts an open transaction and
// fences earlier producers. While the cluster has no transactions, the response is COORDINATOR_NOT_AVAILABLE. Clients then
// retry FindCoordinator, which returns the same, until their own timeout.
func init() { register(0, 5, (*Server).initProducerID) }

func (s *Server) initProducerID(c *conn.Call, req *kmsg.InitProducerIDRequest) {
	resp := req.ResponseKind().(*kmsg.InitProducerIDResponse)
	resp.ProducerID, resp.ProducerEpoch = -1, -1
	if req.ProducerID == -1 { // otherwise a producer recovers from an error
		c.Counters().Add(activity.Producers, 1)
	}
	answer := func(err *kerr.Error) {
		resp.ErrorCode = err.Code
		c.Failed(err.Code)
		c.Reply(resp)
	}
	switch {
	case req.TransactionalID != nil && *req.TransactionalID == "", (req.ProducerID == -1) != (req.ProducerEpoch == -1):
		answer(kerr.InvalidRequest)
	case req.TransactionalID != nil:
		s.initTransactions(c, req, resp)
	default:
		s.Broker.TakeProducerID(func(id int64, err error) {
			if err != nil {
				// A retriable error, which the controller's own error may not be.
				answer(kerr.CoordinatorLoadInProgress)
				return
			}
			resp.ProducerID, resp.ProducerEpoch = id, 0
			c.Reply(resp)
		})
	}
}

var initErrors = transactionErrors{fenced: 4, abortable: 5}

// initTransactions answers a transactional producer.
func (s *Server) initTransactions(c *conn.Call, req *kmsg.InitProducerIDRequest, resp *kmsg.InitProducerIDResponse) {
	q := &msg.InitTransactions{
		Producer: msg.Producer{TransactionalID: *req.TransactionalID, ID: req.ProducerID, Epoch: req.ProducerEpoch},
		Timeout:  time.Duration(req.TransactionTimeoutMillis) * time.Millisecond,
	}
	stateOf(c.Connection()).offsets.restart(req.ProducerID == -1)
	s.askTransactions(c, *req.TransactionalID, q, func(err error) {
		if resp.ErrorCode = initErrors.code(err, c.Version); err == nil {
			resp.ProducerID, resp.ProducerEpoch = q.NewID, q.NewEpoch
		}
		c.Failed(resp.ErrorCode)
		c.Reply(resp)
	})
}
