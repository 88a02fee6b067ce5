package msg

import "time"

// The requests of this file go to the coordinator of a share group, like those of group.go. It has the group's members, and for each
// partition the durable state of its deliveries. The partition's leader owns that state: it loads it, decides about deliveries, and
// saves it.

// HeartbeatShare is the request with which Kafka clients join a share group, stay in it and leave (KIP-932).
type HeartbeatShare struct {
	Completion
	Group    string
	MemberID string
	// Epoch is the member's epoch. 0 joins and -1 leaves.
	Epoch      int32
	Rack       *string
	ClientID   string
	ClientHost string
	// Topics is nil if the subscription has not changed.
	Topics []string

	// The answer. Assignment is nil if the member has it already.
	NewEpoch   int32
	Interval   time.Duration
	Assignment *[]AssignedTopic
}

// ShareState is the durable state of a group's deliveries from a partition (gateway/broker/queue).
type ShareState struct {
	// Start is the offset before which all records are finished, and Finished the number of finished offsets after it.
	Start    int64 `json:"start"`
	Finished int64 `json:"finished,omitempty"`
	// Ranges has the details, which only the owner reads.
	Ranges []byte `json:"ranges,omitempty"`
	// DeadLettered and Dropped count the records that were given up, with and without a dead letter.
	DeadLettered int64 `json:"deadLettered,omitempty"`
	Dropped      int64 `json:"dropped,omitempty"`
	// Lost counts the offsets that were deleted from the log before they were finished.
	Lost int64 `json:"lost,omitempty"`
}

// ShareActivity is what the owner of a state last reported. It is not durable.
type ShareActivity struct {
	// These count the records that members hold, that wait for their backoff, for an earlier record with their key, and for their dead
	// letter to be written.
	Locked   int `json:"locked,omitempty"`
	Retrying int `json:"retrying,omitempty"`
	Blocked  int `json:"blocked,omitempty"`
	Dying    int `json:"dying,omitempty"`
	// Problem says what keeps records from being delivered or dead-lettered, or is "".
	Problem string       `json:"problem,omitempty"`
	Blocker ShareBlocker `json:"blocker,omitzero"`
}

// ShareBlocker is the record behind which most others with its key wait.
type ShareBlocker struct {
	// Key is quoted and shortened, or "" if it could not be read. It is only for clients that may read the topic.
	Key    string `json:"key,omitempty"`
	Offset int64  `json:"offset"`
	// Failures counts its failed deliveries, and Behind the records that are known to wait.
	Failures int `json:"failures"`
	Behind   int `json:"behind"`
}

// ShareWorkers is the number of a group's workers that one node serves and that send no heartbeats: those of NATS and HTTP. A report
// holds for ShareReportLife.
type ShareWorkers struct {
	Node  NodeID `json:"node"`
	Count int    `json:"count"`
}

// ShareReportLife is how long a ShareActivity and a ShareWorkers count.
const ShareReportLife = 10 * time.Second

// LoadShares makes the sender the owner of the states of partitions, and fences their earlier owners.
type LoadShares struct {
	Completion
	Group string `json:"Group"`
	// Workers, if it counts any, also has the group created.
	Workers    ShareWorkers  `json:"Workers"`
	Partitions []LoadedShare `json:"Partitions"`
}

// LoadedShare is one partition of LoadShares.
type LoadedShare struct {
	ID TopicPartition `json:"ID"`
	// Start is where the group begins if it has no state. If the partition was added to a topic that the group was reading, it begins at
	// LogStart instead.
	Start    int64 `json:"Start"`
	LogStart int64 `json:"LogStart"`
	// Existing has the load fail with INVALID_RECORD_STATE if there is no state.
	Existing bool `json:"Existing,omitempty"`
	// Yielded, unless it is nil, is the node that has been asked to hand the state over, or NoNode. If a third node owns the state, nothing
	// is loaded, and OwnedBy names that node.
	Yielded *NodeID `json:"Yielded,omitempty"`

	// The answer. Owner is the token for SaveShares.
	Owner   uint64     `json:"-"`
	State   ShareState `json:"-"`
	OwnedBy *NodeID    `json:"-"`
	Err     error      `json:"-"`
}

// SaveShares replaces states, or checks that the sender still owns them. After a failure it may be repeated with a higher Sequence
// and whole states.
type SaveShares struct {
	Completion
	Group   string       `json:"Group"`
	Workers ShareWorkers `json:"Workers"`
	// Sequence rises with each request of a sender, so that a late one changes nothing.
	Sequence   int64        `json:"Sequence"`
	Partitions []SavedShare `json:"Partitions"`
}

// SavedShare is one partition of SaveShares.
type SavedShare struct {
	ID    TopicPartition `json:"ID"`
	Owner uint64         `json:"Owner"`
	// State is nil if it has not changed. With Appends, its Ranges are added to the stored ones.
	State    *ShareState   `json:"State,omitempty"`
	Appends  bool          `json:"Appends,omitempty"`
	Activity ShareActivity `json:"Activity,omitzero"`
	// Err is FENCED_STATE_EPOCH if the state has another owner, or was reset or deleted.
	Err error `json:"-"`
}

// Bytes returns the size of the states.
func (s *SaveShares) Bytes() (n int) {
	for i := range s.Partitions {
		if state := s.Partitions[i].State; state != nil {
			n += 64 + len(state.Ranges)
		}
	}
	return n
}

// DescribeShares returns how far a share group has come in each partition for which it has a state.
type DescribeShares struct {
	Completion
	Group string `json:"Group"`

	// The answer. Members are Kafka clients, and Workers the others. Partitions are sorted.
	Members    int              `json:"-"`
	Workers    int              `json:"-"`
	Partitions []DescribedShare `json:"-"`
}

// DescribedShare is one partition of DescribeShares.
type DescribedShare struct {
	Topic     string  `json:"topic"`
	TopicID   TopicID `json:"topicID"`
	Partition int32   `json:"partition"`
	Start     int64   `json:"start"`
	// Lag is the number of unfinished offsets, or -1 if the end of the log is not known.
	Lag          int64 `json:"lag"`
	DeadLettered int64 `json:"deadLettered"`
	Dropped      int64 `json:"dropped"`
	Lost         int64 `json:"lost,omitempty"`
	// Expiring estimates the unfinished offsets that have used up most of their retention.
	Expiring int64 `json:"expiring,omitempty"`
	ShareActivity
	// State and Partitions are for ShareDetails. They don't reach other nodes.
	State      *ShareState `json:"-"`
	Partitions int32       `json:"-"`
}

// ResetShares sets the start offsets of a share group without members, which it creates if necessary. Items whose Err is set are
// skipped.
type ResetShares struct {
	Completion
	Group   string
	Offsets []CommittedOffset
	// States has the whole states that a link has copied, by their index in Offsets.
	States map[int]*ShareState
}

// DeleteShares deletes the states that a share group without members has for topics. Only Topic and Err of the items count.
type DeleteShares struct {
	Completion
	Group  string
	Topics []CommittedOffset
}
