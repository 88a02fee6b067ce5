package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DescribeAcls (29) lists the ACLs that a filter selects.
//
//	v2    flexible
//	v3    ACLs of users, for delegation tokens (KIP-373)
//
// While authorizer.mode is off, the response is Kafka's without an authorizer: SECURITY_DISABLED. This holds for CreateAcls and
// DeleteAcls, too.
func init() {
	setAnswerSize(register(1, 3, (*Server).describeACLs), func(s *Server, _ *kmsg.DescribeACLsRequest) int {
		return s.Image().Security().Size() * securityAnswerSize
	})
}

// checkACLsUsed returns an error if ACLs have no effect.
func (s *Server) checkACLsUsed() error {
	if s.Authority.Mode() != auth.Off {
		return nil
	}
	return msg.Errorf(kerr.SecurityDisabled,
		"No Authorizer is configured. Set the broker config authorizer.mode to record or on to use ACLs.")
}

func (s *Server) describeACLs(c *conn.Call, req *kmsg.DescribeACLsRequest) {
	resp := req.ResponseKind().(*kmsg.DescribeACLsResponse)
	filter := msg.ACLFilter{Resource: msg.ACLResource(req.ResourceType), Pattern: msg.ACLPattern(req.ResourcePatternType),
		Name: req.ResourceName, Principal: req.Principal, Host: req.Host, Operation: msg.ACLOperation(req.Operation),
		Permission: msg.ACLPermission(req.PermissionType)}
	err := s.checkACLsUsed()
	if err == nil {
		err = filter.Check()
	}
	if err == nil {
		resp.Resources = groupACLs(s.Image().Security().MatchingACLs(&filter))
	}
	resp.ErrorCode, resp.ErrorMessage = msg.Code(err), errorText(err)
	c.Failed(resp.ErrorCode)
	c.Reply(resp)
}

// groupACLs groups sorted ACLs by what they are about.
func groupACLs(acls []msg.ACL) []kmsg.DescribeACLsResponseResource {
	var groups []kmsg.DescribeACLsResponseResource
	for i, a := range acls {
		if i == 0 || a.Resource != acls[i-1].Resource || a.Pattern != acls[i-1].Pattern || a.Name != acls[i-1].Name {
			groups = append(groups, kmsg.DescribeACLsResponseResource{ResourceType: kmsg.ACLResourceType(a.Resource), ResourceName: a.Name,
				ResourcePatternType: kmsg.ACLResourcePatternType(a.Pattern)})
		}
		last := &groups[len(groups)-1]
		last.ACLs = append(last.ACLs, kmsg.DescribeACLsResponseResourceACL{Principal: a.Principal, Host: a.Host,
			Operation: kmsg.ACLOperation(a.Operation), PermissionType: kmsg.ACLPermissionType(a.Permission)})
	}
	return groups
}
