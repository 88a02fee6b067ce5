package explain

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/broker/route"
)

// Transaction is the response to GET /admin/transactions/ID/why and POST /admin/transactions/ID/abort: a transactional id
// with its current or last transaction.
type Transaction struct {
	ID string `json:"transactional_id"`
	// State is named as in Kafka: Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit or CompleteAbort.
	State         string `json:"state"`
	ProducerID    int64  `json:"producer_id"`
	ProducerEpoch int16  `json:"producer_epoch"`
	TimeoutMillis int64  `json:"timeout_ms"`
	// Started is when the transaction began, nil if there was none. Updated is when the state last changed.
	Started *time.Time `json:"started"`
	Updated time.Time  `json:"updated"`
	// Partitions are those that the transaction has written to. There are none after it has ended.
	Partitions []TransactionPartition `json:"partitions"`
	// Events are what the coordinator remembers, the oldest first.
	Events []msg.TransactionEvent `json:"events"`
	// WaitsFor are the partitions that have not confirmed the end of the transaction.
	WaitsFor []MissingMarker `json:"waits_for"`
}

// TransactionPartition names a partition that a transaction has written to.
type TransactionPartition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
}

// MissingMarker is a partition that has not confirmed the end of a transaction.
type MissingMarker struct {
	TransactionPartition
	// Attempts counts how often it was told, and LastError says why the last attempt failed.
	Attempts  int    `json:"attempts"`
	LastError string `json:"last_error,omitempty"`
}

// DescribeTransaction returns the story of a transactional id, which the client must have the right to describe. Like Kafka's
// DescribeTransactions it hides the topics that the client may not describe.
func DescribeTransaction(c *admin.Client, authority *auth.Authority, client *auth.Client, id string) (*Transaction, error) {
	response := &msg.DescribeTransaction{TransactionalID: id}
	if err := askTransactions(c, id, response); err != nil {
		return nil, err
	}
	t := newTransaction(&response.Described)
	hidden := func(topic string) bool {
		return topic != "" && !rights.ListedTopic.Shows(authority, client, topic)
	}
	t.Partitions = slices.DeleteFunc(t.Partitions, func(p TransactionPartition) bool { return hidden(p.Topic) })
	t.WaitsFor = slices.DeleteFunc(t.WaitsFor, func(m MissingMarker) bool { return hidden(m.Topic) })
	t.Events = slices.DeleteFunc(t.Events, func(e msg.TransactionEvent) bool { return hidden(e.Topic) })
	return t, nil
}

// ParseStart reads the parameter started, with which an abort names the Started of a Transaction.
func ParseStart(text string) (time.Time, error) {
	started, err := time.Parse(time.RFC3339, text)
	if err != nil || started.IsZero() {
		return started, msg.Errorf(kerr.InvalidRequest, "invalid parameter started: got %.40q, want the start of the transaction", text)
	}
	return started, nil
}

// AbortTransaction aborts the open transaction of a transactional id, on which the client must have the right to write. The result
// shows which partitions have not confirmed that yet. Unless started is zero, only the transaction that began then is aborted.
func AbortTransaction(c *admin.Client, authority *auth.Authority, client *auth.Client, id string, started time.Time) (*Transaction, error) {
	err := sendAbort(c, &msg.AbortTransaction{TransactionalID: id, Started: started})
	c.Audit.Record(client, audit.Change{Action: "abort-transaction", Resource: audit.Transaction, Name: id, Err: err})
	if err != nil {
		return nil, err
	}
	return DescribeTransaction(c, authority, client, id)
}

// sendAbort checks the start itself while a coordinator may not know that field. The producer can then still begin another transaction
// between the two requests.
func sendAbort(c *admin.Client, q *msg.AbortTransaction) error {
	if !q.Started.IsZero() && c.Image().Level() < metadata.NamedAbortsLevel {
		current := &msg.DescribeTransaction{TransactionalID: q.TransactionalID}
		if err := askTransactions(c, q.TransactionalID, current); err != nil {
			return err
		}
		if err := q.CheckStart(current.Described.Start); err != nil {
			return err
		}
		q.Started = time.Time{}
	}
	return askTransactions(c, q.TransactionalID, q)
}

func askTransactions(c *admin.Client, id string, q admin.Request) error {
	if _, found := c.Image().Topic(msg.TransactionsTopic); !found {
		return msg.Errorf(kerr.TransactionalIDNotFound, "transactional id %q does not exist: no client has used transactions yet", id)
	}
	return askCoordinator(c, route.Transactions, id, q)
}

func newTransaction(d *msg.DescribedTransaction) *Transaction {
	t := &Transaction{ID: d.TransactionalID, State: d.State, ProducerID: d.ID, ProducerEpoch: d.Epoch,
		TimeoutMillis: d.Timeout.Milliseconds(),
		Updated:       d.Updated, Partitions: []TransactionPartition{}, Events: append([]msg.TransactionEvent{}, d.Events...),
		WaitsFor: []MissingMarker{}}
	if !d.Start.IsZero() {
		t.Started = &d.Start
	}
	for _, p := range d.Partitions {
		t.Partitions = append(t.Partitions, TransactionPartition{p.Name, p.Partition})
	}
	for _, m := range d.WaitsFor {
		t.WaitsFor = append(t.WaitsFor, MissingMarker{TransactionPartition{m.Topic, m.Partition}, m.Attempts, m.LastError})
	}
	return t
}
