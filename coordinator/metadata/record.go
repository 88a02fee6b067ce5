package metadata

import "github.com/troupe/troupe/actors/msg"

// FeatureLevel is the highest feature level that this program supports. It is raised with every new kind or version of
// a record, since older programs can't read it.
const FeatureLevel = 13

// ServingLevel is the lowest feature level at which this program serves. A cluster below it only waits for all its running nodes to
// support it, and is then raised. So only what is newer than this level has to check the level.
const ServingLevel = 12

// RawBytesLevel is the feature level from which on REST and the console store Avro's "bytes" without their length by default.
const RawBytesLevel = 13

// UnknownGroupsLevel is the feature level from which on every node applies all groups' DENYs to a client whose token lacks the claim for
// groups.
const UnknownGroupsLevel = 13

// QueueTopicsLevel is the feature level from which on every leader keeps the jobs of a queue that has another name than its topic.
const QueueTopicsLevel = 13

// LastingKeysLevel is the feature level from which on no topic with a key index has a retention that nobody has set.
const LastingKeysLevel = 13

// NamedAbortsLevel is the feature level from which on every coordinator checks which transaction an operator's abort is meant for.
const NamedAbortsLevel = 13

// RedriveCountsLevel is the feature level from which on a leader reports the records of a redrive that the group was about to get anyway.
const RedriveCountsLevel = 13

// PositionsLevel is the feature level from which on every node takes a position of /events that names its cluster and topic.
const PositionsLevel = 13

// ImportEndsLevel is the feature level from which on every node knows msg.ImportEndsConfig.
const ImportEndsLevel = 13

// WorkerTagLevel is the feature level from which on every node serves workers over Kafka's protocol (model.WorkerTag).
const WorkerTagLevel = 13

// LossWatchLevel is the feature level from which on every node answers msg.ReadFetches, and coordinators store what they have seen of
// queues without a position.
const LossWatchLevel = 13

// LowestLevel is the lowest feature level of a cluster in which this program registers, to have it raised to ServingLevel.
const LowestLevel = 1

// Record is one change of the cluster. Only the controller that leads the metadata log writes records.
type Record interface {
	// apply makes the change in the draft. An error means that the record contradicts earlier ones, so its author had
	// not applied them. The image must not be used then.
	apply(d *Draft) error
}

// TopicCreated creates a topic without partitions. It is written for CreateTopics, and followed in the same batch by
// the records of the topic's configs and partitions.
type TopicCreated struct {
	ID       msg.TopicID `json:"id"`
	Name     string      `json:"name"`
	Internal bool        `json:"internal,omitempty"`
	// AutoFactor is set if no replication factor was specified. The topic then gets three replicas once there are three
	// nodes.
	AutoFactor bool `json:"autoFactor,omitempty"` // since version 2
}

// TopicFactorFixed clears AutoFactor and WantedFactor, so that the topic's partitions no longer get replicas automatically. It is
// written when an operator changes a partition's number of replicas.
type TopicFactorFixed struct {
	ID msg.TopicID `json:"id"`
}

// TopicFactorSet sets WantedFactor, and clears AutoFactor. It is written for SetReplicationFactor, and when a decommission leaves too few
// nodes for a topic.
type TopicFactorSet struct {
	ID     msg.TopicID `json:"id"`
	Factor int16       `json:"factor"`
}

// PartitionCreated adds a partition to a topic. It is written for CreateTopics and CreatePartitions, in the order of
// the partition numbers. A preceding RaftIDsIssued issues its raft ids.
type PartitionCreated struct {
	Topic    msg.TopicID `json:"topic"`
	Number   int32       `json:"number"`
	Replicas []Replica   `json:"replicas"`
	// The remaining fields are those of Partition. They are written in snapshots only, since version 2. If Founders is
	// missing, the founders are Replicas.
	Founders []Replica `json:"founders,omitempty"`
	Target   []Replica `json:"target,omitempty"`
	Dropped  []Replica `json:"dropped,omitempty"`
	Move     uint64    `json:"move,omitempty"`
}

// PartitionBegun says that the founders of a partition have a log before the partition is created. It is written for forked
// and restored topics, directly after PartitionCreated.
type PartitionBegun struct {
	Topic  msg.TopicID `json:"topic"`
	Number int32       `json:"number"`
	msg.Beginning
}

// TopicDeleted removes a topic with its partitions and configs. It is written for DeleteTopics.
type TopicDeleted struct {
	ID msg.TopicID `json:"id"`
}

// ConfigSet sets one override of a resource. It is written for CreateTopics, AlterConfigs and IncrementalAlterConfigs.
type ConfigSet struct {
	// Resource is "topic", "broker" or "group". Name is the resource's name; for a broker, its id, or "" for all
	// brokers.
	Resource string `json:"resource"`
	Name     string `json:"name"`
	Key      string `json:"key"`
	Value    string `json:"value"`
}

// ConfigRemoved removes one override, so that the default applies again. It is written for AlterConfigs and
// IncrementalAlterConfigs.
type ConfigRemoved struct {
	Resource string `json:"resource"`
	Name     string `json:"name"`
	Key      string `json:"key"`
}

// ProducerIDsAllocated allocates the producer ids from the image's NextProducerID up to, but not including, Next to a
// node. It is written for AllocateProducerIDs (KIP-730).
type ProducerIDsAllocated struct {
	Node msg.NodeID `json:"node"`
	Next int64      `json:"next"`
}

// RaftIDsIssued marks the raft ids below Next as used. It is written before the partitions that need them.
type RaftIDsIssued struct {
	Next uint64 `json:"next"`
}

// resourceNames are the names of resource types in records.
var resourceNames = map[msg.ResourceType]string{
	msg.TopicResource:  "topic",
	msg.BrokerResource: "broker",
	msg.GroupResource:  "group",
}

var resourceTypes = map[string]msg.ResourceType{
	"topic":  msg.TopicResource,
	"broker": msg.BrokerResource,
	"group":  msg.GroupResource,
}

// SetConfig returns the record that sets an override.
func SetConfig(t msg.ResourceType, name, key, value string) ConfigSet {
	return ConfigSet{Resource: resourceNames[t], Name: name, Key: key, Value: value}
}

// RemoveConfig returns the record that removes an override.
func RemoveConfig(t msg.ResourceType, name, key string) ConfigRemoved {
	return ConfigRemoved{Resource: resourceNames[t], Name: name, Key: key}
}
