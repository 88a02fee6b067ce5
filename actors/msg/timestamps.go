package msg

// TimestampsName is the name of the actor that answers ReadTimestamps. Each node has one.
const TimestampsName = "timestamps"

// ReadTimestamps asks a node for the timestamps of the records that consumers get next at offsets of logs that it leads. It limits its
// work, and begins with the first.
type ReadTimestamps struct {
	Completion
	Offsets []LogOffset `json:"Offsets"`
	// Timestamps is the answer for each offset: milliseconds since 1970, NoTimestamp or UnknownTimestamp.
	Timestamps []int64 `json:"-"`
}

// LogOffset is an offset of a partition.
type LogOffset struct {
	ID     TopicPartition `json:"ID"`
	Offset int64          `json:"Offset"`
}

const (
	// NoTimestamp means that only markers and aborted records follow, or that the next record has no timestamp.
	NoTimestamp = -1
	// UnknownTimestamp means that the log was not read. A later request may succeed.
	UnknownTimestamp = -2
)
