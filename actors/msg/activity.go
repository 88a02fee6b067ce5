package msg

// ActivityName is the name of the actor that reports what a node's clients do. Each node has one.
const ActivityName = "activity"

// ReadActivity requests that report. gateway/broker/activity defines its encoding.
type ReadActivity struct {
	Completion
	Report []byte `json:"-"`
}

// PartitionTraffic is what was appended to a partition's leader on a node, and consumed from its replica there, in some period.
type PartitionTraffic struct {
	ID                                       TopicPartition
	BytesIn, RecordsIn, BytesOut, RecordsOut int64
	// Keyed estimates how many of RecordsIn have a key. Compressed records count as having none.
	Keyed int64
}

// Add adds the counts of o.
func (t *PartitionTraffic) Add(o PartitionTraffic) {
	t.BytesIn += o.BytesIn
	t.RecordsIn += o.RecordsIn
	t.BytesOut += o.BytesOut
	t.RecordsOut += o.RecordsOut
	t.Keyed += o.Keyed
}
