package msg

// The requests of this file restore from a restore point (cmd/node/restore). They are idempotent.

// FounderName is the name of the actor that makes logs from restore points. Each node has one.
const FounderName = "founder"

// RestoreCluster has the controller take a step in the restore of a cluster. It has no effect unless CollectorState.Restoring is set.
type RestoreCluster struct {
	Completion
	// The first request binds the cluster to its Storage and Point. Requests with others have no effect.
	Storage string `json:"storage"`
	Point   string `json:"point"`
	// Directory is that of the sender, and Access becomes CollectorState.Access.
	Directory string `json:"directory"`
	Access    string `json:"access,omitempty"`
	// Records are the keys and values of metadata records.
	Records [][2]string `json:"records,omitempty"`
	// Complete ends the restore.
	Complete bool `json:"complete,omitempty"`
}

// RestoreTopic has the controller create a topic with prepared logs. Without Topic.Prepared, it only checks and places the topic.
// Topic.ReplicationFactor may exceed the number of nodes, and is then reached as nodes join.
type RestoreTopic struct {
	Completion
	Topic NewTopic `json:"topic"`
	// OfCluster is set if the whole cluster is restored.
	OfCluster bool `json:"ofCluster,omitempty"`
	// Placed is the response. It is the same for the same topic id and nodes.
	Placed [][]NodeID `json:"-"`
}

// FoundLogs has the actor FounderName make the logs with which partitions of a new topic begin, and asks how far it is. It is repeated
// until the topic is created. Otherwise the logs are deleted after a while.
type FoundLogs struct {
	Completion
	// Source is the topic in Point, and Topic the new one.
	Point      RestorePoint `json:"point"`
	Source     TopicID      `json:"source"`
	Topic      TopicID      `json:"topic"`
	Partitions []int32      `json:"partitions"`
	// Tiered leaves the records in the object store. Otherwise they are downloaded into files of at most SegmentBytes.
	Tiered       bool  `json:"tiered,omitempty"`
	SegmentBytes int64 `json:"segmentBytes,omitempty"`
	// Epoch precedes the partitions' first leader epoch. Only the first request for a topic sets it.
	Epoch int32 `json:"epoch,omitempty"`
	// AllowGaps leaves out the records of objects that are missing or corrupt.
	AllowGaps bool `json:"allowGaps,omitempty"`
	// Logs is the response, in the order of Partitions.
	Logs []FoundedLog `json:"-"`
}

// FoundedLog is the progress of one log.
type FoundedLog struct {
	// Last is the index of its last entry once it is durable, and 0 before.
	Last       uint64 `json:"last,omitempty"`
	Downloaded int64  `json:"downloaded,omitempty"`
	// Epoch is the FoundLogs.Epoch that applies. Gaps are the offsets that were left out, once Last is set.
	Epoch int32         `json:"epoch,omitempty"`
	Gaps  []OffsetRange `json:"gaps,omitempty"`
	// Hidden are the offsets of intact records whose transactions were aborted because of a gap.
	Hidden []OffsetRange `json:"hidden,omitempty"`
}
