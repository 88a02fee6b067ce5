package msg

import (
	"strconv"
	"strings"
	"time"
	"unicode/utf16"
)

// Sessions send the requests of this file to the coordinator of a consumer group. That is the actor for the partition
// of __consumer_offsets that the group's id hashes to, on the node that leads that partition. Each is answered once
// through Completion.Done, on the coordinator's step, after all changes that the answer reports are committed to that
// partition.
//
// The error passed to Done concerns the whole request. On NOT_COORDINATOR the sender should try another node, on
// COORDINATOR_LOAD_IN_PROGRESS the same node later. Byte slices belong to the message.
//
// If the session is on another node, actors/remote sends the fields that have JSON, and returns the others: the answer
// fields, and for items their Err and their results.

// OffsetsTopic is the internal topic that stores groups and their committed offsets.
const OffsetsTopic = "__consumer_offsets"

// GroupPartition returns the partition of the offsets topic that a group's id hashes to. Like Kafka it uses Java's
// String.hashCode.
func GroupPartition(group string, partitions int) int32 {
	var hash int32
	for _, unit := range utf16.Encode([]rune(group)) {
		hash = 31*hash + int32(unit)
	}
	if hash < 0 {
		hash = max(-hash, 0) // the smallest int32 has no positive counterpart, and counts as 0
	}
	return hash % int32(partitions)
}

const groupCoordinator = "group-coordinator-"

// GroupCoordinator returns the name of the actor that coordinates the groups of a partition of the offsets topic.
func GroupCoordinator(partition int32) string { return groupCoordinator + strconv.Itoa(int(partition)) }

// NamesGroupCoordinator reports whether an actor's name was made by GroupCoordinator.
func NamesGroupCoordinator(name string) bool { return strings.HasPrefix(name, groupCoordinator) }

// Unassigned is the generation or member epoch of a client that is not a member.
const Unassigned = -1

// JoinGroup adds a member to a classic group, or confirms its membership. It is answered when the group's next
// generation begins, which can take as long as the longest rebalance timeout of its members.
type JoinGroup struct {
	Completion
	Group string
	// MemberID is "" for a client without an id. InstanceID is only set for static members (KIP-345).
	MemberID   string
	InstanceID *string
	ClientID   string
	ClientHost string
	// ProtocolType is the kind of group, such as "consumer". Protocols holds the assignment strategies that the client
	// supports, in its order of preference.
	ProtocolType string
	Protocols    []GroupProtocol
	// SessionTimeout is how long the member may go without a heartbeat. RebalanceTimeout is how long it may take to
	// rejoin.
	SessionTimeout   time.Duration
	RebalanceTimeout time.Duration
	// HandsShake means that the client joins again once it is given a member id (KIP-394). SkipsAssignment means that,
	// as leader, it can be told to skip the assignment (KIP-814).
	HandsShake      bool
	SkipsAssignment bool
	// Reason is the reason that the client gives, for the group's journal.
	Reason string

	// The answer. NewMemberID is also set with MEMBER_ID_REQUIRED. Members is only filled in for the leader.
	NewMemberID string
	Generation  int32
	Type        *string
	Protocol    *string
	Leader      string
	Skip        bool
	Members     []JoinedMember
}

// Bytes returns the size of the protocols.
func (j *JoinGroup) Bytes() int {
	n := 0
	for i := range j.Protocols {
		n += j.Protocols[i].Bytes()
	}
	return n
}

// GroupProtocol is an assignment strategy that a member supports, with the member's metadata for it.
type GroupProtocol struct {
	Name     string
	Metadata []byte
}

// Bytes returns the approximate memory use of the protocol, which is not zero even without a name and metadata.
func (p *GroupProtocol) Bytes() int { return 48 + len(p.Name) + len(p.Metadata) }

// JoinedMember is a member as reported to the group's leader.
type JoinedMember struct {
	ID         string
	InstanceID *string
	Metadata   []byte
}

// SyncGroup asks for a member's assignment in a generation. The leader's request also contains the assignments of all
// members.
type SyncGroup struct {
	Completion
	Group      string
	Generation int32
	MemberID   string
	InstanceID *string
	// ProtocolType and Protocol are nil in old versions of the request.
	ProtocolType *string
	Protocol     *string
	Assignments  []MemberAssignment

	// The answer.
	Type       *string
	Chosen     *string
	Assignment []byte
}

