package model

import (
	"cmp"
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
)

// TopicID is a topic's id. A topic that is deleted and created again gets a new one.
type TopicID = msg.TopicID

// The verbs of requests to a group.
const (
	VerbPull     = "pull"
	VerbPush     = "push"
	VerbCredit   = "credit"
	VerbCommit   = "commit"
	VerbSeek     = "seek"
	VerbLeave    = "leave"
	VerbDescribe = "describe"
)

// NewGroupRequest returns a pointer to an empty request of the type that a verb takes, or nil for an unknown verb.
func NewGroupRequest(verb string) any {
	switch verb {
	case VerbPull:
		return &PullRequest{}
	case VerbPush:
		return &PushRequest{}
	case VerbCredit:
		return &CreditRequest{}
	case VerbCommit:
		return &CommitRequest{}
	case VerbSeek:
		return &SeekRequest{}
	case VerbLeave:
		return &LeaveRequest{}
	case VerbDescribe:
		return &DescribeRequest{}
	}
	return nil
}

// MaxItems is the maximum number of objects and names in the lists of one request. A NATS message has room for fewer in its response.
const MaxItems = 1 << 16

// CheckItems returns an error if a request lists more than MaxItems.
func CheckItems(items int) error {
	if items > MaxItems {
		return msg.Errorf(kerr.InvalidRequest, "the request lists %d items, and the limit is %d: send several requests", items, MaxItems)
	}
	return nil
}

// Partitions are partitions of one topic.
type Partitions struct {
	Topic string `json:"topic"`
	// TopicID is set in assignments. Clients may leave it out.
	TopicID    TopicID `json:"topic_id,omitzero"`
	Partitions []int32 `json:"partitions"`
}

// Position is a position in a partition. In answers, it also has the partition's error.
type Position struct {
	Topic string `json:"topic"`
	// TopicID restricts the position to the topic with this id. Without it, any topic with the name matches.
	TopicID   TopicID `json:"topic_id,omitzero"`
	Partition int32   `json:"partition"`
	// Offset is the offset of the next record to read.
	Offset int64 `json:"offset"`
	// LeaderEpoch is the leader epoch of the last record read, if known.
	LeaderEpoch *int32 `json:"leader_epoch,omitempty"`
	// Metadata is an arbitrary string of the client, stored with a commit.
	Metadata string `json:"metadata,omitempty"`
	Error    *Error `json:"error,omitempty"`
}

// UnmarshalJSON sets a missing offset to -1, because 0 is a valid offset.
func (p *Position) UnmarshalJSON(text []byte) error {
	type fields Position
	read := fields{Offset: -1}
	if err := json.Unmarshal(text, &read); err != nil {
		return err
	}
	*p = Position(read)
	return nil
}

// Membership is the part of a pull or push that describes the member. All fields but Member may be left out once the
// node knows the member; they then keep their values, except for AutoCommit, Managed and ReportGaps, which each request sets.
type Membership struct {
	// Member is an id that the client generates, such as a UUID, and keeps for as long as it is the same member.
	Member string `json:"member"`
	// Topics are the topics to read. Pattern is an RE2 expression that must match a topic's whole name.
	Topics  []string `json:"topics,omitempty"`
	Pattern string   `json:"pattern,omitempty"`
	// Instance is the group instance id of a static member (KIP-345). Client is shown in descriptions of the group.
	Instance string `json:"instance,omitempty"`
	Client   string `json:"client,omitempty"`
	// Assignor is the server assignor that the member prefers (KIP-848): AssignorUniform or AssignorRange. The group uses the one that
	// most members prefer, or else the first of group.consumer.assignors.
	Assignor string `json:"assignor,omitempty"`
	// SessionMillis is how long the client may be silent before it is removed from the group. RebalanceMillis is how
	// long it may take to give up partitions; the default is RebalanceTimeout.
	SessionMillis   int64 `json:"session_ms,omitempty"`
	RebalanceMillis int64 `json:"rebalance_ms,omitempty"`
	// Reset says where to begin if nothing is committed. The default is FromEarliest. With FromNone the partition is not read
	// until the client seeks, and each pull without records ends with an error.
	Reset string `json:"reset,omitempty"`
	// OutOfRange says where to continue if retention has removed the member's next offset. The default is FromEarliest,
	// unless Reset is FromNone. For an offset beyond the end of the log, it is Reset.
	OutOfRange string `json:"out_of_range,omitempty"`
	// Format, Isolation and HeaderEncoding have the same meaning as in a fetch.
	Format         string         `json:"format,omitempty"`
	Isolation      string         `json:"isolation,omitempty"`
	HeaderEncoding HeaderEncoding `json:"header_encoding,omitempty"`
	// AutoCommit makes each request commit what After acknowledges.
	AutoCommit bool `json:"auto_commit,omitempty"`
	// Managed is for clients that react to assignment changes. A change ends a pull at once, no record of a new
	// partition is delivered before a status has named the partition, and partitions are given up only when Revoked
	// names them. If its pulls have MemberEpoch and Owned, a status lists the partitions that it has lost since that epoch, even if it has
	// them again. The node stores no start for such a member, which commits that itself.
	Managed bool `json:"managed,omitempty"`
	// ReportGaps makes statuses have Gaps. OutOfRange then has no effect.
	ReportGaps bool `json:"report_gaps,omitempty"`
	// Proxied is set by a caller inside the node that sends the requests for its client. It misses no response, and decides by itself
	// how long the client may keep a revoked partition: that is given up at the next request of any kind.
	Proxied bool `json:"-"`

	// MemberEpoch and Owned let another node resume the membership. They are the values of the last status, with the
	// offset to continue at for each partition, or -1 for the committed one.
	MemberEpoch int32      `json:"member_epoch,omitempty"`
	Owned       []Position `json:"owned,omitempty"`
}

