package operate

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/route"
)

// defaultTransactionTimeout is Kafka's default.
const defaultTransactionTimeout = time.Minute

func (r *request) initTransactions() {
	var body model.TransactionalProducer
	if !r.read(&body) {
		return
	}
	if !r.checkTransactions(body.TransactionalID) {
		return
	}
	q := &msg.InitTransactions{
		Producer: msg.Producer{TransactionalID: body.TransactionalID, ID: -1, Epoch: -1},
		Timeout:  time.Duration(body.TimeoutMillis) * time.Millisecond,
	}
	if body.Previous != nil {
		q.Producer.ID, q.Producer.Epoch = body.Previous.ID, body.Previous.Epoch
	}
	if body.TimeoutMillis == 0 {
		q.Timeout = defaultTransactionTimeout
	}
	r.api.o.EnsureTransactions(func(_ *metadata.Topic, err error) {
		if err != nil {
			r.fail(err)
			return
		}
		r.coordinate(body.TransactionalID, q, func() model.Producer { return model.Producer{ID: q.NewID, Epoch: q.NewEpoch} })
	})
}

func (r *request) endTransaction() {
	var body model.EndedTransaction
	if !r.read(&body) {
		return
	}
	if !r.checkTransactions(body.TransactionalID) {
		return
	}
	q := &msg.EndTransaction{
		Producer: msg.Producer{TransactionalID: body.TransactionalID, ID: body.ID, Epoch: body.Epoch},
		Version:  msg.TransactionV2, Commit: body.Commit,
	}
	r.coordinate(body.TransactionalID, q, func() model.Producer { return model.Producer{ID: q.NewID, Epoch: q.NewEpoch} })
}

// coordinate sends a request to the coordinator of a transactional id, and answers with the producer's next id and epoch.
func (r *request) coordinate(transactionalID string, q transactionRequest, next func() model.Producer) {
	r.api.o.Router.Send(route.Transactions, transactionalID, q, func(err error) {
		if err != nil {
			r.fail(err)
			return
		}
		r.respond(next())
	})
}

type transactionRequest interface {
	msg.Request
	Slot() *msg.Completion
}
