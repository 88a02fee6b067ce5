package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// ConsumerGroupDescribe (69) describes groups that use the consumer protocol (KIP-848).
//
// v1: whether a member uses the classic protocol (KIP-1099).
//
// A group that is named twice is described once.
func init() {
	setAnswerSize(register(0, 1, (*Server).consumerGroupDescribe),
		func(_ *Server, req *kmsg.ConsumerGroupDescribeRequest) int { return len(req.Groups) * groupAnswerSize })
}

func (s *Server) consumerGroupDescribe(c *conn.Call, req *kmsg.ConsumerGroupDescribeRequest) {
	resp := req.ResponseKind().(*kmsg.ConsumerGroupDescribeResponse)
	req.Groups = dedupe(req.Groups, identity)
	resp.Groups = make([]kmsg.ConsumerGroupDescribeResponseGroup, len(req.Groups))
	g := route.NewGather(s.Clock, groupTimeout, func(int) { c.Reply(resp) })
	for i, id := range req.Groups {
		out := &resp.Groups[i]
		out.Default()
		out.Group, out.ErrorCode = id, kerr.CoordinatorNotAvailable.Code
		if req.IncludeAuthorizedOperations {
			out.AuthorizedOperations = rights.GroupOperations(s.Authority, c.Client(), id)
		}
		q := &msg.DescribeGroup{Group: id, Consumer: true}
		deliver := g.Expect()
		s.postGroup(id, q, func(err error) {
			deliver(func() { fillConsumerGroupDescription(c, q, err, out) })
		})
	}
	g.Seal()
}

func fillConsumerGroupDescription(c *conn.Call, q *msg.DescribeGroup, err error, out *kmsg.ConsumerGroupDescribeResponseGroup) {
	if out.ErrorCode, out.ErrorMessage = msg.Code(err), errorText(err); err != nil {
		c.Failed(out.ErrorCode)
		return
	}
	out.State, out.Epoch, out.AssignmentEpoch, out.AssignorName = q.State, q.Epoch, q.AssignmentEpoch, q.Assignor
	for i := range q.Members {
		m := &q.Members[i]
		d := kmsg.NewConsumerGroupDescribeResponseGroupMember()
		d.MemberID, d.InstanceID, d.RackID, d.MemberEpoch, d.ClientID, d.ClientHost = m.ID, m.InstanceID, m.Rack, m.Epoch, m.ClientID,
			m.ClientHost
		d.SubscribedTopics, d.SubscribedTopicRegex = m.Topics, m.Regex
		d.Assignment, d.TargetAssignment = describeAssignment(m.Assigned), describeAssignment(m.Target)
		if d.MemberType = consumerMemberType; m.Classic {
			d.MemberType = classicMemberType
		}
		out.Members = append(out.Members, d)
	}
}

// Member types, by the protocol that a member uses.
const (
	classicMemberType  = 0
	consumerMemberType = 1
)

func describeAssignment(topics []msg.AssignedTopic) kmsg.Assignment {
	a := kmsg.NewAssignment()
	for _, t := range topics {
		a.TopicPartitions = append(a.TopicPartitions, kmsg.AssignmentTopicPartition{TopicID: t.Topic, Topic: t.Name,
			Partitions: t.Partitions})
	}
	return a
}
