package msg

// DeletionsName is the name of the actor that answers ReadDeletions. Each node has one.
const DeletionsName = "deletions"

// ReadDeletions asks a node how far its clients have lately deleted logs with DeleteRecords, wherever these are led. A log does not
// record why its start has advanced.
type ReadDeletions struct {
	Completion
	Logs []TopicPartition `json:"Logs"`
	// Before is the answer for each log: the offset before which records were deleted, or 0.
	Before []int64 `json:"-"`
}
