package msg

// DeletionsName is the name of the actor that answers ReadDeletions and ReadFetches. Each node has one.
const DeletionsName = "deletions"

// ReadDeletions asks a node how far its clients have lately deleted logs with DeleteRecords, wherever these are led. A log does not
// record why its start has advanced.
type ReadDeletions struct {
	Completion
	Logs []TopicPartition `json:"Logs"`
	// Before is the answer for each log: the offset before which records were deleted, or 0.
	Before []int64 `json:"-"`
}

// ReadFetches asks a node which offsets of logs its consumers have requested since it started. It goes to DeletionsName.
type ReadFetches struct {
	Completion
	Logs []TopicPartition `json:"Logs"`
	// Fetches is the answer for each log.
	Fetches []Fetches `json:"-"`
}

// Fetches sums up the requests of all consumers for one log. A fetch does not name its group.
type Fetches struct {
	// Highest is the highest offset that was requested while the log had it.
	Highest int64 `json:"Highest"`
	// MissedTo is the offset after the highest one that was requested when it was deleted already, or 0.
	MissedTo int64 `json:"MissedTo"`
}