// The values of Membership.Assignor. AssignorRange gives a member the same partition numbers of all topics that have the same
// subscribers and the same number of partitions.
const AssignorUniform, AssignorRange = "uniform", "range"

// Receipt acknowledges what a member received.
type Receipt struct {
	// After is the delivery number up to which nothing is missing.
	After *int64 `json:"after,omitempty"`
	// Revoked are the partitions that the member has given up.
	Revoked []Partitions `json:"revoked,omitempty"`
	// Paused is the complete list of partitions that are to deliver no records for now. If it is left out, the list
	// does not change.
	Paused *[]Partitions `json:"paused,omitempty"`
}

// PullRequest is the payload of VerbPull. A member has one pull or push at a time: a new one ends the previous one.
type PullRequest struct {
	Membership
	Receipt
	// Batch is the maximum number of records, MaxBytes their maximum total size. At least one record is delivered,
	// whatever its size. FormatBatches delivers whole batches, and so may exceed the limits.
	Batch    int `json:"batch,omitempty"`
	MaxBytes int `json:"max_bytes,omitempty"`
	// WaitMillis is how long to wait for the first record, and for the first assignment, from 0 to MaxWaitMillis. The response can
	// end up to a second later, while records of another node are on their way.
	WaitMillis int `json:"wait_ms,omitempty"`
}

// PushRequest is the payload of VerbPush.
type PushRequest struct {
	Membership
	Receipt
	// Deliver is the subject that records are sent to.
	Deliver string `json:"deliver"`
	// Credit is the maximum number of unacknowledged records, MaxBytes their maximum total size. 0 is the default.
	Credit   int `json:"credit,omitempty"`
	MaxBytes int `json:"max_bytes,omitempty"`
}

// CreditRequest is the payload of VerbCredit. Credit is counted from After.
type CreditRequest struct {
	Member string `json:"member"`
	Receipt
	// Credit and MaxBytes have the same meaning as for a push. 0 leaves them unchanged.
	Credit   int `json:"credit,omitempty"`
	MaxBytes int `json:"max_bytes,omitempty"`
}

// CommitRequest is the payload of VerbCommit. It commits what After acknowledges, Offsets, or both. Without a member,
// it commits for a group that has none.
type CommitRequest struct {
	Member string `json:"member,omitempty"`
	// Without MemberEpoch, a node that does not know the member accepts Offsets only for the partitions that it has now. If a Managed
	// member sends it, Offsets are rejected for the partitions that it has lost since that epoch, with STALE_MEMBER_EPOCH.
	MemberEpoch int32      `json:"member_epoch,omitempty"`
	After       *int64     `json:"after,omitempty"`
	Offsets     []Position `json:"offsets,omitempty"`
	// Transaction makes the offsets part of a transaction: they are committed if it is. A member has to send MemberEpoch
	// with them, and After is not allowed.
	Transaction *Transaction `json:"transaction,omitempty"`
}

// SeekRequest is the payload of VerbSeek. With a member, it changes where the member continues, and commits nothing.
// Without one, the group must have no members, and the positions are committed.
type SeekRequest struct {
	Member    string         `json:"member,omitempty"`
	Positions []SeekPosition `json:"positions"`
	// OnlyLaterLosses makes statuses report the loss of a moved partition only, and always, if it comes after the seek. It is for callers
	// inside the node that have to know whether a position still holds.
	OnlyLaterLosses bool `json:"-"`
}

// SeekPosition is the new position for one partition.
type SeekPosition struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Start
}

