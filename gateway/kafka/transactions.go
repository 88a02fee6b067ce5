package kafka

import (
	"math"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// askTransactions sends a request to the coordinator of a transactional id on this node, like askCoordinator.
func (s *Server) askTransactions(c *conn.Call, id string, q route.Request, answer func(error)) {
	if id == "" {
		answer(errNoTransactionalID)
		return
	}
	s.askCoordinator(c, route.Transactions, id, q, answer)
}

// postTransactions sends a request to the coordinator of a transactional id on this node.
func (s *Server) postTransactions(id string, q route.Request, done func(error)) {
	if id == "" {
		done(errNoTransactionalID)
		return
	}
	s.Broker.LocalRouter().Send(route.Transactions, id, q, done)
}

var errNoTransactionalID = msg.Errorf(kerr.InvalidRequest, "the transactional id is empty")

// transactionErrors states from which version of an API on its clients understand the newer errors of transactions.
// Older clients get the error that these have replaced.
type transactionErrors struct {
	fenced    int16 // PRODUCER_FENCED, before it INVALID_PRODUCER_EPOCH (KIP-588)
	abortable int16 // TRANSACTION_ABORTABLE, before it INVALID_TXN_STATE (KIP-890)
}

// never is a version that no API reaches.
const never = math.MaxInt16

// code returns the error code for a client that sent a request in this version.
func (t transactionErrors) code(err error, version int16) int16 {
	switch code := msg.Code(err); {
	case code == kerr.ProducerFenced.Code && version < t.fenced:
		return kerr.InvalidProducerEpoch.Code
	case code == kerr.TransactionAbortable.Code && version < t.abortable:
		return kerr.InvalidTxnState.Code
	default:
		return code
	}
}
