package outbox

import "time"

// Batch is a group of messages that are sent together.
type Batch[M any] struct {
	Messages []M
	// ProducerID and ProducerEpoch identify the producer. Sequence is the sequence number of the batch's first
	// message.
	ProducerID    int64
	ProducerEpoch int16
	Sequence      int32
	// Token identifies the last send of the batch. Every send has a different one.
	Token uint64
	// Attempts is how often the batch was sent with its present sequence number.
	Attempts int

	bytes            int
	created          time.Time
	noLinger         bool // send it without lingering
	awaitingResponse bool // until responseDeadline
	responseDeadline time.Time
	decided          bool
	refusedErr       error // rejected for good; reported when all batches before it are decided
	splittable       bool  // it is then split instead
}

// Awaits reports whether the send with this token still waits for its response: no response has decided the batch,
// and it was not sent again.
func (b *Batch[M]) Awaits(token uint64) bool {
	return b.awaitingResponse && !b.decided && b.Token == token
}

// Response is the response to one send of a batch, or the reason why there is none.
type Response struct {
	Kind Kind
	// Offset is that of the first message, and Timestamp is what the broker has stored. Both are set only with
	// Appended.
	Offset, Timestamp int64
	// Err is the reason, with every other kind.
	Err error
}

// Kind says what a response means for its batch.
type Kind int8

const (
	// Appended: the batch is in the log, by this send or an earlier one.
	Appended Kind = iota
	// Retry: the batch was not appended, or the outcome is unknown, and sending it again may succeed.
	Retry
	// Refused: the batch was not appended, and never will be.
	Refused
	// OutOfOrder: the batch does not have the sequence number that the broker expects next of this producer, or the
	// broker does not accept the producer's id or epoch.
	OutOfOrder
	// TooLarge and Invalid are Refused because of the batch's size, or of one of its messages. The batch is split if it has several.
	TooLarge
	Invalid
)

// Decision is the final outcome of a batch, for all its messages.
type Decision[M any] struct {
	Batch             *Batch[M]
	Offset, Timestamp int64
	Err               error // nil: appended
	// Unknown reports that a batch that failed may have been appended nevertheless.
	Unknown bool
}

// Effects is what the caller has to do now. They are valid until the next call of one of the outbox's methods.
type Effects[M any] struct {
	// Send has to be sent in this order, each batch with its Token.
	Send []*Batch[M]
	// Decided has to be reported to the messages' publishers.
	Decided []Decision[M]
	// Split has the batches that others have replaced. They get no decision.
	Split []*Batch[M]
}
