package msg

// AppendRecords asks a partition's leader to validate record batches, and to append them with acks=all. A broker (gateway/broker)
// sends it to its own node or to another one. Unlike Append, it is no message to an actor.
type AppendRecords struct {
	Partition TopicPartition
	// Batches are complete batches. Either all are appended, or none; but see Identified.
	Batches []byte
	// TransactionalID is set if they are part of a transaction, of TransactionV2.
	TransactionalID string
	// LeaderEpoch and Expected are those of Append. Mind that -1 stands for any epoch.
	LeaderEpoch int32
	Expected    *int64
	// Identified means that Batches is one uncompressed batch without a producer id, in which each record has a MessageIDHeader. Those
	// whose ids the partition has already are left out.
	Identified bool
	// Own marks one batch that a node has built for its own state. The topic's rules for the records of clients don't apply to it,
	// and the load of other partitions does not keep it out.
	Own bool
	// Conditional means that records have conditions, so that they are rejected if the topic does not evaluate these.
	Conditional bool
}

// AppendedRecords is the result of AppendRecords.
type AppendedRecords struct {
	// Base, AppendTime and Duplicate are those of Append.
	Base, AppendTime int64
	Duplicate        bool
	// Records takes their place if message ids were looked up, and has the outcome for each record.
	Records []AppendedRecord
}

// AppendedRecord is the outcome for a record with a message id.
type AppendedRecord struct {
	// Offset and Timestamp are those of the stored record, which is an earlier one if Duplicate is set.
	Offset, Timestamp int64
	Duplicate         bool
	Err               error
}