// Bytes returns the size of the assignments.
func (s *SyncGroup) Bytes() int {
	n := 0
	for _, a := range s.Assignments {
		n += len(a.ID) + len(a.Assignment)
	}
	return n
}

// MemberAssignment is the leader's assignment for one member.
type MemberAssignment struct {
	ID         string
	Assignment []byte
}

// HeartbeatGroup is the heartbeat of a member of a classic group.
type HeartbeatGroup struct {
	Completion
	Group      string
	Generation int32
	MemberID   string
	InstanceID *string
}

// LeaveGroup removes members from a group.
type LeaveGroup struct {
	Completion
	Group   string
	Members []LeavingMember
}

// LeavingMember identifies a member by its id or, if that is empty, by its instance id.
type LeavingMember struct {
	ID         string
	InstanceID *string
	Reason     string
	Err        error
}

// CommitOffsets commits offsets for a group. Items whose Err is already set are skipped.
type CommitOffsets struct {
	Completion
	Group string `json:"Group"`
	// Epoch is a generation or a member epoch, or Unassigned for a client that is not a member.
	Epoch      int32   `json:"Epoch"`
	MemberID   string  `json:"MemberID"`
	InstanceID *string `json:"InstanceID"`
	// KnowsEpochs means that the client understands the errors of KIP-848.
	KnowsEpochs bool `json:"KnowsEpochs"`
	// Retention, if not negative, is how long to keep these offsets. Only old clients set it.
	Retention time.Duration     `json:"Retention"`
	Offsets   []CommittedOffset `json:"Offsets"`
	// Transaction is set if the offsets are to be committed with a transaction (TxnOffsetCommit): they become visible
	// when its commit marker is written, and vanish if it is aborted.
	Transaction *OffsetsTransaction `json:"Transaction,omitempty"`
	// SetBackBefore, unless it is 0, is the time of a link's failover in milliseconds. The group may have members then, offsets that were
	// committed since that time stay, and -1 deletes an offset. It needs metadata.SetBackLevel.
	SetBackBefore int64 `json:"SetBackBefore,omitempty"`
}

// OffsetsTransaction is the transaction that offsets are committed with.
type OffsetsTransaction struct {
	Producer Producer           `json:"producer"`
	Version  TransactionVersion `json:"version"`
}

// Bytes returns the size of the topic names and the metadata.
func (c *CommitOffsets) Bytes() int {
	n := 0
	for i := range c.Offsets {
		n += len(c.Offsets[i].Topic) + len(c.Offsets[i].Metadata)
	}
	return n
}

// CommittedOffset is the committed offset of one partition.
type CommittedOffset struct {
	Topic string `json:"Topic"`
	// TopicID is the topic's id if known. Another topic may have been created under the same name.
	TopicID   TopicID `json:"TopicID"`
	Partition int32   `json:"Partition"`
	// Offset is the next record to consume, or -1 if none is committed. LeaderEpoch is that of the last consumed
	// record, or -1.
	Offset      int64  `json:"Offset"`
	LeaderEpoch int32  `json:"LeaderEpoch"`
	Metadata    string `json:"Metadata"`
	// Loss is set by FetchOffsets.
	Loss Loss  `json:"Loss,omitzero"`
	Err  error `json:"-"`
}

// FetchOffsets returns a group's committed offsets.
type FetchOffsets struct {
	Completion
	Group string `json:"Group"`
	// MemberID and MemberEpoch identify a member of a consumer group. Otherwise they are nil and Unassigned.
	MemberID    *string `json:"MemberID"`
	MemberEpoch int32   `json:"MemberEpoch"`
	// All means that all committed offsets are returned in Offsets, sorted. Otherwise the caller names partitions in
	// Offsets and gets those filled in.
	All     bool              `json:"All"`
	Offsets []CommittedOffset `json:"Offsets"`
	// RequireStable makes partitions fail with UNSTABLE_OFFSET_COMMIT that have an offset in an open transaction
	// (KIP-447).
	RequireStable bool `json:"RequireStable,omitempty"`
	// AlsoPending makes All include the partitions whose only offset is in an open transaction, which Kafka's OffsetFetch leaves out.
	AlsoPending bool `json:"AlsoPending,omitempty"`
}

