package msg

import (
	"slices"
)

// HeartbeatStreams is the request with which the threads of a Kafka Streams application join a streams group, stay in it and leave
// (KIP-1071). It stays on its node. The lists in the answer must not be changed.
type HeartbeatStreams struct {
	// HeartbeatConsumer identifies the member, and gets its epoch and interval. Its subscription and partitions are left empty.
	HeartbeatConsumer
	// Describable reports whether the client may describe a topic. If it is nil, it may describe all.
	Describable func(topic string) bool
	// Topology is set to join. Nil means unchanged for the fields from Tasks to EndOffsets.
	Topology            *Topology
	Tasks               TaskRoles
	Process             *string
	Endpoint            *QueryEndpoint
	Tags                map[string]string
	Offsets, EndOffsets []TaskOffset
	// EndpointsEpoch is the last NewEndpointsEpoch that the member got.
	EndpointsEpoch int32
	// Shutdown asks all members to stop.
	Shutdown bool

	// The answer. NewTasks and Endpoints are nil if the member knows them.
	NewTasks          *TaskRoles
	Statuses          []StreamsStatus
	NewEndpointsEpoch int32
	Endpoints         []EndpointPartitions
	// Missing are the internal topics that the sender should create, if the client may.
	Missing []TopologyTopic
}

// Topology is what a coordinator knows of a Kafka Streams application.
type Topology struct {
	Epoch         int32
	Subtopologies []Subtopology
}

// Subtopology is a part of a topology. It has one task for each partition number of its Sources and RepartitionSources.
type Subtopology struct {
	ID                                  string
	Sources, Patterns, RepartitionSinks []string
	RepartitionSources, Changelogs      []TopologyTopic
	Copartitions                        []Copartition
}

// TopologyTopic is an internal topic of a topology. A number is 0 if the application leaves it open.
type TopologyTopic struct {
	Name              string
	Partitions        int32
	ReplicationFactor int16
	Configs           map[string]string
}

// Copartition names topics that need equally many partitions, by their indexes in the lists of the subtopology.
type Copartition struct{ Sources, RepartitionSources []int16 }

// Topics returns the names of all topics that the topology reads or creates, sorted.
func (t *Topology) Topics() (all []string) {
	for _, s := range t.Subtopologies {
		all = append(append(all, s.Sources...), s.RepartitionSinks...)
		for _, internal := range slices.Concat(s.RepartitionSources, s.Changelogs) {
			all = append(all, internal.Name)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// TaskRoles are the tasks of a member. It processes the active ones, and keeps copies of the others' state.
type TaskRoles struct{ Active, Standby, Warmup []Tasks }

// Tasks are tasks of one subtopology.
type Tasks struct {
	Subtopology string
	Partitions  []int32
}

// TaskOffset is a sum of offsets in the changelogs of a task.
type TaskOffset struct {
	Subtopology string
	Partition   int32
	Offset      int64
}

// QueryEndpoint is where an instance of an application serves interactive queries.
type QueryEndpoint struct {
	Host string
	Port uint16
}

// EndpointPartitions are the input partitions of one member's tasks.
type EndpointPartitions struct {
	Endpoint        QueryEndpoint
	Active, Standby []AssignedTopic
}

// StreamsStatus tells a member why it gets no tasks, or what it has to do.
type StreamsStatus struct {
	Code   int8
	Detail string
}

// The codes of a StreamsStatus, which are Kafka's.
const (
	StaleTopology = iota
	MissingSourceTopics
	IncorrectlyPartitionedTopics
	MissingInternalTopics
	ShutdownApplication
	AssignmentDelayed
	MissingClientTags
)

// DescribeStreams describes a streams group with its topology and tasks. It stays on its node.
type DescribeStreams struct {
	DescribeGroup

	// The answer. Threads has an element for each of Members.
	Topology Topology
	Threads  []DescribedThread
}

// StreamsThread is what a member of a streams group has said about itself. The threads of an instance have the same Process.
type StreamsThread struct {
	TopologyEpoch       int32
	Process             string
	Endpoint            *QueryEndpoint
	Tags                map[string]string
	Offsets, EndOffsets []TaskOffset
}

// DescribedThread is a member of a streams group with its tasks.
type DescribedThread struct {
	StreamsThread
	Assigned, Target TaskRoles
}
