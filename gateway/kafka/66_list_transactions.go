package kafka

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/pattern"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// ListTransactions (66) lists the transactional ids that this node coordinates (KIP-664). Clients send it to every node.
//
// v1: a filter by duration (KIP-994); v2: a filter by a pattern for the whole transactional id (KIP-1152).
//
// A filter by states that do not exist matches nothing, and the answer names them. While one of the node's coordinators is
// loading, the list would be incomplete, and the request fails with COORDINATOR_LOAD_IN_PROGRESS.
func init() {
	a := register(0, 2, (*Server).listTransactions)
	a.level = metadata.TransactionsLevel
	setAnswerSize(a, func(*Server, *kmsg.ListTransactionsRequest) int { return groupListAnswerSize })
}

// transactionStates are the states of a transactional id in Kafka.
var transactionStates = []string{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead",
	"PrepareEpochFence"}

func (s *Server) listTransactions(c *conn.Call, req *kmsg.ListTransactionsRequest) {
	resp := req.ResponseKind().(*kmsg.ListTransactionsResponse)
	matches, err := transactionFilter(req, s.Clock.Now())
	if err != nil {
		resp.ErrorCode = kerr.InvalidRegularExpression.Code
		c.Failed(resp.ErrorCode)
		c.Reply(resp)
		return
	}
	for _, state := range req.StateFilters {
		if !slices.Contains(transactionStates, state) {
			resp.UnknownStateFilters = append(resp.UnknownStateFilters, state)
		}
	}
	g := newGather(s, groupTimeout, func() {
		if c.Failed(resp.ErrorCode); resp.ErrorCode != 0 {
			resp.TransactionStates = nil
		}
		slices.SortFunc(resp.TransactionStates, func(a, b kmsg.ListTransactionsResponseTransactionState) int {
			return strings.Compare(a.TransactionalID, b.TransactionalID)
		})
		c.Reply(resp)
	})
	for _, p := range s.hostedCoordinators(transactionCoordinators) {
		q := &msg.ListTransactions{}
		deliver := g.expect()
		s.postCoordinator(transactionCoordinators, p, q, func(err error) {
			deliver(func() { addListedTransactions(q, matches, coordinatorError(err), resp) })
		})
	}
	g.seal()
}

// addListedTransactions adds the transactional ids of one coordinator. A partition that this node does not lead coordinates
// none, which is not an error.
func addListedTransactions(q *msg.ListTransactions, matches func(*msg.DescribedTransaction) bool, err error,
	resp *kmsg.ListTransactionsResponse) {
	if err != nil {
		if code := msg.Code(err); code != kerr.NotCoordinator.Code {
			resp.ErrorCode = code
		}
		return
	}
	for i := range q.Transactions {
		if t := &q.Transactions[i]; matches(t) {
			resp.TransactionStates = append(resp.TransactionStates, kmsg.ListTransactionsResponseTransactionState{
				TransactionalID: t.TransactionalID, ProducerID: t.ID, TransactionState: t.State})
		}
	}
}

// maxPatternMemory limits what compiling the pattern of a request may allocate.
const maxPatternMemory = 16 << 20

// transactionFilter returns a function that applies all filters of a request. The error is that of the request's pattern.
func transactionFilter(req *kmsg.ListTransactionsRequest, now time.Time) (func(*msg.DescribedTransaction) bool, error) {
	var ids *pattern.Pattern
	if p := orEmpty(req.TransactionalIDPattern); p != "" {
		var err error
		if ids, err = pattern.NewBudget(maxPatternMemory).CompileWhole(p); err != nil {
			return nil, err
		}
	}
	minDuration := time.Duration(-1)
	if req.Version >= 1 && req.DurationFilterMillis >= 0 {
		minDuration = time.Duration(min(req.DurationFilterMillis, maxRetention.Milliseconds())) * time.Millisecond
	}
	return func(t *msg.DescribedTransaction) bool {
		return (len(req.ProducerIDFilters) == 0 || slices.Contains(req.ProducerIDFilters, t.ID)) &&
			(len(req.StateFilters) == 0 || slices.Contains(req.StateFilters, t.State)) &&
			(minDuration < 0 || !t.Start.IsZero() && now.Sub(t.Start) > minDuration) &&
			(ids == nil || ids.MatchString(t.TransactionalID))
	}, nil
}