// DeleteOffsets deletes committed offsets of a group.
type DeleteOffsets struct {
	Completion
	Group   string            `json:"Group"`
	Offsets []CommittedOffset `json:"Offsets"`
}

// ListGroups returns the groups of one coordinator.
type ListGroups struct {
	Completion
	// Detailed asks for the members, topics and lags, too.
	Detailed bool          `json:"Detailed,omitempty"`
	Groups   []ListedGroup `json:"-"`
}

// ListedGroup is the summary of a group, with Kafka's names for types and states.
type ListedGroup struct {
	ID           string `json:"ID"`
	ProtocolType string `json:"ProtocolType"`
	State        string `json:"State"`
	Type         string `json:"Type"`
	// These are set on request. Topics are those that the group reads or has committed offsets for, sorted. Lag is the one that was
	// measured last, -1 if it is not known.
	Members int      `json:"Members,omitempty"`
	Topics  []string `json:"Topics,omitempty"`
	Lag     int64    `json:"Lag,omitempty"`
}

// DescribeGroup describes a group. The answer is GROUP_ID_NOT_FOUND if there is no group of the requested type.
type DescribeGroup struct {
	Completion
	Group string `json:"Group"`
	// Consumer selects a group of the consumer protocol, otherwise of the classic protocol.
	Consumer bool `json:"Consumer"`
	// Share selects a share group instead.
	Share bool `json:"Share,omitempty"`
	// Streams selects a streams group instead. Its members have the input partitions of their active tasks.
	Streams bool `json:"Streams,omitempty"`

	// The answer.
	State        string `json:"-"`
	ProtocolType string `json:"-"`
	// Protocol is set for a classic group, Assignor for a consumer group.
	Protocol        string            `json:"-"`
	Assignor        string            `json:"-"`
	Epoch           int32             `json:"-"`
	AssignmentEpoch int32             `json:"-"`
	Members         []DescribedMember `json:"-"`
}

// DescribedMember is one member of a described group.
type DescribedMember struct {
	ID         string  `json:"ID"`
	InstanceID *string `json:"InstanceID"`
	ClientID   string  `json:"ClientID"`
	ClientHost string  `json:"ClientHost"`
	// Metadata and Assignment are set for classic groups.
	Metadata   []byte `json:"Metadata"`
	Assignment []byte `json:"Assignment"`
	// The remaining fields are set for consumer groups. Classic means that the member uses the classic protocol.
	Rack     *string         `json:"Rack"`
	Epoch    int32           `json:"Epoch"`
	Topics   []string        `json:"Topics"`
	Regex    *string         `json:"Regex"`
	Assigned []AssignedTopic `json:"Assigned"`
	Target   []AssignedTopic `json:"Target"`
	Classic  bool            `json:"Classic"`
}

// AssignedTopic holds assigned partitions of one topic.
type AssignedTopic struct {
	Topic      TopicID `json:"Topic"`
	Name       string  `json:"Name"`
	Partitions []int32 `json:"Partitions"`
}

// DeleteGroup deletes a group without members, including its offsets.
type DeleteGroup struct {
	Completion
	Group string `json:"Group"`
}

// HeartbeatConsumer is the only request of the consumer protocol (KIP-848). Members use it to join, to stay, to
// acknowledge assignments and to leave.
type HeartbeatConsumer struct {
	Completion
	Group    string `json:"Group"`
	MemberID string `json:"MemberID"`
	// Epoch is the member's epoch. 0 joins and -1 leaves; with -2 a static member leaves temporarily and keeps its
	// place.
	Epoch      int32   `json:"Epoch"`
	InstanceID *string `json:"InstanceID"`
	Rack       *string `json:"Rack"`
	ClientID   string  `json:"ClientID"`
	ClientHost string  `json:"ClientHost"`
	// Principal is the client's, as TYPE:NAME. Regex matches only the topics that it may describe, or all if it is empty.
	Principal string `json:"Principal,omitempty"`
	// PrincipalGroups are the client's groups at its identity provider, as gateway/auth encodes them.
	PrincipalGroups string `json:"PrincipalGroups,omitempty"`
	// RebalanceTimeout is how long the member may take to give up partitions. A negative value means unchanged.
	RebalanceTimeout time.Duration `json:"RebalanceTimeout"`
	// Nil means unchanged for Topics, Regex, Assignor and Owned.
	Topics   []string        `json:"Topics"`
	Regex    *string         `json:"Regex"`
	Assignor *string         `json:"Assignor"`
	Owned    []AssignedTopic `json:"Owned"`

	// The answer. Assignment is nil if it has not changed.
	NewMemberID string           `json:"-"`
	NewEpoch    int32            `json:"-"`
	Interval    time.Duration    `json:"-"`
	Assignment  *[]AssignedTopic `json:"-"`
}

