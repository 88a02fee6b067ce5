package msg

import (
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// The requests of this file go to the transaction coordinator of a transactional id (KIP-98): the actor for the
// partition of __transaction_state that the id hashes to, on the node that leads that partition. Each is answered once
// through Completion.Done, after all changes that the answer reports are committed to that partition.
//
// The error passed to Done concerns the whole request. On NOT_COORDINATOR the sender should try another node, on
// COORDINATOR_LOAD_IN_PROGRESS and CONCURRENT_TRANSACTIONS the same node later.

// TransactionsTopic is the internal topic that stores the state of transactions.
const TransactionsTopic = "__transaction_state"

// TransactionPartition returns the partition of the transactions topic that a transactional id hashes to.
func TransactionPartition(transactionalID string, partitions int) int32 {
	return GroupPartition(transactionalID, partitions)
}

const transactionCoordinator = "transaction-coordinator-"

// TransactionCoordinator returns the name of the actor that coordinates the transactional ids of a partition of the
// transactions topic.
func TransactionCoordinator(partition int32) string {
	return transactionCoordinator + strconv.Itoa(int(partition))
}

// NamesTransactionCoordinator reports whether an actor's name was made by TransactionCoordinator.
func NamesTransactionCoordinator(name string) bool {
	return strings.HasPrefix(name, transactionCoordinator)
}

// TransactionVersion is the version of the transaction protocol that a producer uses: Kafka's transaction.version.
type TransactionVersion int8

const (
	// TransactionV1 registers partitions before they are written to, and keeps its epoch for many transactions.
	TransactionV1 TransactionVersion = 1
	// TransactionV2 registers a partition with its first batch, and gets a new epoch after every transaction (KIP-890).
	TransactionV2 TransactionVersion = 2
)

// Producer identifies a transactional producer at a time. A producer with an older epoch is fenced.
type Producer struct {
	TransactionalID string `json:"transactionalID"`
	ID              int64  `json:"id"`
	Epoch           int16  `json:"epoch"`
}

// InitTransactions returns a producer id and epoch for a transactional id. It ends an open transaction of that id, and
// fences its previous producer.
type InitTransactions struct {
	Completion
	// Producer has the id and the epoch that a producer had before, or -1 for both (KIP-360).
	Producer Producer `json:"producer"`
	// Timeout is how long a transaction may stay open.
	Timeout time.Duration `json:"timeout"`

	// NewID and NewEpoch are the answer.
	NewID    int64 `json:"-"`
	NewEpoch int16 `json:"-"`
}

// AddToTransaction registers partitions with a producer's transaction, and begins one if none is open. Only registered
// partitions get a marker when the transaction ends.
type AddToTransaction struct {
	Completion
	Producer Producer `json:"producer"`
	// Version is the protocol that the producer uses.
	Version TransactionVersion `json:"version"`
	// VerifyOnly registers nothing: it checks that the partitions are registered.
	VerifyOnly bool                     `json:"verifyOnly"`
	Partitions []TransactionPartitionID `json:"partitions"`
	// Number is that of the transaction in the only partition, which asks, or 0. See Marker.Number.
	Number int64 `json:"number"`
}

// TransactionPartitionID names a partition that takes part in a transaction. The id belongs to one topic for ever,
// so that a topic that is created again under the same name gets nothing of the transaction.
type TransactionPartitionID struct {
	TopicPartition
	Name string `json:"name"`
	// Err is the partition's own error. It is only set if VerifyOnly is.
	Err error `json:"-"`
}

// EndTransaction commits or aborts a producer's transaction. It is answered as soon as the outcome is certain. The
// markers follow, and until all are written, the producer's next transaction waits.
type EndTransaction struct {
	Completion
	Producer Producer           `json:"producer"`
	Version  TransactionVersion `json:"version"`
	Commit   bool               `json:"commit"`

	// NewID and NewEpoch are the answer to a producer of TransactionV2. Other producers keep theirs.
	NewID    int64 `json:"-"`
	NewEpoch int16 `json:"-"`
}

// ErrAbortedBeforeCommit refuses a commit of TransactionV2 that comes after the transaction was aborted, usually for its timeout. The
// producer can still abort, and go on. Other nodes get only its code and text.
var ErrAbortedBeforeCommit = Errorf(kerr.InvalidTxnState,
	"can't commit the transaction, as it was aborted, after its timeout or by its producer: abort it, and begin another one")

// AbortTransaction aborts the open transaction of a transactional id, and fences its producer. An operator sends it.
type AbortTransaction struct {
	Completion
	TransactionalID string `json:"transactionalID"`
	// Started, unless it is zero, is when the transaction began that is meant. It needs metadata.NamedAbortsLevel.
	Started time.Time `json:"started,omitzero"`
}

// CheckStart returns an error if the request is not meant for a transaction that began at a time.
func (q *AbortTransaction) CheckStart(started time.Time) error {
	if q.Started.IsZero() || q.Started.Equal(started) {
		return nil
	}
	return Errorf(kerr.InvalidTxnState, "that transaction of %q has ended meanwhile: nothing was changed", q.TransactionalID)
}

// DescribeTransaction describes a transactional id.
type DescribeTransaction struct {
	Completion
	TransactionalID string               `json:"transactionalID"`
	Described       DescribedTransaction `json:"-"`
}

// DescribedTransaction is a transactional id with its current or last transaction. States are named as in Kafka: Empty,
// Ongoing, PrepareCommit, PrepareAbort, CompleteCommit, CompleteAbort, Dead, PrepareEpochFence.
type DescribedTransaction struct {
	Producer
	State   string        `json:"state"`
	Timeout time.Duration `json:"timeout"`
	// Start is when the current or last transaction began, zero in state Empty. Updated is when the state last changed.
	Start      time.Time                `json:"start"`
	Updated    time.Time                `json:"updated"`
	Partitions []TransactionPartitionID `json:"partitions"`
	// Events says what happened lately, oldest first. WaitsFor names the partitions whose marker is missing, each with
	// the last error.
	Events   []TransactionEvent `json:"events"`
	WaitsFor []MissingMarker    `json:"waitsFor"`
}

// TransactionEvent is something that happened to a transactional id, as a sentence.
type TransactionEvent struct {
	At   time.Time `json:"at"`
	What string    `json:"what"`
	// Topic is the topic that the sentence names, if it names one.
	Topic string `json:"topic,omitempty"`
}

// MissingMarker is a partition that has not confirmed the marker of an ending transaction.
type MissingMarker struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Attempts counts how often the marker was sent, LastError says why the last attempt failed.
	Attempts  int    `json:"attempts"`
	LastError string `json:"lastError"`
}

