package console

import (
	"errors"
	"net/http"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/ops/explain"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/gateway/ops/overview"
)

var transactionRoutes = []route{
	{"GET transactions", listTransactions},
	{"GET transactions/{id}", showTransaction},
	{"POST transactions/{id}/abort", abortTransaction},
}

// maxOpenTransactions limits the open transactions that are described in a list.
const maxOpenTransactions = 500

// Transactions is the response to GET transactions.
type Transactions struct {
	Open []OpenTransaction `json:"open"`
	// More is the number of open transactions that the list leaves out.
	More int `json:"more,omitempty"`
	// Ended are transactional ids without an open transaction.
	Ended []EndedTransaction `json:"ended"`
	// Incomplete is set if some coordinators did not respond, so that transactions may be missing.
	Incomplete bool `json:"incomplete,omitempty"`
}

// OpenTransaction is a transaction that is not complete.
type OpenTransaction struct {
	ID            string `json:"id"`
	State         string `json:"state"`
	Producer      int64  `json:"producer"`
	Epoch         int16  `json:"epoch"`
	Coordinator   int32  `json:"coordinator"`
	Started       int64  `json:"started"`
	TimeoutMillis int32  `json:"timeout_ms"`
	// Partitions are those that the transaction has written to.
	Partitions []HeldPartition `json:"partitions"`
}

// HeldPartition is a partition with an open transaction.
type HeldPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Held is the number of records that consumers of committed records can't read yet, if it is this transaction that holds them
	// back: the oldest one in the partition. It is 0 for others, and -1 if it is not known.
	Held int64 `json:"held"`
}

// EndedTransaction is a transactional id whose last transaction has ended.
type EndedTransaction struct {
	ID          string `json:"id"`
	State       string `json:"state"`
	Producer    int64  `json:"producer"`
	Coordinator int32  `json:"coordinator"`
}

func listTransactions(q *request) (any, error) {
	client, err := q.kafka()
	if err != nil {
		return nil, err
	}
	admin := kadm.NewClient(client)
	listed, err := kafkaclient.AllTransactions(q.Context(), client, nil, nil)
	if err != nil && len(listed) == 0 {
		return nil, adminErr("listing the transactions", err, "")
	}
	answer, open := &Transactions{Open: []OpenTransaction{}, Ended: []EndedTransaction{}, Incomplete: err != nil}, []string{}
	for _, t := range listed.Sorted() {
		if explain.Unfinished(t.State) {
			open = append(open, t.TxnID)
		} else {
			answer.Ended = append(answer.Ended, EndedTransaction{t.TxnID, t.State, t.ProducerID, t.Coordinator})
		}
	}
	if answer.More = max(len(open)-maxOpenTransactions, 0); answer.More > 0 {
		budget.TakeTurns(open, func(id string) string { return id }, nil)
		open = open[:maxOpenTransactions]
	}
	if len(open) == 0 {
		return answer, nil
	}
	described, err := admin.DescribeTransactions(q.Context(), open...)
	if err != nil && len(described) == 0 {
		return nil, adminErr("describing the open transactions", err, "")
	}
	answer.Incomplete = answer.Incomplete || err != nil
	held := findHeld(q, admin, described)
	for _, t := range described.Sorted() {
		if t.Err != nil || !explain.Unfinished(t.State) { // unless the request failed, it has ended since
			answer.Incomplete = answer.Incomplete || t.Err != nil && !errors.Is(t.Err, kerr.TransactionalIDNotFound)
			continue
		}
		one := OpenTransaction{ID: t.TxnID, State: t.State, Producer: t.ProducerID, Epoch: t.ProducerEpoch, Coordinator: t.Coordinator,
			Started: t.StartTimestamp, TimeoutMillis: t.TimeoutMillis, Partitions: []HeldPartition{}}
		for _, p := range t.Topics.Sorted() {
			for _, n := range p.Partitions {
				one.Partitions = append(one.Partitions, HeldPartition{p.Topic, n, held(t.ProducerID, p.Topic, n)})
			}
		}
		answer.Open = append(answer.Open, one)
	}
	return answer, nil
}

// findHeld returns a function that tells how many records a producer's transaction holds back in a partition. It returns -1 for
// partitions whose requests have failed or were denied: the list is useful without them.
func findHeld(q *request, admin *kadm.Client, open kadm.DescribedTransactions) func(producer int64, topic string, partition int32) int64 {
	wanted := kadm.TopicsSet{}
	for _, t := range open {
		t.Topics.Each(func(topic string, p int32) { wanted.Add(topic, p) })
	}
	var ends, stable kadm.ListedOffsets
	var producers kadm.DescribedProducersTopics
	if len(wanted) > 0 && q.reserveForTopics(wanted.Topics()...) == nil {
		stable, _ = admin.ListCommittedOffsets(q.Context(), wanted.Topics()...)
		ends, _ = admin.ListEndOffsets(q.Context(), wanted.Topics()...)
		producers, _ = admin.DescribeProducers(q.Context(), wanted)
	}
	return func(producer int64, topic string, partition int32) int64 {
		from, to := overview.OffsetIn(stable, topic, partition), overview.OffsetIn(ends, topic, partition)
		described, known := producers[topic].Partitions[partition]
		if !known || described.Err != nil || from < 0 || to < 0 {
			return -1
		}
		if p, active := described.ActiveProducers[producer]; active && p.CurrentTxnStartOffset >= 0 && p.CurrentTxnStartOffset <= from {
			return max(to-from, 0)
		}
		return 0
	}
}

func showTransaction(q *request) (any, error) {
	o, id := q.console.o, q.PathValue("id")
	if !rights.DescribeTransaction.Allows(o.Authority, q.client, id) {
		return nil, msg.Errorf(rights.DescribeTransaction.Code(),
			"permission denied: this request needs DESCRIBE on the transactional id %s", id)
	}
	return explain.DescribeTransaction(o.Admin(), o.Authority, q.client, id)
}

// abortTransaction aborts the transaction that began at the parameter started, and no later one.
func abortTransaction(q *request) (any, error) {
	o, id := q.console.o, q.PathValue("id")
	if err := o.Administers(q.Request); err != nil {
		return nil, errorAsRefusal(err)
	}
	if !rights.Transact.Allows(o.Authority, q.client, id) {
		return nil, msg.Errorf(rights.Transact.Code(), "permission denied: this request needs WRITE on the transactional id %s", id)
	}
	given, err := q.query("started")
	if err != nil {
		return nil, err
	}
	started, err := explain.ParseStart(given.Get("started"))
	if err != nil {
		return nil, err
	}
	t, err := explain.AbortTransaction(o.Admin(), o.Authority, q.client, id, started)
	if errors.Is(err, kerr.InvalidTxnState) {
		return nil, fail(http.StatusConflict, "%v", err)
	}
	return t, err
}
