package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DeleteGroups (42) deletes groups that have no members, together with their offsets.
//
// v2: flexible; v3: error messages.
//
// A group that is named twice gets one result.
func init() { register(0, 3, (*Server).deleteGroups) }

func (s *Server) deleteGroups(c *conn.Call, req *kmsg.DeleteGroupsRequest) {
	resp := req.ResponseKind().(*kmsg.DeleteGroupsResponse)
	req.Groups = dedupe(req.Groups, identity)
	resp.Groups = make([]kmsg.DeleteGroupsResponseGroup, len(req.Groups))
	g := route.NewGather(s.Clock, groupTimeout, func(int) { c.Reply(resp) })
	for i, id := range req.Groups {
		out := &resp.Groups[i]
		out.Group, out.ErrorCode = id, kerr.CoordinatorNotAvailable.Code
		deliver := g.Expect()
		client, q := c.Client(), &msg.DeleteGroup{Group: id}
		s.postGroup(id, q, func(err error) {
			s.Broker.Audit().RecordRequest(client, q, err, func() {
				deliver(func() {
					out.ErrorCode, out.ErrorMessage = msg.Code(err), errorText(err)
					c.Failed(out.ErrorCode)
				})
			})
		})
	}
	g.Seal()
}
