package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// ShareGroupDescribe (77) describes share groups and their members (KIP-932).
//
// A group that is named twice is described once. Workers of NATS and HTTP are not listed, but a group that has some is Stable.
func init() {
	a := register(1, 1, (*Server).shareGroupDescribe)
	setAnswerSize(a, func(_ *Server, req *kmsg.ShareGroupDescribeRequest) int { return len(req.GroupIDs) * groupAnswerSize })
}

func (s *Server) shareGroupDescribe(c *conn.Call, req *kmsg.ShareGroupDescribeRequest) {
	resp := req.ResponseKind().(*kmsg.ShareGroupDescribeResponse)
	req.GroupIDs = dedupe(req.GroupIDs, identity)
	resp.Groups = make([]kmsg.ShareGroupDescribeResponseGroup, len(req.GroupIDs))
	g := route.NewGather(s.Clock, groupTimeout, func(int) { c.Reply(resp) })
	for i, id := range req.GroupIDs {
		out := &resp.Groups[i]
		out.Default()
		out.GroupID, out.ErrorCode = id, kerr.CoordinatorNotAvailable.Code
		if req.IncludeAuthorizedOperations {
			out.AuthorizedOperations = rights.GroupOperations(s.Authority, c.Client(), id)
		}
		q := &msg.DescribeGroup{Group: id, Share: true}
		deliver := g.Expect()
		s.postGroup(id, q, func(err error) {
			deliver(func() {
				if out.ErrorCode, out.ErrorMessage = msg.Code(err), errorText(err); err == nil {
					fillShareGroupDescription(q, out)
				}
				c.Failed(out.ErrorCode)
			})
		})
	}
	g.Seal()
}

func fillShareGroupDescription(q *msg.DescribeGroup, out *kmsg.ShareGroupDescribeResponseGroup) {
	out.GroupState, out.GroupEpoch, out.AssignmentEpoch, out.Assignor = q.State, q.Epoch, q.AssignmentEpoch, q.Assignor
	for i := range q.Members {
		m := &q.Members[i]
		d := kmsg.ShareGroupDescribeResponseGroupMember{MemberID: m.ID, RackID: m.Rack, MemberEpoch: m.Epoch, ClientID: m.ClientID,
			ClientHost: m.ClientHost, SubscribedTopicNames: m.Topics}
		for _, t := range m.Assigned {
			d.Assignment.TopicPartitions = append(d.Assignment.TopicPartitions,
				kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition{TopicID: t.Topic, Topic: t.Name,
					Partitions: t.Partitions})
		}
		out.Members = append(out.Members, d)
	}
}
