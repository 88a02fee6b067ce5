package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DescribeGroups (15) describes classic groups.
//
// v1: throttle time; v3: authorized operations; v4: instance ids; v5: flexible; v6: GROUP_ID_NOT_FOUND for a group
// that does not exist or has another type (KIP-1043). Before v6 such a group is described with state Dead and no
// error.
//
// A group that is named twice is described once.
func init() {
	setAnswerSize(register(0, 6, (*Server).describeGroups),
		func(_ *Server, req *kmsg.DescribeGroupsRequest) int { return len(req.Groups) * groupAnswerSize })
}

func (s *Server) describeGroups(c *conn.Call, req *kmsg.DescribeGroupsRequest) {
	resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
	req.Groups = dedupe(req.Groups, identity)
	resp.Groups = make([]kmsg.DescribeGroupsResponseGroup, len(req.Groups))
	g := route.NewGather(s.Clock, groupTimeout, func(int) { c.Reply(resp) })
	for i, id := range req.Groups {
		out := &resp.Groups[i]
		out.Default()
		out.Group, out.ErrorCode = id, kerr.CoordinatorNotAvailable.Code
		if req.IncludeAuthorizedOperations {
			out.AuthorizedOperations = rights.GroupOperations(s.Authority, c.Client(), id)
		}
		q := &msg.DescribeGroup{Group: id}
		deliver := g.Expect()
		s.postGroup(id, q, func(err error) {
			deliver(func() { fillGroupDescription(c, q, err, out) })
		})
	}
	g.Seal()
}

func fillGroupDescription(c *conn.Call, q *msg.DescribeGroup, err error, out *kmsg.DescribeGroupsResponseGroup) {
	out.ErrorCode = msg.Code(err)
	switch {
	case out.ErrorCode == kerr.GroupIDNotFound.Code:
		out.State = "Dead"
		if c.Version < 6 {
			out.ErrorCode = 0
		}
	case err == nil:
		out.State, out.ProtocolType, out.Protocol = q.State, q.ProtocolType, q.Protocol
	}
	if out.ErrorCode != 0 {
		out.ErrorMessage = errorText(err)
		c.Failed(out.ErrorCode)
	}
	for _, m := range q.Members {
		d := kmsg.NewDescribeGroupsResponseGroupMember()
		d.MemberID, d.InstanceID, d.ClientID, d.ClientHost = m.ID, m.InstanceID, m.ClientID, m.ClientHost
		d.ProtocolMetadata, d.MemberAssignment = m.Metadata, m.Assignment
		out.Members = append(out.Members, d)
	}
}
