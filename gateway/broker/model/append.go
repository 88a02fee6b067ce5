package model

import "github.com/troupe/troupe/wal/record"

// Outgoing is a record to publish. Its offset is ignored, and a Timestamp of 0 stands for the time at which it arrives.
type Outgoing struct {
	record.Record
	// Partition is AnyPartition if it is chosen as Kafka's producers do: by the key, if there is one.
	Partition int32
	// ID is a message id as NATS clients send it: a record with one that the topic has already is not stored again. It may be "".
	ID string
}

// AnyPartition leaves the choice of a record's partition to the node.
const AnyPartition = -1

// Published says where a record is stored, or why it isn't.
type Published struct {
	Ack
	Err error
}

// Ack is the answer to a published message, sent when Acks is satisfied.
type Ack struct {
	Partition int32 `json:"partition"`
	// Offset is the offset of the record, or of the first record of a batch. For a duplicate, it is the original's.
	Offset int64 `json:"offset"`
	// Timestamp is the stored timestamp in milliseconds: the record's own or, with LogAppendTime, the leader's.
	Timestamp int64 `json:"timestamp"`
	// Duplicate means that the record or batch had been stored before.
	Duplicate bool `json:"duplicate,omitempty"`
}

// IdentifiedResult is the outcome for a record with a message id. Ack is valid if there is no error.
type IdentifiedResult struct {
	Ack
	Error *Error `json:"error,omitempty"`
}

// NoIDWindow is why a topic rejects a record whose message id must take effect.
const NoIDWindow = "the topic ignores message ids: set its message.id.window.count and message.id.window.ms above 0"