// ListTransactions lists the transactional ids of one coordinator.
type ListTransactions struct {
	Completion
	Transactions []DescribedTransaction `json:"-"` // without partitions, events and missing markers
}

// WriteMarkers ends transactions in a partition. A transaction coordinator, or an operator who ends a transaction that
// no coordinator knows, sends it to the partition's leader; for a partition of __consumer_offsets to its group
// coordinator, which makes the offsets of committed transactions visible.
//
// It is answered when the markers are committed. Each can fail separately. A repeated marker succeeds.
type WriteMarkers struct {
	Completion
	Markers []Marker `json:"markers"`
}

// Marker ends the transaction of a producer in one partition.
type Marker struct {
	ProducerID int64 `json:"producerID"`
	// Epoch is the producer's epoch. For TransactionV2 it is higher than that of the records that the marker ends.
	Epoch   int16              `json:"epoch"`
	Version TransactionVersion `json:"version"`
	Commit  bool               `json:"commit"`
	// CoordinatorEpoch is the leader epoch of the coordinator's partition of __transaction_state. A partition refuses
	// markers of an earlier coordinator.
	CoordinatorEpoch int32 `json:"coordinatorEpoch"`
	// Number tells the transactions of one epoch apart, which TransactionV1 has. Without it, a marker that arrives seconds
	// late would end the producer's next transaction.
	//
	// The partition's leader gives each transaction a number, and the coordinator learns it with the registration. After
	// one of them has changed, the marker has another number, or UnknownNumber. Then it is refused, and the answer has the
	// right one, with which the coordinator sends it again. Nobody does so for a late marker. 0 ends any transaction: that
	// is what operators send, and releases without numbers.
	Number int64 `json:"number"`
	// Time, unless it is 0, is the marker's timestamp in milliseconds. A commit of TransactionV1 has that of its decision, which is
	// the same in all partitions and later than the producer's last one. Copies of a topic identify the transaction by it (Commit).
	Time int64 `json:"time,omitempty"`
	Err  error `json:"-"`
	// LatestCoordinator is the coordinator epoch that the partition knows, if Err is TRANSACTION_COORDINATOR_FENCED.
	LatestCoordinator int32 `json:"-"`
	// OpenNumber is the number of the open transaction if the marker was refused because it has another one, else 0.
	OpenNumber int64 `json:"-"`
}

