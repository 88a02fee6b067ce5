package console

import (
	"errors"
	"net/http"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/http/explain"
)

var transactionRoutes = []route{
	{"GET transactions", listTransactions},
	{"GET transactions/{id}", showTransaction},
	{"POST transactions/{id}/abort", abortTransaction},
}

// maxOpenTransactions limits the open transactions that are described in a list.
const maxOpenTransactions = 500

// Transactions is the answer to GET transactions.
type Transactions struct {
	Open []OpenTransaction `json:"open"`
	// More is the number of open transactions that the list leaves out.
	More int `json:"more,omitempty"`
	// Ended are transactional ids without an open transaction.
	Ended []EndedTransaction `json:"ended"`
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
	// back: the oldest one in the partition. It is 0 for others.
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
	admin, err := q.admin()
	if err != nil {
		return nil, err
	}
	listed, err := admin.ListTransactions(q.Context(), nil, nil)
	if err != nil && len(listed) == 0 {
		return nil, adminErr("listing the transactions", err, "")
	}
	answer, open := &Transactions{Open: []OpenTransaction{}, Ended: []EndedTransaction{}}, []string{}
	for _, t := range listed.Sorted() {
		if slices.Contains([]string{"Ongoing", "PrepareCommit", "PrepareAbort"}, t.State) {
			open = append(open, t.TxnID)
		} else {
			answer.Ended = append(answer.Ended, EndedTransaction{t.TxnID, t.State, t.ProducerID, t.Coordinator})
		}
	}
	if answer.More = max(len(open)-maxOpenTransactions, 0); answer.More > 0 {
		open = open[:maxOpenTransactions]
	}
	if len(open) == 0 {
		return answer, nil
	}
	described, err := admin.DescribeTransactions(q.Context(), open...)
	if err != nil && len(described) == 0 {
		return nil, adminErr("describing the open transactions", err, "")
	}
	held := findHeld(q, admin, described)
	for _, t := range described.Sorted() {
		if t.Err != nil {
			continue // it has ended and was forgotten since
		}
		one := OpenTransaction{ID: t.TxnID, State: t.State, Producer: t.ProducerID, Epoch: t.ProducerEpoch, Coordinator: t.Coordinator,
			Started: t.StartTimestamp, TimeoutMillis: t.TimeoutMillis, Partitions: []HeldPartition{}}
		for _, p := range t.Topics.Sorted() {
			for _, n := range p.Partitions {
				one.Partitions = append(one.Partitions, HeldPartition{p.Topic, n, held[holder{t.ProducerID, p.Topic, n}]})
			}
		}
		answer.Open = append(answer.Open, one)
	}
	return answer, nil
}

// holder is a producer whose transaction is the oldest one in a partition.
type holder struct {
	producer  int64
	topic     string
	partition int32
}

// findHeld returns how many records are held back in each partition, and by whom. Partitions that can't be asked are left out: the
// list is useful without them.
func findHeld(q *request, admin *kadm.Client, open kadm.DescribedTransactions) map[holder]int64 {
	wanted, held := kadm.TopicsSet{}, map[holder]int64{}
	for _, t := range open {
		t.Topics.Each(func(topic string, p int32) { wanted.Add(topic, p) })
	}
	if len(wanted) == 0 || q.reserveForTopics(wanted.Topics()...) != nil {
		return held
	}
	ends, _ := admin.ListEndOffsets(q.Context(), wanted.Topics()...)
	stable, _ := admin.ListCommittedOffsets(q.Context(), wanted.Topics()...)
	producers, _ := admin.DescribeProducers(q.Context(), wanted)
	for _, t := range producers {
		for n, p := range t.Partitions {
			end, _ := ends.Lookup(t.Topic, n)
			from, known := stable.Lookup(t.Topic, n)
			for _, one := range p.ActiveProducers {
				if known && one.CurrentTxnStartOffset >= 0 && one.CurrentTxnStartOffset <= from.Offset {
					held[holder{one.ProducerID, t.Topic, n}] = end.Offset - from.Offset
				}
			}
		}
	}
	return held
}

func showTransaction(q *request) (any, error) {
	o, id := q.console.o, q.PathValue("id")
	if !rights.DescribeTransaction.Allows(o.Authority, q.client, id) {
		return nil, msg.Errorf(rights.DescribeTransaction.Code(), "this needs the right to describe the transactional id %s", id)
	}
	return explain.DescribeTransaction(o.Admin(), o.Authority, q.client, id)
}

func abortTransaction(q *request) (any, error) {
	o, id := q.console.o, q.PathValue("id")
	if err := o.Administers(q.Request); err != nil {
		return nil, errorAsRefusal(err)
	}
	if !rights.Transact.Allows(o.Authority, q.client, id) {
		return nil, msg.Errorf(rights.Transact.Code(), "this needs the right to write with the transactional id %s", id)
	}
	t, err := explain.AbortTransaction(o.Admin(), o.Authority, q.client, id)
	if errors.Is(err, kerr.InvalidTxnState) {
		return nil, fail(http.StatusConflict, "%v", err)
	}
	return t, err
}
