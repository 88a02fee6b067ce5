package rest

import (
	"encoding/json"
	"time"

	"github.com/troupe/troupe/gateway/broker/rights"
)

// A load balancer may move a client away from a running node, as one that hashes addresses does when another node returns. The client
// gets 40403 and creates a new consumer, while its old one would keep its partitions for idleTimeout. So the node that responds with 40403
// sends a hint to the others. The old consumer then leaves its group, unless it gets a request within misroutedTimeout. It is not
// removed, since it may be another client's with the same name, and joins again with its next request for records. If the hint is lost,
// idleTimeout applies.

const (
	// misroutedTimeout is how long a client has to reach its consumer after a request has arrived at another node.
	misroutedTimeout = 10 * time.Second
	// A timer that fires frozenAfter late shows that the node was frozen. The node may have missed a hint, so it acts as if it got one.
	frozenAfter = 5 * time.Second
	// maxHintBytes limits what one request sends to the other nodes.
	maxHintBytes = 4 << 10
)

// misrouted is the hint. It travels with the takeovers of gateway/broker/groups, which ignores it because it names no member.
type misrouted struct {
	Group     string `json:"group"`
	Consumer  string `json:"consumer"`
	Principal string `json:"principal"`
}

// reportMisrouted tells the other nodes that this one does not have the consumer of the request.
func (q *request) reportMisrouted() {
	hint := misrouted{q.PathValue("group"), q.PathValue("consumer"), q.client.Principal.String()}
	data, _ := json.Marshal(hint) // it has nothing that could fail
	if len(data) <= maxHintBytes && q.call.Shows(rights.GroupDetails, hint.Group) {
		q.api.o.Broker().TellMembers(data)
	}
}

// Hear receives a hint from another node's broker.Options.TellMembers. It does not block.
func (a *API) Hear(data []byte) {
	var hint misrouted
	if err := json.Unmarshal(data, &hint); err != nil {
		return
	}
	a.consumers.mu.Lock()
	defer a.consumers.mu.Unlock()
	c := a.consumers.byName[consumerName{hint.Group, hint.Consumer}]
	if c != nil && c.client.Principal.String() == hint.Principal {
		c.misroutedAt.CompareAndSwap(nil, new(a.o.Clock.Now()))
	}
}

// isAbandoned reports whether the consumer's client has moved to another node. The caller holds busy.
func (c *consumer) isAbandoned(now time.Time) bool {
	at := c.misroutedAt.Load()
	return at != nil && min(now.Sub(*at), now.Sub(c.used)) >= misroutedTimeout
}
