package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// CreateAcls (30) creates ACLs. An invalid one fails on its own, and a request that is too large creates none. In addition to an address,
// the host can be a range of them, such as 10.1.0.0/16.
//
//	v2    flexible
//	v3    ACLs of users, for delegation tokens (KIP-373)
func init() { register(1, 3, (*Server).createACLs) }

func (s *Server) createACLs(c *conn.Call, req *kmsg.CreateACLsRequest) {
	answer := func(q *msg.AlterACLs, requestErr error) {
		resp := req.ResponseKind().(*kmsg.CreateACLsResponse)
		for i := range req.Creations {
			err := itemError(requestErr, func() error { return q.Create[i].Err })
			resp.Results = append(resp.Results, kmsg.CreateACLsResponseResult{ErrorCode: msg.Code(err), ErrorMessage: errorText(err)})
			c.Failed(msg.Code(err))
		}
		c.Reply(resp)
	}
	if err := s.checkACLsUsed(); err != nil {
		answer(nil, err)
		return
	}
	askController(s, c.Client(), alterTimeout, func() *msg.AlterACLs {
		q := &msg.AlterACLs{}
		for _, a := range req.Creations {
			q.Create = append(q.Create, &msg.CreatedACL{ACL: msg.ACL{Resource: msg.ACLResource(a.ResourceType),
				Pattern: msg.ACLPattern(a.ResourcePatternType), Name: a.ResourceName, Principal: a.Principal, Host: a.Host,
				Operation: msg.ACLOperation(a.Operation), Permission: msg.ACLPermission(a.PermissionType)}})
		}
		return q
	}, answer)
}
