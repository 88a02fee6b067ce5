package model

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
