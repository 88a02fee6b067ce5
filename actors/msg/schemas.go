package msg

// SchemasTopic stores the schema registry, in the format of other registries. Clients may read and write it.
const SchemasTopic = "_schemas"

// SchemasName is the name of the actor that reads SchemasTopic and appends to it for other nodes. Each node has one, and
// the one on the topic's leader answers. It is used only below metadata.BrokerLevel (gateway/nats/previous).
const SchemasName = "schemas"

// ReadSchemas reads record batches of SchemasTopic. It is answered at once, also if there are none yet.
type ReadSchemas struct {
	Completion
	Topic TopicID `json:"Topic"`
	// From is the first offset wanted. The first batch may begin before it.
	From int64 `json:"From"`

	// Records holds whole batches, none of them of an aborted transaction. Next is the offset to read from next, and End the
	// offset after the last record that could be read.
	Records []byte `json:"-"`
	Next    int64  `json:"-"`
	End     int64  `json:"-"`
}

// AppendSchemas appends a record batch to SchemasTopic, if its first record gets the offset At. Otherwise the answer is
// OFFSET_OUT_OF_RANGE: somebody else has written, and the sender must read that first. It is answered once the batch is
// committed.
type AppendSchemas struct {
	Completion
	Topic TopicID `json:"Topic"`
	At    int64   `json:"At"`
	Batch []byte  `json:"Batch"`
}
