package msg

// Sessions and the node itself send the requests of this file to the controller's actor. Each is answered once through
// Done, on the controller's step, after the change is committed to the metadata log and applied to this node's image.
// An error passed to Done concerns the whole request; each item has an error of its own. After NOT_CONTROLLER or
// ErrStopped nothing was done, and the caller should try another node. After REQUEST_TIMED_OUT the outcome is unknown;
// the controller can say what became of a request that has a name (FindAnswer).
//
// Fields without JSON are the answer. actors/remote sends the other fields to the controller of another node, and
// returns these.

// Completion is the common part of all requests that are answered through Done.
type Completion struct {
	// Done receives the answer.
	Done func(err error) `json:"-"`
	// Applied is set with the answer: the offset of the last metadata record in the answering node's image. Another
	// node shows the change once its own image has reached that offset. It is zero if nothing was changed.
	Applied int64 `json:"-"`
	// Warning may be set with the answer of the controller. It names a risk of the granted change.
	Warning string `json:"-"`
	// Attempt, if it is set, is a name that no other request to the controller has, in the whole cluster and ever. The
	// answer is then kept under that name (FindAnswer). A request that is sent again gets another name.
	Attempt string `json:"Attempt,omitempty"`
	// AttemptEpoch, if it is set, is the epoch of the metadata log in which the request was sent. A controller refuses it in a
	// later one, because another controller may have said that it will never change anything.
	AttemptEpoch int32 `json:"AttemptEpoch,omitempty"`

	answered bool
}

// Slot returns the common part, so that the sender of any request can set Done and read Applied.
func (q *Completion) Slot() *Completion { return q }

// Bytes is zero, as the sessions limit their admin requests themselves.
func (*Completion) Bytes() int { return 0 }

// Answer completes the request. Only the first call has an effect.
func (q *Completion) Answer(err error) {
	if q.answered {
		return
	}
	q.answered = true
	q.Done(err)
}

// AnswerAt completes the request and sets Applied.
func (q *Completion) AnswerAt(applied int64, err error) {
	if !q.answered {
		q.Applied = applied
	}
	q.Answer(err)
}

// Refuse completes the request with err.
func (q *Completion) Refuse(err error) { q.Answer(err) }

// CreateTopics creates topics. Each can fail separately.
type CreateTopics struct {
	Completion
	Topics       []*NewTopic `json:"Topics"`
	ValidateOnly bool        `json:"ValidateOnly"`
}

// NewTopic is a topic to create.
type NewTopic struct {
	Name string `json:"Name"`
	// Partitions is the number of partitions, -1 for the cluster's num.partitions.
	Partitions int32 `json:"Partitions"`
	// ReplicationFactor is the number of replicas per partition, -1 for the cluster's default.
	ReplicationFactor int16 `json:"ReplicationFactor"`
	// Assignment, if not empty, holds the nodes of each partition's replicas. Partitions and ReplicationFactor must
	// then be -1.
	Assignment [][]NodeID `json:"Assignment"`
	// Configs holds the topic's config overrides. A nil value is refused with INVALID_CONFIG, as in Kafka.
	Configs map[string]*string `json:"Configs"`
	// ByLink is set if a cluster link asks for it. Nobody else may change what makes a topic a link's copy.
	ByLink bool `json:"ByLink,omitempty"`
	// Prepared, if not nil, says what logs the partitions begin with. ID is then the topic's id, and Assignment has all
	// replicas.
	Prepared *PreparedTopic `json:"Prepared,omitempty"`

	// The answer. ID is the new topic's id; if the topic was not created, Err is the reason. Partitions and
	// ReplicationFactor are set to the actual values.
	ID  TopicID `json:"ID"`
	Err error   `json:"-"`
}

// DeleteTopics deletes topics by name, or by id where the name is empty.
type DeleteTopics struct {
	Completion
	Topics []*DeletedTopic `json:"Topics"`
}

// DeletedTopic is a topic to delete.
type DeletedTopic struct {
	Name string  `json:"Name"`
	ID   TopicID `json:"ID"`
	// Err is the reason if the topic was not deleted. Name and ID are both set on success, and if the request has both.
	Err error `json:"-"`
}

// CreatePartitions adds partitions to topics.
type CreatePartitions struct {
	Completion
	Topics       []*ExpandedTopic `json:"Topics"`
	ValidateOnly bool             `json:"ValidateOnly"`
}

// ExpandedTopic is a topic that gets more partitions.
type ExpandedTopic struct {
	Name string `json:"Name"`
	// Count is the new total number of partitions.
	Count int32 `json:"Count"`
	// Assignment, if not empty, holds the nodes of each new partition's replicas.
	Assignment [][]NodeID `json:"Assignment"`
	// ByLink is that of NewTopic.
	ByLink bool  `json:"ByLink,omitempty"`
	Err    error `json:"-"`
}

// ResourceType is Kafka's config resource type.
type ResourceType int8

// Config resource types that can be altered, with Kafka's numbers.
const (
	TopicResource  ResourceType = 2
	BrokerResource ResourceType = 4
	GroupResource  ResourceType = 32
)

// AlterConfigs changes or replaces the config overrides of topics, brokers and groups.
type AlterConfigs struct {
	Completion
	Resources    []*AlteredResource `json:"Resources"`
	ValidateOnly bool               `json:"ValidateOnly"`
	// By becomes the troupe.deadletterqueue.principal of groups whose dead letters the request directs. It is "" for a client that no
	// ACL restricts.
	By string `json:"By,omitempty"`
}

// AlteredResource is a resource whose overrides are changed.
type AlteredResource struct {
	Type ResourceType `json:"Type"`
	// Name is the name of a topic or group, or the id of a node. For BrokerResource, "" means all brokers.
	Name string `json:"Name"`
	// Replace removes all overrides that Ops does not set (AlterConfigs). Otherwise Ops changes single overrides
	// (IncrementalAlterConfigs).
	Replace bool       `json:"Replace"`
	Ops     []ConfigOp `json:"Ops"`
	// ByLink is that of NewTopic.
	ByLink bool  `json:"ByLink,omitempty"`
	Err    error `json:"-"`
}

// ConfigOpKind is the kind of change to an override (KIP-339).
type ConfigOpKind int8

// Kinds of changes, with Kafka's numbers.
const (
	ConfigSet      ConfigOpKind = 0
	ConfigDelete   ConfigOpKind = 1
	ConfigAppend   ConfigOpKind = 2 // lists only
	ConfigSubtract ConfigOpKind = 3 // lists only
)

// ConfigOp is one change of one override.
type ConfigOp struct {
	Kind  ConfigOpKind `json:"Kind"`
	Name  string       `json:"Name"`
	Value *string      `json:"Value"`
}

// AllocateProducerIDs reserves a block of producer ids for a node. No id is ever allocated twice in a cluster
// (KIP-730).
type AllocateProducerIDs struct {
	Completion
	// Node is the node that the block is for.
	Node NodeID `json:"Node"`
	// First is the first id of the block, Count the number of ids.
	First int64 `json:"-"`
	Count int64 `json:"-"`
}
