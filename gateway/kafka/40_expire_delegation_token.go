package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// ExpireDelegationToken (40) changes when a delegation token expires. A negative period removes it at once (KIP-48).
//
//	v2    flexible
func init() { register(1, 2, (*Server).expireToken) }

func (s *Server) expireToken(c *conn.Call, req *kmsg.ExpireDelegationTokenRequest) {
	s.changeToken(c, req.HMAC, msg.ChangedToken{Expire: true, PeriodMillis: req.ExpiryPeriodMillis}, func(expires int64, code int16) {
		resp := req.ResponseKind().(*kmsg.ExpireDelegationTokenResponse)
		resp.ExpiryTimestamp, resp.ErrorCode = expires, code
		c.Reply(resp)
	})
}
