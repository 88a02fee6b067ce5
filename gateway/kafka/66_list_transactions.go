package kafka

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/actors/pattern"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// ListTransactions (66) lists the transactional ids that this node coordinates (KIP-664). Clients send it to every node.
//
// v1: a filter by duration (KIP-994); v2: a filter by a pattern for the whole transactional id (KIP-1152).
//
// A filter by states that do not exist matches nothing, and the response names them. While one of the node's coordinators is
// loading, the list would be incomplete, and the request fails with COORDINATOR_LOAD_IN_PROGRESS. If one is moving, lacks its lease
// or does not respond in time, it fails with COORDINATOR_NOT_AVAILABLE. As in Kafka, no node lists the ids of a coordinator that has
// no leader. A client can find that out with model.CoverageTag.
func init() {
	a := register(0, 2, (*Server).listTransactions)
	setAnswerSize(a, func(_ *Server, req *kmsg.ListTransactionsRequest) int {
		if orEmpty(req.TransactionalIDPattern) != "" {
			return groupListAnswerSize + maxPatternMemory
		}
		return groupListAnswerSize
	})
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
	c.Interrupt(func() {
		if c.Abandoned() {
			c.Drop()
		}
	})
	router := s.Broker.LocalRouter()
	router.ListTransactionsWithCoverage(groupTimeout, func(all []msg.DescribedTransaction, covered []byte, failures []error) {
		if _, wanted := findTag(&req.UnknownTags, model.CoverageTag); wanted {
			resp.UnknownTags.Set(model.CoverageTag, covered)
		}
		resp.ErrorCode = listErrorCode(failures)
		// A pattern can take long, so it is matched on the connection's goroutine, and not on a coordinator's.
		c.Resume(func() { replyWithTransactions(c, resp, all, matches) })
	})
}

func replyWithTransactions(c *conn.Call, resp *kmsg.ListTransactionsResponse, all []msg.DescribedTransaction,
	matches func(*msg.DescribedTransaction) bool) {
	c.Failed(resp.ErrorCode)
	for i := 0; i < len(all) && resp.ErrorCode == 0 && !c.Abandoned(); i++ {
		if t := &all[i]; matches(t) {
			resp.TransactionStates = append(resp.TransactionStates, kmsg.ListTransactionsResponseTransactionState{
				TransactionalID: t.TransactionalID, ProducerID: t.ID, TransactionState: t.State})
		}
	}
	slices.SortFunc(resp.TransactionStates, func(a, b kmsg.ListTransactionsResponseTransactionState) int {
		return strings.Compare(a.TransactionalID, b.TransactionalID)
	})
	c.Reply(resp)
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
	producers, states := slices.Sorted(slices.Values(req.ProducerIDFilters)), slices.Sorted(slices.Values(req.StateFilters))
	minDuration := time.Duration(-1)
	if req.Version >= 1 && req.DurationFilterMillis >= 0 {
		minDuration = time.Duration(min(req.DurationFilterMillis, maxRetention.Milliseconds())) * time.Millisecond
	}
	return func(t *msg.DescribedTransaction) bool {
		return (len(producers) == 0 || sortedContains(producers, t.ID)) &&
			(len(states) == 0 || sortedContains(states, t.State)) &&
			(minDuration < 0 || !t.Start.IsZero() && now.Sub(t.Start) > minDuration) &&
			(ids == nil || ids.MatchString(t.TransactionalID))
	}, nil
}
