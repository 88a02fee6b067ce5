package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DescribeDelegationToken (41) lists the delegation tokens that the client may see, with their secrets: its own, those that it
// has requested or may renew, and those that ACLs show it (KIP-48).
//
//	v2    flexible
//	v3    adds who requested a token (KIP-373)
func init() {
	a := register(1, 3, (*Server).describeTokens)
	setAnswerSize(a, func(s *Server, _ *kmsg.DescribeDelegationTokenRequest) int {
		return s.Image().Security().Size() * securityAnswerSize
	})
}

func (s *Server) describeTokens(c *conn.Call, req *kmsg.DescribeDelegationTokenRequest) {
	resp := req.ResponseKind().(*kmsg.DescribeDelegationTokenResponse)
	image := s.Image() // before the check, so that a deleted user sees no later token
	if err := s.checkTokenRequest(c.Client()); err != nil {
		resp.ErrorCode = msg.Code(err)
		c.Failed(resp.ErrorCode)
		c.Reply(resp)
		return
	}
	owners := map[string]bool{}
	for _, o := range req.Owners {
		owners[auth.Principal{Type: o.PrincipalType, Name: o.PrincipalName}.String()] = true
	}
	for _, t := range image.Security().Tokens() {
		wanted := req.Owners == nil || owners[t.Owner] || slices.ContainsFunc(t.Renewers, func(r string) bool { return owners[r] })
		if wanted && !t.OfBrowser() && rights.ShowsToken(s.Authority, c.Client(), &t) {
			resp.TokenDetails = append(resp.TokenDetails, describedToken(&t, image.TokenHMAC(t.ID)))
		}
	}
	c.Reply(resp)
}

func describedToken(t *msg.DelegationToken, secret []byte) kmsg.DescribeDelegationTokenResponseTokenDetail {
	// What is stored was made from principals, so it can be parsed.
	owner, _ := auth.ParsePrincipal(t.Owner)
	requester, _ := auth.ParsePrincipal(t.Requester)
	d := kmsg.DescribeDelegationTokenResponseTokenDetail{
		PrincipalType: owner.Type, PrincipalName: owner.Name,
		TokenRequesterPrincipalType: requester.Type, TokenRequesterPrincipalName: requester.Name,
		IssueTimestamp: t.Issued.UnixMilli(), ExpiryTimestamp: t.Expires.UnixMilli(), MaxTimestamp: t.MaxExpires.UnixMilli(),
		TokenID: t.ID, HMAC: secret,
	}
	for _, r := range t.Renewers {
		renewer, _ := auth.ParsePrincipal(r)
		d.Renewers = append(d.Renewers, kmsg.DescribeDelegationTokenResponseTokenDetailRenewer{PrincipalType: renewer.Type,
			PrincipalName: renewer.Name})
	}
	return d
}
