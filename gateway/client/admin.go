package client

import "context"

// Admin describes and changes a cluster. A change has been made when its call returns. Over Kafka's protocol, a call that creates
// or configures something also waits until all nodes show that, for up to a second.
type Admin interface {
	// Topics lists all topics except internal ones, sorted by name.
	Topics(ctx context.Context) ([]TopicInfo, error)
	// Topic describes a topic. It returns ErrUnknownTopic if the topic does not exist.
	Topic(ctx context.Context, name string) (TopicInfo, error)
	// CreateTopic creates a topic. It returns ErrTopicExists if there is one with this name.
	CreateTopic(ctx context.Context, name string, c TopicConfig) error
	// DeleteTopic deletes a topic with all its messages.
	DeleteTopic(ctx context.Context, name string) error
	// AddPartitions raises the number of partitions to total. Keys may belong to other partitions from then on: see
	// ByKey.
	AddPartitions(ctx context.Context, topic string, total int32) error
	// TopicConfigs returns the effective configs of a topic, by Kafka's names. A Memory has only those that were set. Without the
	// permission DescribeConfigs, it returns ErrNotAuthorized.
	TopicConfigs(ctx context.Context, topic string) (map[string]string, error)
	// SetTopicConfigs sets configs of a topic, by Kafka's names. Configs that are not named keep their values.
	SetTopicConfigs(ctx context.Context, topic string, configs map[string]string) error
	// Offsets returns the offset at which reading would start in each partition of a topic. It waits for partitions without a
	// leader until the client's timeout, and then fails. ListOffsets still returns the offsets of the other partitions then.
	Offsets(ctx context.Context, topic string, at Start) (map[int32]int64, error)
	// Groups lists the consumer groups, sorted by name.
	Groups(ctx context.Context) ([]string, error)
	// Group describes a consumer group. It returns ErrUnknownGroup if the group does not exist. It waits for a
	// coordinator until the client's timeout.
	Group(ctx context.Context, name string) (GroupInfo, error)
	// SetGroupConfigs sets configs of a group, by Kafka's names. The group need not exist. Other configs keep their values.
	SetGroupConfigs(ctx context.Context, group string, configs map[string]string) error
	// DeleteGroup deletes a group and its committed offsets. The group must not have members.
	DeleteGroup(ctx context.Context, name string) error
	// Cluster describes the cluster and its nodes.
	Cluster(ctx context.Context) (ClusterInfo, error)
}

// TopicConfig describes a topic to be created. Zero values select the cluster's defaults.
type TopicConfig struct {
	Partitions int32
	Replicas   int16
	// Configs are topic configs, by Kafka's names.
	Configs map[string]string
}

// TopicInfo describes a topic.
type TopicInfo struct {
	Name       string
	Partitions []PartitionInfo // by number
}

// PartitionInfo describes where a partition is stored. Leader is -1 while there is no leader.
type PartitionInfo struct {
	Partition int32
	Leader    int32
	Replicas  []int32
	InSync    []int32
}

// GroupInfo describes a consumer group.
type GroupInfo struct {
	Name  string
	State string // Kafka's name of the state: Stable, Empty, Assigning, …
	// Members are sorted by member id.
	Members []MemberInfo
	// Committed is the committed offset, which is the next one to read, of each partition that has one.
	Committed map[TopicPartition]int64
	// Metadata has the text that was committed with an offset, unless it is empty.
	Metadata map[TopicPartition]string
}

func (g *GroupInfo) addOffset(tp TopicPartition, offset int64, metadata string) {
	g.Committed[tp] = offset
	if metadata == "" {
		return
	}
	if g.Metadata == nil {
		g.Metadata = map[TopicPartition]string{}
	}
	g.Metadata[tp] = metadata
}

// MemberInfo describes a group member and the partitions that are assigned to it.
type MemberInfo struct {
	ID       string
	ClientID string
	Host     string
	Assigned []TopicPartition
	// Topics are those that it subscribes to by name. There are none if the cluster does not tell, as in a classic group's rebalance.
	Topics []string
}

// ClusterInfo describes a cluster and its nodes.
type ClusterInfo struct {
	ID         string
	Controller int32
	Nodes      []NodeInfo // sorted by id
}

// NodeInfo describes a node. Address is where clients of Kafka's protocol reach it; it is empty over NATS.
type NodeInfo struct {
	ID      int32
	Address string
	Rack    string
}
