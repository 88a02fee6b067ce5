package kafka

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// AlterUserScramCredentials (51) sets and deletes the passwords of users (KIP-554). A request can change one credential of a
// user. Each user succeeds or fails on its own, and has one entry in the response. Delegation tokens end with the last credential
// of their user, or with a new one and msg.EndTokensTag.
// With msg.StoredKeysTag, a user gets the hash that another cluster has stored.
func init() { register(0, 0, (*Server).alterCredentials) }

func (s *Server) alterCredentials(c *conn.Call, req *kmsg.AlterUserSCRAMCredentialsRequest) {
	rejected := s.rejectedUsers(req)
	changes := slices.DeleteFunc(credentialChanges(req), func(c msg.AlteredCredential) bool { return rejected[c.Credential.User] != nil })
	_, endsTokens := findTag(&req.UnknownTags, msg.EndTokensTag)
	askController(s, c.Client(), alterTimeout, func() *msg.AlterUsers {
		q := &msg.AlterUsers{}
		for _, change := range changes {
			change.EndTokens = endsTokens && !change.Delete
			q.Credentials = append(q.Credentials, &change)
		}
		return q
	}, func(q *msg.AlterUsers, requestErr error) {
		resp := req.ResponseKind().(*kmsg.AlterUserSCRAMCredentialsResponse)
		if endsTokens {
			resp.UnknownTags.Set(msg.EndTokensTag, nil)
		}
		seen := map[string]bool{}
		for i, change := range changes {
			user := change.Credential.User
			if seen[user] {
				continue
			}
			seen[user] = true
			err := itemError(requestErr, func() error { return q.Credentials[i].Err })
			resp.Results = append(resp.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{User: user, ErrorCode: msg.Code(err),
				ErrorMessage: errorText(err)})
			c.Failed(msg.Code(err))
		}
		for _, user := range slices.Sorted(maps.Keys(rejected)) {
			resp.Results = append(resp.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{User: user,
				ErrorCode: kerr.UnacceptableCredential.Code, ErrorMessage: errorText(rejected[user])})
			c.Failed(kerr.UnacceptableCredential.Code)
		}
		if requestErr == nil {
			s.removeTokensLeftBehind(q.Credentials)
		}
		c.Reply(resp)
	})
}

// rejectedUsers returns why users get no credential: anybody could authenticate with an empty salted password, and some names are not for
// new users. The controller can't check the names, since it also gets those of a node's file and of a link, which must not fail.
func (s *Server) rejectedUsers(req *kmsg.AlterUserSCRAMCredentialsRequest) map[string]error {
	users := map[string]error{}
	for _, u := range req.Upsertions {
		if _, hashed := hashedCredential(&u); !hashed && len(u.SaltedPassword) == 0 {
			users[u.Name] = msg.Errorf(kerr.UnacceptableCredential, "Salted password must not be empty")
		} else if err := auth.CheckUserName(u.Name); err != nil && !s.Image().Security().HasPassword(u.Name) {
			users[u.Name] = msg.Errorf(kerr.UnacceptableCredential, "%v", err)
		}
	}
	return users
}

// removeTokensLeftBehind removes the delegation tokens that were to end with a change. There are any only in a rolling upgrade, while a
// node of release 0.9.0, which ignores EndTokens, is the controller.
func (s *Server) removeTokensLeftBehind(changes []*msg.AlteredCredential) {
	tokens := s.Image().Security().TokensByUser()
	for _, c := range changes {
		if c.Err == nil && c.EndTokens {
			for _, t := range tokens[c.Credential.User] {
				s.removeToken(t)
			}
		}
	}
}

// credentialChanges returns the changes that a request asks for. The salted password, with which one could log in, stays here. The
// controller may still use the changes when the call was answered because of a timeout, so they have nothing of the frame.
func credentialChanges(req *kmsg.AlterUserSCRAMCredentialsRequest) []msg.AlteredCredential {
	changes := make([]msg.AlteredCredential, 0, len(req.Deletions)+len(req.Upsertions))
	for _, d := range req.Deletions {
		changes = append(changes, msg.AlteredCredential{Delete: true,
			Credential: msg.ScramCredential{User: d.Name, Mechanism: msg.ScramMechanism(d.Mechanism)}})
	}
	for _, u := range req.Upsertions {
		credential, hashed := hashedCredential(&u)
		if !hashed {
			credential = auth.StoredCredential(u.Name, msg.ScramMechanism(u.Mechanism), u.Iterations, bytes.Clone(u.Salt), u.SaltedPassword)
		}
		changes = append(changes, msg.AlteredCredential{Credential: credential})
	}
	return changes
}

// hashedCredential returns the credential of an upsertion with a well-formed msg.StoredKeysTag.
func hashedCredential(u *kmsg.AlterUserSCRAMCredentialsRequestUpsertion) (c msg.ScramCredential, ok bool) {
	mechanism := msg.ScramMechanism(u.Mechanism)
	u.UnknownTags.Each(func(tag uint32, value []byte) {
		if size := mechanism.KeySize(); tag == msg.StoredKeysTag && len(value) == 4+2*size {
			c, ok = msg.ScramCredential{User: u.Name, Mechanism: mechanism, Iterations: int32(binary.BigEndian.Uint32(value)),
				Salt: bytes.Clone(u.Salt), StoredKey: bytes.Clone(value[4 : 4+size]), ServerKey: bytes.Clone(value[4+size:])}, true
		}
	})
	return c, ok
}
