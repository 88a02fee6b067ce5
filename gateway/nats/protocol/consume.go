package protocol

import "github.com/troupe/troupe/gateway/broker/model"

// Records arrive as messages on the reply subject of a fetch or pull, or on the subject that a push names. There are
// three formats:
//
//	FormatRecords   a message is one record: TopicHeader, PartitionHeader, OffsetHeader, NextHeader, Timestamp, Key or
//	                KeyBase64, the record's own headers, and its value as payload. NullHeader marks a null value.
//	                EncodedHeader carries a header that NATS can't represent
//	FormatBare      the same, but the reply subject says where the record is (PositionSubject), in place of all headers above up to
//	                Timestamp. So a record without a key and headers has none, which costs clients and servers less
//	FormatBatches   a message is whole record batches as stored in the log: TopicHeader, PartitionHeader, OffsetHeader
//	                (the first requested record; skip earlier ones in the batch), NextHeader and CountHeader. Control
//	                records are already left out, and with IsolationCommitted so are the batches of aborted
//	                transactions. A message without a payload only advances the position to NextHeader
//
// A payload that exceeds the maximum message size is split over consecutive messages. All of them have the same
// headers, and all but the last also have ContinuesHeader; join their payloads. The last message of an answer has
// StatusHeader and a JSON payload.

// Headers of messages that carry records.
const (
	TopicHeader     = "Troupe-Topic"
	PartitionHeader = "Troupe-Partition"
	// OffsetHeader is the offset of the record, or of the first requested record in a batch.
	OffsetHeader = "Troupe-Offset"
	// NextHeader is the offset to continue at after this message, and the one to commit once the message is processed.
	NextHeader = "Troupe-Next"
	// CountHeader is the maximum number of records in a message of FormatBatches; after compaction there may be fewer.
	CountHeader = "Troupe-Count"
	// LeaderEpochHeader is the leader epoch of the last record.
	LeaderEpochHeader = "Troupe-Leader-Epoch"
	// DeliveryHeader numbers the messages to a group member without gaps, so that the client can detect lost ones. The
	// first number follows the Delivery of the first status.
	DeliveryHeader = "Troupe-Delivery"
	// NullHeader marks a null value, as opposed to an empty one. On a published record, "0" and "false" mean that the
	// value is not null.
	NullHeader = "Troupe-Null"
	// EncodedHeader carries a record header whose name or value NATS can't represent, or whose name is reserved. It has
	// the name and the value, each in standard base64, separated by a space; without the space, the value is null. An
	// empty name or value is written as EncodedNothing, because clients trim spaces at the ends.
	EncodedHeader  = "Troupe-Header-Base64"
	EncodedNothing = "="
	// ContinuesHeader marks a message whose payload continues in the next one.
	ContinuesHeader = "Troupe-Continues"
	// OmittedHeader means that the key and headers of a record were left out because they exceed the maximum header
	// size or, on a tail, that the value was left out because it exceeds the maximum message size. The header's value
	// is their size in bytes. FormatBatches always has everything.
	OmittedHeader = "Troupe-Omitted"
	// MissingHeader is on the first record of a partition that a tail sends after it has skipped some. It has the first skipped offset.
	MissingHeader = "Troupe-Missing"
	// StatusHeader marks a message that is not a record. Its value is StatusEnd or StatusIdle.
	StatusHeader = "Troupe-Status"
)

// The values of StatusHeader.
const (
	// StatusEnd marks the last message of the answer to a fetch or pull, and the answer to any other request.
	StatusEnd = model.StatusEnd
	// StatusIdle is sent to the subject of a push when the assignment changes, when something fails, and periodically
	// while there is nothing to send, so that the client knows the node is alive.
	StatusIdle = model.StatusIdle
)

// Informational reports whether a header is one that nodes send to clients, and that says nothing about what to store. A program that
// publishes a consumed message again passes these on.
func Informational(name string) bool {
	switch name {
	case TopicHeader, PartitionHeader, OffsetHeader, NextHeader, CountHeader, LeaderEpochHeader, DeliveryHeader, ContinuesHeader,
		OmittedHeader, MissingHeader, StatusHeader, ErrorName, LockHeader, ReceiptHeader, DeliveryCountHeader, AcquiredHeader,
		ReleasedHeader:
		return true
	}
	return false
}
