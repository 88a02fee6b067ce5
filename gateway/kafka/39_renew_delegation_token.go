package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// RenewDelegationToken (39) postpones the end of a delegation token, up to its maximum lifetime (KIP-48).
//
//	v2    flexible
func init() { register(1, 2, (*Server).renewToken) }

func (s *Server) renewToken(c *conn.Call, req *kmsg.RenewDelegationTokenRequest) {
	s.changeToken(c, req.HMAC, msg.ChangedToken{PeriodMillis: req.RenewTimeMillis}, func(expires int64, code int16) {
		resp := req.ResponseKind().(*kmsg.RenewDelegationTokenResponse)
		resp.ExpiryTimestamp, resp.ErrorCode = expires, code
		c.Reply(resp)
	})
}

// changeToken has the controller change the token that has a secret.
func (s *Server) changeToken(c *conn.Call, secret []byte, change msg.ChangedToken, reply func(expires int64, code int16)) {
	answer := func(q *msg.AlterTokens, err error) {
		expires := int64(-1)
		if err == nil {
			expires = q.Token.Expires.UnixMilli()
		}
		c.Failed(msg.Code(err))
		reply(expires, msg.Code(err))
	}
	id, ok := s.Image().TokenOf(secret)
	err := s.checkTokenRequest(c.Client())
	if err == nil && !ok {
		err = msg.Errorf(kerr.DelegationTokenNotFound, "no delegation token has this secret")
	}
	if err != nil {
		answer(nil, err)
		return
	}
	change.ID, change.By = id, c.Client().Principal.String()
	ends := change.Expire && change.PeriodMillis <= 0
	if t, exists := s.Image().Security().Token(id); exists && ends && rights.RevokeTokens.Shows(s.Authority, c.Client(), "") {
		change.By = t.Owner
	}
	askController(s, c.Client(), alterTimeout, func() *msg.AlterTokens { return &msg.AlterTokens{Change: &change} }, answer)
}
