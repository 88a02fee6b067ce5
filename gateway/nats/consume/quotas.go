package consume

import (
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/gateway/quota"
)

// ClientID is Kafka's client id of all NATS clients, since several may share a connection of the node.
const ClientID = "nats"

// Anonymous stands for all clients that did not have to log in. They share their quotas.
var Anonymous = &auth.Client{Principal: auth.Anonymous, ID: ClientID}

// charge charges what was sent to a client since the last call.
func (s *sender) charge(quotas *quota.Quotas, to *auth.Client) {
	quotas.Charge(to, quota.Consumed, float64(s.sent))
	s.sent = 0
}

// client returns whom to charge for a direct fetch: nobody if another node has sent it, which charges the client itself.
func (q *fetchRequest) client() *auth.Client {
	if strings.HasPrefix(q.reply, nodeInbox) || strings.HasPrefix(q.reply, protocol.RelayInbox) {
		return nil
	}
	return Anonymous
}

// nodeInbox begins the subjects on which the sessions of a node of release 28375a93 receive records from others.
const nodeInbox = "_INBOX.door-"

// QuotaError is the answer to a direct fetch of a client that must pause.
func QuotaError(pause time.Duration) error {
	return msg.Errorf(kerr.ThrottlingQuotaExceeded, "the quota consumer_byte_rate is used up: try again in %v",
		pause.Round(time.Millisecond))
}
