package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
)

var noTransactionRight = kerr.TransactionalIDAuthorizationFailed.Code

func checkInitProducerID(a *asker, req *kmsg.InitProducerIDRequest) bool {
	rule, id := rights.GetProducerID, ""
	if req.TransactionalID != nil {
		rule, id = rights.Transact, *req.TransactionalID
	}
	return a.may(rule, id) || refuse(a, rule.Code(), func(r *kmsg.InitProducerIDResponse) {
		r.ErrorCode, r.ProducerID, r.ProducerEpoch = rule.Code().Code, -1, -1
	})
}

// checkAddPartitionsToTxn refuses all partitions if one of them is refused. From v4 on, only other brokers send the request
// to Kafka.
func checkAddPartitionsToTxn(a *asker, req *kmsg.AddPartitionsToTxnRequest) bool {
	if req.Version >= 4 {
		return a.may(rights.ActAsBroker, "") || refuse(a, kerr.ClusterAuthorizationFailed,
			func(r *kmsg.AddPartitionsToTxnResponse) { r.ErrorCode = noClusterRight })
	}
	answer := func(code func(topic string) int16) func(*kmsg.AddPartitionsToTxnResponse) {
		return func(r *kmsg.AddPartitionsToTxnResponse) {
			for _, t := range req.Topics {
				out := kmsg.NewAddPartitionsToTxnResponseTopic()
				out.Topic = t.Topic
				for _, p := range t.Partitions {
					out.Partitions = append(out.Partitions,
						kmsg.AddPartitionsToTxnResponseTopicPartition{Partition: p, ErrorCode: code(t.Topic)})
				}
				r.Topics = append(r.Topics, out)
			}
		}
	}
	if !a.may(rights.ProduceInTransaction, req.TransactionalID) {
		return refuse(a, kerr.TransactionalIDAuthorizationFailed, answer(func(string) int16 { return noTransactionRight }))
	}
	refused := map[string]bool{}
	for _, t := range req.Topics {
		if !a.may(rights.Produce, t.Topic) {
			refused[t.Topic] = true
		}
	}
	return len(refused) == 0 || refuse(a, kerr.TopicAuthorizationFailed, answer(func(topic string) int16 {
		if refused[topic] {
			return noTopicRight
		}
		return kerr.OperationNotAttempted.Code
	}))
}

func checkAddOffsetsToTxn(a *asker, req *kmsg.AddOffsetsToTxnRequest) bool {
	err := kerr.TransactionalIDAuthorizationFailed
	allowed := a.may(rights.CommitInTransaction, req.TransactionalID)
	if allowed {
		err, allowed = kerr.GroupAuthorizationFailed, a.may(rights.CommitOffsets, req.Group)
	}
	return allowed || refuse(a, err, func(r *kmsg.AddOffsetsToTxnResponse) { r.ErrorCode = err.Code })
}

func checkEndTxn(a *asker, req *kmsg.EndTxnRequest) bool {
	return a.may(rights.Transact, req.TransactionalID) || refuse(a, kerr.TransactionalIDAuthorizationFailed,
		func(r *kmsg.EndTxnResponse) { r.ErrorCode = noTransactionRight })
}

func checkWriteTxnMarkers(a *asker, req *kmsg.WriteTxnMarkersRequest) bool {
	return a.may(rights.WriteMarkers, "") || refuse(a, kerr.ClusterAuthorizationFailed, func(r *kmsg.WriteTxnMarkersResponse) {
		for _, p := range markersByPartition(req, r) {
			for _, code := range p.codes {
				*code = noClusterRight
			}
		}
	})
}

// checkDescribeTransactions hides the topics that the client may not describe.
func checkDescribeTransactions(a *asker, req *kmsg.DescribeTransactionsRequest) bool {
	refused := withhold(&req.TransactionalIDs, func(id *string) bool { return a.may(rights.DescribeTransaction, *id) })
	return amend(a, len(req.TransactionalIDs) > 0 || len(refused) == 0, func(resp *kmsg.DescribeTransactionsResponse) {
		for i := range resp.TransactionStates {
			t := &resp.TransactionStates[i]
			t.Topics = slices.DeleteFunc(t.Topics, func(t kmsg.DescribeTransactionsResponseTransactionStateTopic) bool {
				return !a.sees(rights.ListedTopic, t.Topic)
			})
		}
		for _, id := range limitRepeated(refused) {
			out := kmsg.NewDescribeTransactionsResponseTransactionState()
			out.TransactionalID, out.ErrorCode = id, noTransactionRight
			resp.TransactionStates = append(resp.TransactionStates, out)
		}
	})
}

// checkListTransactions lists the transactional ids that the client may describe.
func checkListTransactions(a *asker, req *kmsg.ListTransactionsRequest) bool {
	_, tagged := findTag(&req.UnknownTags, model.HiddenTag)
	// With patterns, a client could spell out a hidden id.
	reportsHidden := tagged && orEmpty(req.TransactionalIDPattern) == "" && a.sees(rights.ClusterDetails, "")
	return amend(a, true, func(resp *kmsg.ListTransactionsResponse) {
		matching := len(resp.TransactionStates)
		resp.TransactionStates = slices.DeleteFunc(resp.TransactionStates, func(t kmsg.ListTransactionsResponseTransactionState) bool {
			return !a.sees(rights.ListedTransaction, t.TransactionalID)
		})
		if reportsHidden {
			reportHidden(&resp.UnknownTags, len(resp.TransactionStates) < matching)
		}
	})
}
