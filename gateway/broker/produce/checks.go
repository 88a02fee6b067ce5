package produce

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/validate"
)

// CheckTopic rejects a topic that clients can't append to. topic is nil if there is none.
func CheckTopic(topic *metadata.Topic) *validate.Refusal {
	if topic == nil {
		return &validate.Refusal{Code: kerr.UnknownTopicOrPartition}
	}
	return rejectInternal(topic.Internal)
}

// CheckName is CheckTopic for a protocol that would create a missing topic.
func CheckName(topic string) *validate.Refusal { return rejectInternal(msg.InternalTopic(topic)) }

func rejectInternal(internal bool) *validate.Refusal {
	if internal {
		return validate.Refuse(kerr.InvalidTopicException, "clients do not write to internal topics")
	}
	return nil
}

// Target finds the partition to which a client's records are sent. This node leads it, or its leadership is moving. In the second case
// the records wait there until the new leader is known. If they were rejected at once, the response could not name the leader, and some
// clients wait for seconds before they ask again.
func Target(d msg.Directory, node msg.NodeID, topic *metadata.Topic, partition int32, now time.Time) (msg.Partition, *validate.Refusal) {
	if !topic.Has(partition) {
		return nil, &validate.Refusal{Code: kerr.UnknownTopicOrPartition}
	}
	if p, hosted := d.Partition(msg.TopicPartition{Topic: topic.ID, Partition: partition}); hosted {
		switch s := p.View().State(); {
		case s.Err != nil:
			bad := validate.RefuseError(s.Err)
			bad.Message = strings.TrimSuffix(bad.Message, " ("+bad.Code.Message+")")
			return nil, bad
		case s.ServesAsLeader(node, now) || s.LeadershipMoves():
			return p, nil
		}
	}
	return nil, &validate.Refusal{Code: kerr.NotLeaderForPartition}
}

var errLeft = msg.NotTakenf("the partition has left this node; nothing was appended, try again")

// Post posts an append to a partition, which is nil if it has left this node. If its mailbox is full, Post returns the delay after
// which to post again. Otherwise the append's sink gets the outcome, possibly before Post returns.
func Post(r *msg.Reposter, to msg.Partition, a *msg.Append) (again time.Duration) {
	err := msg.ErrStopped
	if to != nil {
		again, err = r.Post(to, a)
	}
	if err != nil {
		a.Refuse(errLeft)
	}
	return again
}

// InPartition is model.InPartition for the error of an append.
func InPartition(topic string, partition int32, err error) error {
	return model.InPartition("publishing to", topic, partition, err)
}

// Rejection returns the error for records that a partition does not accept.
func Rejection(topic string, partition int32, bad *validate.Refusal) error {
	return msg.Errorf(bad.Code, "publishing to partition %d of %s: %s", partition, topic, bad.Message)
}

// ErrNoLeader returns the error for records that are not sent, since no leader is known for their partition.
func ErrNoLeader(topic string, partition int32) error {
	return msg.Errorf(kerr.LeaderNotAvailable,
		"publishing to partition %d of %s: it has no leader at the moment; nothing was appended, try again", partition, topic)
}