// LeaveRequest is the payload of VerbLeave.
type LeaveRequest struct {
	Member string `json:"member"`
	// Returns means that a static member will be back: its partitions stay assigned to it for its session timeout.
	Returns bool `json:"returns,omitempty"`
}

// DescribeRequest is the payload of VerbDescribe.
type DescribeRequest struct {
	// Stable is Kafka's require_stable: each partition that has an offset in an open transaction is listed with the offset -1 and
	// UNSTABLE_OFFSET_COMMIT, also if nothing was committed for it before.
	Stable bool `json:"stable,omitempty"`
}

// The kinds of a Status: StatusEnd ends a response, and StatusIdle is sent between the records of a push.
const StatusEnd, StatusIdle = "end", "idle"

// Status is the last message of a pull, a status message of a push, and the answer to push, credit and leave.
type Status struct {
	Member string `json:"member"`
	// MemberEpoch is 0 while the member has not joined.
	MemberEpoch int32 `json:"member_epoch"`
	// Delivery is the number of the last message sent. Messages is the number of messages that this pull delivered; a
	// record or batch that was split counts once.
	Delivery int64 `json:"delivery"`
	Messages int   `json:"messages"`
	// Assignment lists the member's partitions, Revoking those that it must give up, and Lost those that were taken
	// away since the previous status.
	Assignment []Partitions `json:"assignment"`
	Revoking   []Partitions `json:"revoking,omitempty"`
	Lost       []Partitions `json:"lost,omitempty"`
	// Gaps has the position in each partition in which it is behind transaction markers or aborted records, which no delivery shows.
	// One with the error OFFSET_OUT_OF_RANGE is not in the log, and its partition is not read until the client seeks.
	Gaps []Position `json:"gaps,omitempty"`
	// Resets lists the partitions whose positions were out of range since the previous status of a pull or push.
	Resets []Reset `json:"resets,omitempty"`
	// Unavailable lists the member's partitions that can't be read at the moment. Their records come later.
	Unavailable []Partitions `json:"unavailable,omitempty"`
	// UnconfirmedMillis is set while the node can't reach the group's coordinator: it is the time since the last heartbeat that
	// succeeded. Once it reaches the group's session timeout, other members may have the partitions of Assignment.
	UnconfirmedMillis int64 `json:"unconfirmed_ms,omitempty"`
	// More means that another pull would return records immediately.
	More  bool   `json:"more,omitempty"`
	Error *Error `json:"error,omitempty"`
}

// Reset says that the log did not have the offset Missing, so that the member continues at Offset.
type Reset struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Missing   int64  `json:"missing"`
	Offset    int64  `json:"offset"`
}

// OffsetsAnswer is the answer to commit, seek and delete-records.
type OffsetsAnswer struct {
	Offsets []Position `json:"offsets"`
	// Delivery is the number of the last delivery before a seek. Messages up to this number are from the old position.
	Delivery int64 `json:"delivery,omitempty"`
	// Warning says what a commit of the acknowledged records has left out.
	Warning string `json:"warning,omitempty"`
	Error   *Error `json:"error,omitempty"`
	// FailsWithEntry means that the response is to be marked as failed if an entry has failed, as for a commit, but not for a seek.
	FailsWithEntry bool `json:"-"`
}

// MarkFailure makes the first error of an entry the response's, unless it has one, and returns that.
func (a *OffsetsAnswer) MarkFailure() *Error {
	for i := range a.Offsets {
		a.Error = cmp.Or(a.Error, a.Offsets[i].Error)
	}
	return a.Error
}

// Description is the answer to describe.
type Description struct {
	Group string `json:"group"`
	// State, Protocol and Epoch have Kafka's values, such as Stable, consumer and 3.
	State    string `json:"state"`
	Protocol string `json:"protocol"`
	Epoch    int32  `json:"epoch"`
	// Members are sorted by id, Offsets by topic and partition.
	Members []DescribedMember `json:"members"`
	Offsets []Position        `json:"offsets"`
	// Stable confirms DescribeRequest.Stable. With an Error, Offsets say nothing.
	Stable bool   `json:"stable,omitempty"`
	Error  *Error `json:"error,omitempty"`
}

// DescribedMember is a member of a group, whether it uses the Kafka protocol or NATS.
type DescribedMember struct {
	Member   string       `json:"member"`
	Instance string       `json:"instance,omitempty"`
	Client   string       `json:"client"`
	Host     string       `json:"host"`
	Epoch    int32        `json:"epoch"`
	Assigned []Partitions `json:"assigned"`
	// Topics are those of its subscription that the caller may describe.
	Topics []string `json:"topics,omitempty"`
}
