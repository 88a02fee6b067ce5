package msg

// Beginning describes the entries that a partition's founders have in their logs before the partition is created. It is
// zero for a partition that begins empty.
type Beginning struct {
	Last uint64 `json:"last"` // index of the last entry
	End  int64  `json:"end"`  // offset after the last record
}

// PreparedTopic describes the logs with which the partitions of a new topic begin.
type PreparedTopic struct {
	// Partitions has one item for each partition.
	Partitions []PreparedPartition `json:"partitions"`
	// Incarnations are those of the nodes with prepared logs, from before these were made. A node that was started again
	// since may have deleted them.
	Incarnations map[NodeID]string `json:"incarnations"`
	// Marks is CollectorState.Marks from before the logs were made. A later mark has not seen the objects that they share.
	Marks int64 `json:"marks,omitempty"`
	// AutoFactor is set if the partitions get up to three replicas as nodes join.
	AutoFactor bool `json:"autoFactor,omitempty"`
}

// PreparedPartition says which nodes have the log with which a partition begins. They are its founders. The other replicas
// are added like those of a partition that moves.
type PreparedPartition struct {
	Beginning
	Founders []NodeID `json:"founders"`
}

// ForkPoint is the state of a partition at the offset at which it is forked.
type ForkPoint struct {
	// End is the offset after the last record that the fork gets, and LogStart that of the first one.
	End      int64 `json:"end"`
	LogStart int64 `json:"logStart"`
	// Open are the transactions that are open before End, ordered by FirstOffset. The fork aborts those without a Commit.
	Open []OpenTransaction `json:"open,omitempty"`
	// Revoked is the first offset of the oldest transaction that the fork aborts, and that the source has committed or may commit.
	// A log that is compacted beyond it may have lost the values that this transaction replaced.
	Revoked *int64 `json:"revoked,omitempty"`
	// Remote is what the leader has in object storage, or nil. The fork shares these objects.
	Remote *RemoteLog `json:"remote,omitempty"`
}

// OpenTransaction is a transaction of which a partition has records and no marker.
type OpenTransaction struct {
	ProducerID       int64 `json:"producerID"`
	Epoch            int16 `json:"epoch"`
	CoordinatorEpoch int32 `json:"coordinatorEpoch"` // of the producer's last marker, 0 if there is none
	FirstOffset      int64 `json:"firstOffset"`
	// Commit is set if the transaction is committed.
	Commit *Commit `json:"commit,omitempty"`
}

// ForkPartition has a replica make the log that a partition of a new topic begins with, from the committed records of its
// own one. The topic is created afterwards (NewTopic.Beginnings). If that doesn't happen, the log is deleted after a while.
//
// An operator's request sends it first to the leader, which determines the point, and then to the other replicas. It is
// answered when the new log is durable.
type ForkPartition struct {
	Completion
	Fork TopicPartition `json:"fork"`
	// End is the offset before which the leader forks, or -1 for the high watermark.
	End int64 `json:"end"`
	// Transactions is false if the cluster has never had any.
	Transactions bool `json:"transactions"`
	// Chosen, if it is set, has the transactions at End, as they were chosen for the whole topic.
	Chosen *ForkPoint `json:"chosen,omitempty"`
	// Point is nil in the request to the leader, and set in its answer.
	Point *ForkPoint `json:"point,omitempty"`

	// The answer: index and term of the new log's last entry. They are the same on all replicas.
	Last uint64 `json:"-"`
	Term uint64 `json:"-"`
}
