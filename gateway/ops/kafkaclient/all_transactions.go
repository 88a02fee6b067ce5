package kafkaclient

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
)

// RequestTransactions sends a request to all brokers, and returns the successful responses by broker id. If the list is incomplete, it
// also returns a *kadm.ShardErrors. ListTransactions alone omits, without an error, the ids of a coordinator that has no leader.
func RequestTransactions(ctx context.Context, client *kgo.Client, q *kmsg.ListTransactionsRequest) (
	map[int32]*kmsg.ListTransactionsResponse, error,
) {
	q.UnknownTags.Set(model.CoverageTag, nil)
	responses, covered := map[int32]*kmsg.ListTransactionsResponse{}, newCoverage(msg.TransactionsTopic, "transactional ids")
	var failed []kadm.ShardError
	for _, shard := range client.RequestSharded(ctx, q) {
		r, _ := shard.Resp.(*kmsg.ListTransactionsResponse)
		err := shard.Err
		if err == nil {
			err = kerr.ErrorForCode(r.ErrorCode)
		}
		if err != nil {
			failed = append(failed, kadm.ShardError{Req: q, Err: err, Broker: shard.Meta})
			continue
		}
		responses[shard.Meta.NodeID] = r
		covered.add(shard.Meta.NodeID, &r.UnknownTags)
	}
	if len(failed) == 0 {
		err := covered.check(ctx, client)
		if err == nil {
			return responses, nil
		}
		failed = append(failed, kadm.ShardError{Req: q, Err: err, Broker: kadm.BrokerDetail{NodeID: -1}})
	}
	return responses, &kadm.ShardErrors{Name: "ListTransactions", Errs: failed}
}

// AllTransactions is kadm's ListTransactions with the error of RequestTransactions, for callers that act on an id's absence.
func AllTransactions(ctx context.Context, client *kgo.Client, producers []int64, states []string) (kadm.ListedTransactions, error) {
	q := kmsg.NewPtrListTransactionsRequest()
	q.ProducerIDFilters, q.StateFilters = producers, states
	responses, err := RequestTransactions(ctx, client, q)
	all := kadm.ListedTransactions{}
	for broker, r := range responses {
		for _, t := range r.TransactionStates {
			all[t.TransactionalID] = kadm.ListedTransaction{Coordinator: broker, TxnID: t.TransactionalID, ProducerID: t.ProducerID,
				State: t.TransactionState}
		}
	}
	return all, err
}