// UnknownNumber is the number of a marker whose coordinator has not learnt it.
const UnknownNumber = -1

// KnownProducer is what a partition knows of a producer.
type KnownProducer struct {
	Epoch int16 // of its last batch or marker
	// CoordinatorEpoch is that of the last marker, 0 if there is none.
	CoordinatorEpoch int32
	InTransaction    bool
	// Number is that of the open transaction. See Marker.Number.
	Number int64
}

// Check decides about a marker that a partition is sent. p is nil if the partition does not know the producer.
//
// Nothing has to be written if the marker is repeated: its producer has no open transaction, and is known to have the
// marker's epoch already, or a later one. A marker of a newer coordinator is written even then, so that markers of the
// previous one are refused from now on.
func (m *Marker) Check(p *KnownProducer) (repeated bool, err error) {
	switch {
	case m.ProducerID < 0 || m.Epoch < 0 && p == nil:
		return false, Errorf(kerr.InvalidProducerEpoch, "ending a transaction: there is no producer %d with epoch %d", m.ProducerID,
			m.Epoch)
	case p == nil:
		return false, nil
	case !p.InTransaction && (m.Epoch < p.Epoch || m.Epoch == p.Epoch && m.CoordinatorEpoch == p.CoordinatorEpoch):
		return true, nil
	case m.CoordinatorEpoch < p.CoordinatorEpoch:
		m.LatestCoordinator = p.CoordinatorEpoch
		return false, Errorf(kerr.TransactionCoordinatorFenced,
			"ending the transaction of producer %d: the marker's coordinator has epoch %d, and one with epoch %d has written here; it no "+
				"longer coordinates this transaction", m.ProducerID, m.CoordinatorEpoch, p.CoordinatorEpoch)
	}
	oldest := int(p.Epoch)
	if p.InTransaction && m.Version >= TransactionV2 {
		oldest++ // the producer gets a new epoch with the marker, so this one belongs to an earlier transaction
	}
	if int(m.Epoch) < oldest {
		return false, Errorf(kerr.InvalidProducerEpoch,
			"ending the transaction of producer %d: the marker has epoch %d, and the transaction can only be ended with epoch %d or later",
			m.ProducerID, m.Epoch, oldest)
	}
	if p.InTransaction && m.Epoch == p.Epoch && m.Number != 0 && m.Number != p.Number {
		m.OpenNumber = p.Number
		return false, Errorf(kerr.ConcurrentTransactions,
			"ending the transaction of producer %d: the open one has number %d, and the marker has %d; if it is for the open one, "+
				"repeat it with that number", m.ProducerID, p.Number, m.Number)
	}
	return false, nil
}
