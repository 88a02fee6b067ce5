package msg

// LoadName is the address of the actor that answers ReadLoad on each node.
const LoadName = "load"

// ReadLoad asks a node for what the placement of replicas depends on. The controller's node sends it.
type ReadLoad struct {
	Completion
	Load NodeLoad `json:"-"`
}

// NodeLoad is the answer to ReadLoad.
type NodeLoad struct {
	Disk DiskSpace `json:"disk"`
	// Replicas lists those that are large or busy. OthersSize is the average size of the rest.
	Replicas   []ReplicaLoad `json:"replicas"`
	OthersSize int64         `json:"othersSize"`
	// NoRoomFor lists replicas that wait because their leader's files don't fit on their disk, and then the largest ones on a full
	// disk that the node's other disks can't relieve.
	NoRoomFor []TopicPartition `json:"noRoomFor,omitempty"`
}

// DiskSpace describes a node's data directories, in bytes.
type DiskSpace struct {
	Total int64 `json:"total"`
	// Logs is the size of the open and idle logs of topics.
	Logs int64 `json:"logs"`
	// Free is what is free beyond the reserves, MaxFree the largest part of it in one directory.
	Free    int64 `json:"free"`
	MaxFree int64 `json:"maxFree"`
}

// ForLogs is what the logs have and could get: Total without other files and without the reserves.
func (d DiskSpace) ForLogs() float64 { return float64(d.Logs + d.Free) }

// ReplicaLoad is the size of a replica, and the bytes that clients have produced to it and consumed from it since its log was opened.
type ReplicaLoad struct {
	Topic     TopicID `json:"t"`
	Partition int32   `json:"p"`
	Size      int64   `json:"s"`
	In        int64   `json:"i,omitempty"`
	Out       int64   `json:"o,omitempty"`
	// Uploaded is the part of Size that a new replica does not copy, since it is in object storage.
	Uploaded int64 `json:"u,omitempty"`
}

// ID returns the replica's partition.
func (r ReplicaLoad) ID() TopicPartition {
	return TopicPartition{Topic: r.Topic, Partition: r.Partition}
}

// ReleasePartitions asks the controller to let the balancer move what an operator has placed.
type ReleasePartitions struct {
	Completion
	Topic string `json:"Topic"`
	// Partition is -1 for all.
	Partition int32 `json:"Partition"`
	// Released is the answer: how many of them an operator had placed.
	Released int `json:"-"`
}

// SetReplicationFactor asks the controller to give each partition of a topic this number of replicas, on nodes of its own choice. It is
// answered before any replica is added or removed.
type SetReplicationFactor struct {
	Completion
	Topic  string `json:"Topic"`
	Factor int16  `json:"Factor"`
}

// DescribeBalance asks the controller what the balancer waits for. It changes nothing.
type DescribeBalance struct {
	Completion
	// DryRun also asks for the moves that BalanceCluster would cause, which takes a new plan.
	DryRun  bool    `json:"DryRun"`
	Balance Balance `json:"-"`
}

// Balance is the answer to DescribeBalance, also over HTTP. Its lists may be cut; the numbers count everything.
type Balance struct {
	Paused bool `json:"paused"`
	// Balancing means that more moves may follow the running ones.
	Balancing bool       `json:"balancing"`
	Waits     []Obstacle `json:"waits,omitempty"`
	Waiting   int        `json:"waiting"`
	// The rest is only set for a dry run. Copies and Reorders count the moves that do and don't copy a replica.
	Moves    []PlannedMove `json:"moves,omitempty"`
	Copies   int           `json:"copies,omitempty"`
	Reorders int           `json:"reorders,omitempty"`
	Bytes    int64         `json:"bytes,omitempty"`
	// Placed names the topics with partitions that an operator has placed, and PlacedPartitions counts those.
	Placed           []string `json:"placed,omitempty"`
	PlacedPartitions int      `json:"placed_partitions,omitempty"`
}

// PlannedMove is a change of a partition's replicas, or of their order. Bytes is what it copies.
type PlannedMove struct {
	Topic     string   `json:"topic"`
	Partition int32    `json:"partition"`
	From      []NodeID `json:"from"`
	To        []NodeID `json:"to"`
	Bytes     int64    `json:"bytes"`
	Reason    string   `json:"reason"`
}

// Obstacle is why something can't move from or to a node. If it is not about one partition, Topic is "" and Partition -1.
type Obstacle struct {
	Node      NodeID `json:"node"`
	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition"`
	Reason    string `json:"reason"`
}
