package kafka

import (
	"encoding/json"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DescribeUserScramCredentials (50) lists the users that have a password, and with which SCRAM mechanisms (KIP-554). Without
// names it lists all. It shows nothing from which a password could be guessed, except for msg.StoredCredentialsTag.
func init() {
	a := register(0, 0, (*Server).describeCredentials)
	setAnswerSize(a, func(s *Server, req *kmsg.DescribeUserSCRAMCredentialsRequest) int {
		if wantsStoredCredentials(req) {
			return s.Image().Security().Size() * storedCredentialAnswerSize
		}
		return s.Image().Security().Size() * securityAnswerSize
	})
}

func (s *Server) describeCredentials(c *conn.Call, req *kmsg.DescribeUserSCRAMCredentialsRequest) {
	if wantsStoredCredentials(req) {
		s.exportCredentials(c, req)
		return
	}
	security := s.Image().Security()
	resp := req.ResponseKind().(*kmsg.DescribeUserSCRAMCredentialsResponse)
	users := security.Users()
	times := map[string]int{}
	if len(req.Users) > 0 {
		users = nil
		for _, u := range req.Users {
			if times[u.Name]++; times[u.Name] == 1 {
				users = append(users, u.Name)
			}
		}
	}
	for _, user := range users {
		out := kmsg.DescribeUserSCRAMCredentialsResponseResult{User: user}
		if times[user] < 2 {
			out.CredentialInfos = credentialsOf(security, user)
		}
		var err error
		switch {
		case times[user] > 1:
			err = msg.Errorf(kerr.DuplicateResource, "Cannot describe SCRAM credentials for the same user twice in a single request: %s",
				user)
		case len(out.CredentialInfos) == 0:
			err = msg.Errorf(kerr.ResourceNotFound, "Attempt to describe a user credential that does not exist: %s", user)
		}
		out.ErrorCode, out.ErrorMessage = msg.Code(err), errorText(err)
		c.Failed(out.ErrorCode)
		resp.Results = append(resp.Results, out)
	}
	if user, tagged := findTag(&req.UnknownTags, msg.StaticUserTag); tagged && s.Authority.IsStaticUser(string(user)) {
		resp.UnknownTags.Set(msg.StaticUserTag, nil)
	}
	c.Reply(resp)
}

func wantsStoredCredentials(req *kmsg.DescribeUserSCRAMCredentialsRequest) (wanted bool) {
	req.UnknownTags.Each(func(tag uint32, _ []byte) { wanted = wanted || tag == msg.StoredCredentialsTag })
	return wanted
}

// exportCredentials gives a cluster link the hashes of all passwords. They allow guessing offline, so the permission must have been
// granted, and not merely follow from ACLs that are not enforced.
func (s *Server) exportCredentials(c *conn.Call, req *kmsg.DescribeUserSCRAMCredentialsRequest) {
	resp := req.ResponseKind().(*kmsg.DescribeUserSCRAMCredentialsResponse)
	all := s.Image().Security().Credentials() // before the check, so that a deleted user sees no later password
	var err error
	switch {
	case len(all) == 0:
	case s.Authority.Mode() != auth.On || c.Client().Principal == auth.Anonymous:
		err = msg.Errorf(kerr.SecurityDisabled, "the hashes of passwords are only for authenticated clients, and only if ACLs are enforced")
	default:
		err = rights.AdministerCluster.Check(s.Authority, c.Client(), "")
	}
	if err == nil {
		encoded, _ := json.Marshal(all) // strings, numbers and bytes
		resp.UnknownTags.Set(msg.StoredCredentialsTag, encoded)
	}
	resp.ErrorCode, resp.ErrorMessage = msg.Code(err), errorText(err)
	c.Failed(resp.ErrorCode)
	c.Reply(resp)
}

func credentialsOf(s *metadata.Security, user string) []kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo {
	var infos []kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo
	for _, m := range []msg.ScramMechanism{msg.ScramSHA256, msg.ScramSHA512} {
		if k, ok := s.Credential(user, m); ok {
			infos = append(infos, kmsg.DescribeUserSCRAMCredentialsResponseResultCredentialInfo{Mechanism: int8(m),
				Iterations: k.Iterations})
		}
	}
	return infos
}