// Bytes returns the size of the subscription.
func (h *HeartbeatConsumer) Bytes() int {
	n := 0
	for _, t := range h.Topics {
		n += len(t)
	}
	return n
}

// ExplainGroup returns the recent events of a group that the coordinator remembers, and the progress of its members.
type ExplainGroup struct {
	Completion
	Group      string          `json:"Group"`
	Events     []GroupEvent    `json:"Events"`
	State      string          `json:"State"`
	Partitions []GroupProgress `json:"Partitions"`
	// Pending are the offsets that become committed when a transaction is.
	Pending []PendingOffset `json:"Pending,omitempty"`
	// Lags are those of the last hour, as far as the coordinator remembers them, the oldest first.
	Lags []GroupLag `json:"Lags,omitempty"`
}

// GroupLag is the number of records that a group had yet to read between two times, in milliseconds since 1970.
type GroupLag struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
	Lag  int64 `json:"lag"`
}

// Lag returns how many records a group has yet to read of a log from start to end. Records that were deleted before the group read
// them do not count. committed is negative if the group has committed nothing.
func Lag(committed, start, end int64) int64 { return max(0, end-max(committed, start)) }

// Loss counts the offsets of a partition that were deleted before a group had committed them. It covers the log up to the offset To.
type Loss struct {
	Offsets int64 `json:"Offsets"`
	To      int64 `json:"To"`
}

// Total adds the offsets between committed and the start of the log that the coordinator has not counted. A single one is left out, as
// many clients don't commit past a transaction marker.
func (l Loss) Total(committed, start int64) int64 {
	if more := start - max(committed, l.To); committed >= 0 && more > 1 {
		return l.Offsets + more
	}
	return l.Offsets
}

// PendingOffset is an offset that was committed in a transaction which is still open.
type PendingOffset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Offset    int64  `json:"offset"`
	// At is when the offset was written.
	At time.Time `json:"at"`
	// Producer holds the transaction. Its TransactionalID is "" if the group's coordinator has changed since it began.
	Producer Producer `json:"producer"`
}

// GroupProgress is the state of a partition for which the group has committed an offset or has assigned a member.
type GroupProgress struct {
	Topic     string `json:"Topic"`
	Partition int32  `json:"Partition"`
	// Committed is the committed offset, -1 if there is none, and At the time of the commit. Rate is the recent number
	// of committed records per second, -1 if unknown.
	Committed int64     `json:"Committed"`
	At        time.Time `json:"At"`
	Rate      float64   `json:"Rate"`
	Loss      Loss      `json:"Loss,omitzero"`
	// Member is the member that the partition is assigned to, "" for none. Heard is when the coordinator last heard
	// from it. It is zero while the member waits for the others in a rebalance, since no heartbeat is due then.
	Member     string    `json:"Member"`
	ClientID   string    `json:"ClientID"`
	ClientHost string    `json:"ClientHost"`
	Heard      time.Time `json:"Heard"`
}

// GroupEvent is an event in the life of a group.
type GroupEvent struct {
	At time.Time `json:"at"`
	// What is the kind of event: joined, left, expired, rebalance, generation, stable and so on
	// (coordinator/group/journal.go).
	What   string `json:"what"`
	Member string `json:"member,omitempty"`
	// Generation is the group's generation or epoch after the event.
	Generation int32 `json:"generation"`
	// Took is the duration of the phase that has ended, or how long a member was silent.
	Took time.Duration `json:"took_ns,omitempty"`
	// Why is the cause of the event.
	Why string `json:"why,omitempty"`
}
