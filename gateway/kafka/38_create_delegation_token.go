package kafka

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// CreateDelegationToken (38) issues a token with which its holder can authenticate as its owner (KIP-48). The client must have
// authenticated by other means than a token. Its id and its secret are the user name and the password for SCRAM.
//
//	v2    flexible
//	v3    tokens for other users (KIP-373)
func init() { register(1, 3, (*Server).createToken) }

// checkTokenRequest checks that a client may have to do with delegation tokens at all.
func (s *Server) checkTokenRequest(client *auth.Client) error {
	if client.Principal == auth.Anonymous || client.TokenID != "" {
		return msg.Errorf(kerr.DelegationTokenRequestNotAllowed, "delegation tokens are for clients that have authenticated without one")
	}
	if s.Authority.Removed(client) {
		return msg.Errorf(kerr.DelegationTokenRequestNotAllowed, "%s was deleted", client.Principal)
	}
	return nil
}

// removeToken has the controller remove a delegation token. Nobody waits for that: if it fails, the token lasts until it expires.
func (s *Server) removeToken(t msg.DelegationToken) {
	remove := msg.ChangedToken{ID: t.ID, By: t.Owner, Expire: true, PeriodMillis: -1}
	build := func() *msg.AlterTokens { return &msg.AlterTokens{Change: &remove} }
	askController(s, nil, alterTimeout, build, func(_ *msg.AlterTokens, err error) {
		if err != nil && !errors.Is(err, kerr.DelegationTokenNotFound) && !errors.Is(err, kerr.DelegationTokenExpired) {
			s.Log.Warn().Err(err).Str("token", t.ID).Msg("a delegation token of a deleted user is still valid: use troupe token end")
		}
	})
}

func (s *Server) createToken(c *conn.Call, req *kmsg.CreateDelegationTokenRequest) {
	client := c.Client()
	requester := client.Principal
	owner := requester
	if req.OwnerPrincipalName != nil && *req.OwnerPrincipalName != "" {
		owner = auth.Principal{Name: *req.OwnerPrincipalName}
		if req.OwnerPrincipalType != nil {
			owner.Type = *req.OwnerPrincipalType
		}
	}
	answer := func(q *msg.AlterTokens, err error) {
		resp := req.ResponseKind().(*kmsg.CreateDelegationTokenResponse)
		resp.PrincipalType, resp.PrincipalName = owner.Type, owner.Name
		resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName = requester.Type, requester.Name
		resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp = -1, -1, -1
		if err == nil {
			// The controller can't tell a user that it has just deleted from one that authenticates without a password.
			if err = s.checkTokenRequest(client); err != nil {
				s.removeToken(q.Token)
			}
		}
		if err == nil {
			t := &q.Token
			resp.IssueTimestamp, resp.ExpiryTimestamp, resp.MaxTimestamp = t.Issued.UnixMilli(), t.Expires.UnixMilli(),
				t.MaxExpires.UnixMilli()
			resp.TokenID, resp.HMAC = t.ID, s.Image().TokenHMAC(t.ID)
		}
		resp.ErrorCode = msg.Code(err)
		c.Failed(resp.ErrorCode)
		c.Reply(resp)
	}
	issue := msg.IssuedToken{Owner: owner.String(), Requester: requester.String(), MaxLifetimeMillis: req.MaxLifetimeMillis}
	if owner == requester { // the groups of another user are not known
		issue.Groups = groupsOfToken(c).Encode()
	}
	err := s.checkTokenRequest(c.Client())
	if err == nil && owner != requester && !rights.CreateTokenFor.Allows(s.Authority, c.Client(), owner.String()) {
		err = msg.Errorf(rights.CreateTokenFor.Code(), "%s may not create tokens of %s", requester, owner)
	}
	for _, r := range req.Renewers {
		issue.Renewers = append(issue.Renewers, auth.Principal{Type: r.PrincipalType, Name: r.PrincipalName}.String())
		if err == nil && r.PrincipalType != "User" {
			err = msg.Errorf(kerr.InvalidPrincipalType, "a renewer is of type %q, not User", r.PrincipalType)
		}
	}
	if err != nil {
		answer(nil, err)
		return
	}
	askController(s, c.Client(), alterTimeout, func() *msg.AlterTokens { return &msg.AlterTokens{Issue: &issue} }, answer)
}
