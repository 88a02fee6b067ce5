package kafka

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DescribeTransactions (65) describes transactional ids that this node coordinates, with their current or last transaction
// (KIP-664).
//
// An id that is named several times is described as often, unless a request repeats more than 100 ids.
func init() {
	a := register(0, 0, (*Server).describeTransactions)
	setAnswerSize(a, func(_ *Server, req *kmsg.DescribeTransactionsRequest) int {
		return len(req.TransactionalIDs) * transactionAnswerSize
	})
}

func (s *Server) describeTransactions(c *conn.Call, req *kmsg.DescribeTransactionsRequest) {
	resp := req.ResponseKind().(*kmsg.DescribeTransactionsResponse)
	req.TransactionalIDs = limitRepeated(req.TransactionalIDs)
	resp.TransactionStates = make([]kmsg.DescribeTransactionsResponseTransactionState, len(req.TransactionalIDs))
	g := route.NewGather(s.Clock, groupTimeout, func(int) { c.Reply(resp) })
	for i, id := range req.TransactionalIDs {
		out := &resp.TransactionStates[i]
		out.Default()
		out.TransactionalID, out.ErrorCode = id, kerr.CoordinatorNotAvailable.Code
		q := &msg.DescribeTransaction{TransactionalID: id}
		deliver := g.Expect()
		s.postTransactions(id, q, func(err error) {
			deliver(func() {
				if out.ErrorCode = msg.Code(err); err == nil {
					describeTransaction(&q.Described, out)
				}
				c.Failed(out.ErrorCode)
			})
		})
	}
	g.Seal()
}

// maxRepeatedIDs bounds the answer to a short request that names a large transaction many times.
const maxRepeatedIDs = 100

// limitRepeated removes repeated ids from a list, except for the first maxRepeatedIDs.
func limitRepeated(ids []string) []string {
	seen, repeated := map[string]bool{}, 0
	return slices.DeleteFunc(ids, func(id string) bool {
		if !seen[id] {
			seen[id] = true
			return false
		}
		repeated++
		return repeated > maxRepeatedIDs
	})
}

func describeTransaction(d *msg.DescribedTransaction, out *kmsg.DescribeTransactionsResponseTransactionState) {
	out.State, out.TimeoutMillis = d.State, int32(d.Timeout.Milliseconds())
	out.ProducerID, out.ProducerEpoch, out.StartTimestamp = d.ID, d.Epoch, -1
	if !d.Start.IsZero() {
		out.StartTimestamp = d.Start.UnixMilli()
	}
	partitions := slices.SortedFunc(slices.Values(d.Partitions), func(a, b msg.TransactionPartitionID) int {
		if by := strings.Compare(a.Name, b.Name); by != 0 {
			return by
		}
		return a.TopicPartition.Compare(b.TopicPartition)
	})
	for _, p := range partitions {
		if n := len(out.Topics); n == 0 || out.Topics[n-1].Topic != p.Name {
			out.Topics = append(out.Topics, kmsg.DescribeTransactionsResponseTransactionStateTopic{Topic: p.Name})
		}
		t := &out.Topics[len(out.Topics)-1]
		t.Partitions = append(t.Partitions, p.Partition)
	}
}
