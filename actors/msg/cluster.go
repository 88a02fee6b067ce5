package msg

import "maps"

// The requests of this file manage the cluster. Nodes, sessions and partition leaders send them to the controller on
// the node that leads the metadata log, through the messenger (actors/remote) if that is another node. Any other
// controller refuses them with NOT_CONTROLLER. Like the requests of controller.go they are answered when the change is
// committed and applied.

// Endpoint is the address of a listener.
type Endpoint struct {
	Host string `json:"host"`
	Port int32  `json:"port"`
}

// Registration is what a node reports about itself when it starts.
type Registration struct {
	ID          NodeID `json:"id"`
	Incarnation string `json:"incarnation"`    // new at each start of the process
	Directory   string `json:"directory"`      // id of its data directory
	Rack        string `json:"rack,omitempty"` // "" for none
	// Listeners holds the advertised Kafka addresses by listener name.
	Listeners map[string]Endpoint `json:"listeners,omitempty"`
	// Peer is the advertised address for the node's links, Routes that for its bus. They are zero if there is none.
	Peer   Endpoint `json:"peer,omitzero"`
	Routes Endpoint `json:"routes,omitzero"`
	// MinLevel and MaxLevel are the range of feature levels that the node supports.
	MinLevel int `json:"minLevel"`
	MaxLevel int `json:"maxLevel"`
}

// Equal reports whether two registrations are equal.
func (r *Registration) Equal(o *Registration) bool {
	return r.ID == o.ID && r.Incarnation == o.Incarnation && r.Directory == o.Directory && r.Rack == o.Rack &&
		r.Peer == o.Peer && r.Routes == o.Routes && r.MinLevel == o.MinLevel && r.MaxLevel == o.MaxLevel &&
		maps.Equal(r.Listeners, o.Listeners)
}

// JoinCluster asks for membership in the metadata log's group, for a node whose data directory is new or was lost.
// Repeated requests with the same node and directory get the same answer.
type JoinCluster struct {
	Completion
	Node      NodeID `json:"Node"`
	Directory string `json:"Directory"`
	// Peer is the address at which other nodes reach it.
	Peer Endpoint `json:"Peer"`

	// The answer. ClusterID is the id of the cluster that the node has joined, RaftID the id of its replica in the
	// metadata log's group, and Founders holds that group's first voters.
	ClusterID string   `json:"-"`
	RaftID    uint64   `json:"-"`
	Founders  []Placed `json:"-"`
}

// RegisterNode adds or updates a node in the metadata image, after it has started or its registration has changed.
type RegisterNode struct {
	Completion
	Node Registration `json:"Node"`
}

// Heartbeat renews a node's lease. A node whose lease has run out is fenced: it keeps its replicas, but gets no new
// ones, and clients are not directed to it until it sends heartbeats again. The answer is STALE_BROKER_EPOCH for an
// incarnation that was replaced, and BROKER_ID_NOT_REGISTERED for a node that must register first.
type Heartbeat struct {
	Completion
	Node        NodeID `json:"Node"`
	Incarnation string `json:"Incarnation"`
	// Applied is the offset of the last metadata record that the node has applied.
	Applied int64 `json:"Applied"`
	// Stopping means that the node is about to shut down cleanly. It is fenced at once.
	Stopping bool `json:"Stopping"`
	// Memory is that of the node in bytes, or 0 if it is unknown.
	Memory int64 `json:"Memory,omitempty"`
}

// MoveDone reports that a partition's group has the members that the metadata image asks for. The partition's leader
// sends it.
type MoveDone struct {
	Completion
	Partition TopicPartition `json:"Partition"`
	// RaftIDs holds the group's current voters. Move is the value from the Assign that asked for them.
	RaftIDs []uint64 `json:"RaftIDs"`
	Move    uint64   `json:"Move"`
}

// AlterAssignments moves partitions to other nodes, or cancels such moves (Kafka's AlterPartitionReassignments,
// KIP-455).
type AlterAssignments struct {
	Completion
	// AllowFactorChange permits a change of the replication factor (KIP-860).
	AllowFactorChange bool            `json:"AllowFactorChange"`
	Partitions        []*Reassignment `json:"Partitions"`
}

// Reassignment is the move of one partition.
type Reassignment struct {
	Topic     string `json:"Topic"`
	Partition int32  `json:"Partition"`
	// Replicas holds the nodes to move to, the preferred leader first. Nil cancels the current move.
	Replicas []NodeID `json:"Replicas"`
	Err      error    `json:"-"`
}

// NodeChange is an operator's request for a node.
type NodeChange int8

// Values of NodeChange.
const (
	// DrainNode transfers leadership away from a node and keeps it away, until UndrainNode.
	DrainNode NodeChange = iota
	UndrainNode
	// DecommissionNode moves all replicas away from a node, and then removes the node from the metadata image.
	DecommissionNode
)

