package msg

import (
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// Only partitions that a transaction's coordinator knows get a marker when the transaction ends. So before the first
// batch of a transaction is written, the partition's leader asks that coordinator, and a group coordinator does the same
// before it writes the first offsets. The rules that both follow are here.

const (
	// RegistrationTimeout is how long the first batch waits if the coordinator can't be reached, or can't decide.
	RegistrationTimeout = 5 * time.Second
	// RegistrationRetry is the time between two questions about the same transaction.
	RegistrationRetry = 100 * time.Millisecond
)

// NewRegistration returns the question to the coordinator. It registers the partition, or checks that a producer of
// TransactionV1 has done so, and then tells the coordinator the transaction's number.
func NewRegistration(p Producer, v TransactionVersion, at TransactionPartitionID, number int64) *AddToTransaction {
	q := &AddToTransaction{Producer: p, Version: v, Partitions: []TransactionPartitionID{at}}
	if v < TransactionV2 {
		q.VerifyOnly, q.Number = true, number
	}
	return q
}

// TransactionNumber returns the number of a transaction whose first batch came at that time. No other transaction of its
// producer has it, as there is one after the other.
func TransactionNumber(began time.Time) int64 { return began.UnixNano() }

// InheritedNumber returns the number of a transaction that began under another leader, with the batch at that offset.
func InheritedNumber(firstOffset int64) int64 { return firstOffset + 1 }

// RegistrationError returns why the only partition of a NewRegistration does not take part in the transaction, or nil.
// err is the error of the request.
func (q *AddToTransaction) RegistrationError(err error) error {
	if err != nil {
		return err
	}
	return q.Partitions[0].Err
}

// IsUndecided reports whether a RegistrationError is temporary: the coordinator may give another answer soon, or another
// node may.
func IsUndecided(err error) bool {
	for _, e := range []*kerr.Error{
		kerr.ConcurrentTransactions, kerr.CoordinatorLoadInProgress, kerr.CoordinatorNotAvailable, kerr.NotCoordinator,
		kerr.RequestTimedOut, kerr.NetworkException,
	} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}

// LateCode returns the error code for a producer whose registration the marker has overtaken. If the marker has fenced it, as after a
// timeout, it gets the same code as a moment later: Kafka Streams recovers from that one, and stops after INVALID_TXN_STATE.
func (m *Marker) LateCode(epoch int16) *kerr.Error {
	if m.Epoch > epoch {
		return kerr.InvalidProducerEpoch
	}
	return kerr.InvalidTxnState
}

// RefusalCode returns the error code that a producer gets for a RegistrationError. It knows a fenced epoch by another code
// than the coordinator's clients do.
func RefusalCode(err error) *kerr.Error {
	code := kerr.TypedErrorForCode(Code(err))
	if code == kerr.ProducerFenced {
		return kerr.InvalidProducerEpoch
	}
	return code
}
