package protocol

import (
	"cmp"
	"encoding/base64"
	"strings"

	"github.com/troupe/troupe/actors/msg"
)

// Headers of published messages and of their answers. Names are case-sensitive.
const (
	// Key is the record's key as text; KeyBase64 is for any other key, in standard base64. Without either, the record
	// has no key.
	Key       = "Troupe-Key"
	KeyBase64 = "Troupe-Key-Base64"
	// Acks is Kafka's acks: "all", "1" or "0". The default is "all" with a reply subject, and "0" without.
	Acks = "Troupe-Acks"
	// Timestamp is the record's timestamp in milliseconds since 1970. It may be negative, except that -1 is Kafka's "no
	// timestamp". The default is the time at which the message arrived.
	Timestamp = "Troupe-Timestamp"
	// ProducerID, ProducerEpoch and Sequence make a single record part of an idempotent producer's sequence (KIP-98).
	ProducerID    = "Troupe-Producer-Id"
	ProducerEpoch = "Troupe-Producer-Epoch"
	Sequence      = "Troupe-Sequence"
	// TransactionalID makes a record with these three headers, or the record batches of Batch, part of the producer's
	// transaction. See Transaction.
	TransactionalID = "Troupe-Transactional-Id"
	// Batch means that the payload is whole record batches. Its value is their magic, which must be BatchMagic.
	Batch      = "Troupe-Batch"
	BatchMagic = "2"
	// ConditionalBatch takes the place of BatchMagic if records have conditions. They are then rejected wherever these would not be
	// evaluated.
	ConditionalBatch = BatchMagic + ";conditional"
	// TimeoutMillis limits how long the node waits for the acks; the default is 30 s.
	TimeoutMillis = "Troupe-Timeout-Ms"
	// Mark makes the receiving node send an empty reply when it reaches this message, which is not a record. Nodes use
	// it for flow control when they forward messages to each other.
	Mark = "Troupe-Mark"
	// MarkAnswered, as the value of Mark, asks for the reply only after those to all earlier messages. A node that has waited for them
	// sends it as the payload.
	MarkAnswered = "answered"
	// MessageID deduplicates messages: one with the id of an earlier message in the topic's window is not stored again.
	// This is NATS's own header, and it is kept as a header of the record.
	MessageID = msg.MessageIDHeader
	// ExpectedStream is JetStream's header. The message is rejected unless it names the topic.
	ExpectedStream = "Nats-Expected-Stream"

	// ErrorName marks an error answer. It has the error's name; the payload has the Error as JSON.
	ErrorName = "Troupe-Error"
)

// EncodeHeader returns the value of EncodedHeader for a record header.
func EncodeHeader(name string, value []byte) string {
	text := cmp.Or(base64.StdEncoding.EncodeToString([]byte(name)), EncodedNothing)
	if value != nil {
		text += " " + cmp.Or(base64.StdEncoding.EncodeToString(value), EncodedNothing)
	}
	return text
}

// Reserved reports whether a header name belongs to this protocol or to NATS, so that such a header is not stored with
// the record. Callers make an exception for MessageID, which is stored.
func Reserved(name string) bool {
	return strings.HasPrefix(name, "Troupe-") || strings.HasPrefix(name, "Nats-")
}