// ChangeNode drains, undrains or decommissions a node. It is answered when the request is recorded in the metadata
// image, long before it is carried out.
type ChangeNode struct {
	Completion
	Node   NodeID     `json:"Node"`
	Change NodeChange `json:"Change"`
}

// BalanceCluster asks to balance replicas and leaders among the nodes now, even if the imbalance is small. It is
// answered when the first moves have begun. Further moves follow as those end.
type BalanceCluster struct {
	Completion
	// Moves is the number of moves under way, Leaders the number of partitions that were asked to change their leader.
	Moves, Leaders int `json:"-"`
}

// StopNode tells a node's own controller that the node is about to shut down cleanly. It is answered when the cluster
// has fenced the node, or with an error if the cluster could not be notified. From then on the controller sends no
// heartbeats for the node.
type StopNode struct{ Completion }

// Placed is a replica and its node.
type Placed struct {
	Node   NodeID `json:"node"`
	RaftID uint64 `json:"raftId"`
	// Learner means that the replica copies the log but has no vote.
	Learner bool `json:"learner,omitempty"`
}

// Assign sets the members that a partition's group should have, the preferred leader first. The node sends it whenever
// they change, for the metadata log the controller does. It is not answered. Only the leader acts on it, in its own
// time: new members join as learners until they are caught up, and then replace the old ones in one joint configuration
// change. When that is done the leader reports it (partitions.HostOptions.Moved).
type Assign struct {
	Members []Placed
	// Move identifies this request among those for the partition, and is returned in the report. 0 means that no report
	// is needed.
	Move uint64
	// Self is the raft id of this node's replica, or 0 for the metadata log, whose replicas know their ids. If the
	// running replica has another id, that replica was given up: it deletes its log and starts again with this id.
	Self uint64
	// Gone holds the raft ids of replicas that are known to be lost. They leave the ISR at once, and the group when they are replaced.
	Gone []uint64
}

// Bytes is zero: an assignment is small.
func (*Assign) Bytes() int { return 0 }

// RecoverUnsafe makes the partition's replica on this node the only voter of its group, after the majority was lost for
// good. Only an operator can ask for it: records that only the lost replicas had are lost, and none of these replicas
// can rejoin under its raft id. It is answered when the change is durable, or with ELECTION_NOT_NEEDED if there is a
// leader.
type RecoverUnsafe struct{ Completion }

// PartitionRecovered reports that a partition's group continues without the members that an unsafe recovery has banned.
// The leader's node sends it once in each of the leader's terms. It has no effect if the change is already known.
// Without Banned, it reports that an only replica continues with a log that may have lost entries.
type PartitionRecovered struct {
	Completion
	Partition TopicPartition `json:"Partition"`
	// RaftIDs holds the group's current voters, Banned the replicas that can never rejoin it.
	RaftIDs []uint64 `json:"RaftIDs"`
	Banned  []uint64 `json:"Banned"`
}

// ReplicaLost reports that a replica may have forgotten what it acknowledged, and that its group has a leader without
// it. It must be replaced by a replica with another raft id on the same node. That node sends the request until this
// has happened.
type ReplicaLost struct {
	Completion
	Partition TopicPartition `json:"Partition"`
	RaftID    uint64         `json:"RaftID"`
}

// Transfer asks a partition's leader to transfer its leadership to another member. It is answered when that member
// leads, or when the transfer has failed. The errors are those of Kafka's ElectLeaders: ELECTION_NOT_NEEDED,
// PREFERRED_LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER.
type Transfer struct {
	Completion
	// To is the new leader's node, or NoNode for any member that is caught up.
	To NodeID `json:"To"`
}

// DescribeQuorum asks the controller on the metadata log's leader for the state of that log's group. It changes
// nothing, and is answered at once from the leader's view.
type DescribeQuorum struct {
	Completion

	// Leader is the leader in Epoch. HighWatermark is the log's.
	Leader        NodeID `json:"-"`
	Epoch         int32  `json:"-"`
	HighWatermark int64  `json:"-"`
	// Members holds the group's members, including the leader.
	Members []Member `json:"-"`
}

// DescribePartition asks a partition's leader for the state of its replicas. It changes nothing and is answered at
// once. Other replicas answer NOT_LEADER_OR_FOLLOWER.
type DescribePartition struct {
	Completion

	// Epoch is the leader epoch. The offsets are those of the leader's log; LogStart <= HighWatermark <= LogEnd.
	Epoch         int32 `json:"Epoch"`
	LogStart      int64 `json:"LogStart"`
	HighWatermark int64 `json:"HighWatermark"`
	LogEnd        int64 `json:"LogEnd"`
	// Members holds the group's members, including the leader.
	Members []Member `json:"Members"`
}
