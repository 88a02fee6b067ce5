package kafka

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// EndTxn (26) commits or aborts a producer's transaction (KIP-98).
//
// v2: PRODUCER_FENCED; v3: flexible; v4: TRANSACTION_ABORTABLE; v5: the second version of the protocol, in which the response
// has the producer id and the epoch of the producer's next transaction (KIP-890).
//
// The response comes as soon as the outcome is certain. Consumers see it when the markers are written, shortly after.
func init() { register(0, 5, (*Server).endTxn) }

var endErrors = transactionErrors{fenced: 2, abortable: 4}

func (s *Server) endTxn(c *conn.Call, req *kmsg.EndTxnRequest) {
	q := &msg.EndTransaction{
		Producer: msg.Producer{TransactionalID: req.TransactionalID, ID: req.ProducerID, Epoch: req.ProducerEpoch},
		Version:  msg.TransactionV1, Commit: req.Commit,
	}
	if c.Version >= 5 {
		q.Version = msg.TransactionV2
	}
	s.endOffsetsWatch(c.Connection(), req.Commit)
	s.askTransactions(c, req.TransactionalID, q, func(err error) {
		if errors.Is(err, msg.ErrAbortedBeforeCommit) && s.hasQuirk(c.Connection(), needsFencingAfterTimeout) {
			err = kerr.ProducerFenced
		}
		resp := req.ResponseKind().(*kmsg.EndTxnResponse)
		resp.ProducerID, resp.ProducerEpoch = -1, -1
		if resp.ErrorCode = endErrors.code(err, c.Version); err == nil {
			resp.ProducerID, resp.ProducerEpoch = q.NewID, q.NewEpoch
		}
		c.Failed(resp.ErrorCode)
		c.Reply(resp)
	})
}
