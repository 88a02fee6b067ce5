package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DeleteAcls (31) deletes all ACLs that one of its filters selects, and lists them.
//
//	v2    flexible
//	v3    ACLs of users, for delegation tokens (KIP-373)
func init() {
	setAnswerSize(register(1, 3, (*Server).deleteACLs), func(s *Server, _ *kmsg.DeleteACLsRequest) int {
		return s.Image().Security().Size() * securityAnswerSize
	})
}

func (s *Server) deleteACLs(c *conn.Call, req *kmsg.DeleteACLsRequest) {
	answer := func(q *msg.AlterACLs, requestErr error) {
		resp := req.ResponseKind().(*kmsg.DeleteACLsResponse)
		for i := range req.Filters {
			err := itemError(requestErr, func() error { return q.Delete[i].Err })
			out := kmsg.DeleteACLsResponseResult{ErrorCode: msg.Code(err), ErrorMessage: errorText(err)}
			if err == nil {
				out.MatchingACLs = deletedACLs(q.Delete[i].Deleted)
			}
			resp.Results = append(resp.Results, out)
			c.Failed(out.ErrorCode)
		}
		c.Reply(resp)
	}
	if err := s.checkACLsUsed(); err != nil {
		answer(nil, err)
		return
	}
	askController(s, c.Client(), alterTimeout, func() *msg.AlterACLs {
		q := &msg.AlterACLs{}
		for _, f := range req.Filters {
			q.Delete = append(q.Delete, &msg.DeletedACLs{Filter: msg.ACLFilter{Resource: msg.ACLResource(f.ResourceType),
				Pattern: msg.ACLPattern(f.ResourcePatternType), Name: f.ResourceName, Principal: f.Principal, Host: f.Host,
				Operation: msg.ACLOperation(f.Operation), Permission: msg.ACLPermission(f.PermissionType)}})
		}
		return q
	}, answer)
}

func deletedACLs(acls []msg.ACL) []kmsg.DeleteACLsResponseResultMatchingACL {
	deleted := make([]kmsg.DeleteACLsResponseResultMatchingACL, len(acls))
	for i, a := range acls {
		deleted[i] = kmsg.DeleteACLsResponseResultMatchingACL{ResourceType: kmsg.ACLResourceType(a.Resource), ResourceName: a.Name,
			ResourcePatternType: kmsg.ACLResourcePatternType(a.Pattern), Principal: a.Principal, Host: a.Host,
			Operation: kmsg.ACLOperation(a.Operation), PermissionType: kmsg.ACLPermissionType(a.Permission)}
	}
	return deleted
}
