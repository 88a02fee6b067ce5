package bus

import (
	"net"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/troupe/troupe/actors/network/bus/private"
)

// The accounts separate the bus from the clients: they share no subjects.
const (
	busAccount     = "BUS"
	clientsAccount = "CLIENTS"
	localAccount   = "LOCAL"
)

// GatewayToken is the login token of the gateway's connections, which answer clients. Like the bus's own connection
// they are made in memory. The token puts them into the clients' account.
const GatewayToken = "door"

// RelayToken is the login token of the connection that passes answers and tails on to clients that have logged in
// (gateway/nats/access). It belongs to the clients' account, too.
const RelayToken = "relay"

// These replace MaxPending and writeDeadline for that connection, which carries the responses of all those clients.
const relayMaxPending, relayWriteDeadline = 64 << 20, 30 * time.Second

// busToken is the login token of the bus's own connection.
const busToken = "bus"

// authenticator authenticates connections and assigns them to accounts. The node's own connections come through
// net.Pipe, which nothing outside the process can reach, so they need no password.
type authenticator struct {
	accounts func(name string) (*server.Account, error)
	clients  Clients // nil without a listener for them
}

var _ server.Authentication = (*authenticator)(nil)

// Check assigns a connection to its account, or rejects it. The server calls it when a client sends CONNECT. It also
// calls it for all connected clients in turn whenever routes change, so Check must be cheap and repeat its first
// decision, and it can see clients that have not sent CONNECT yet.
func (d *authenticator) Check(c server.ClientAuthentication) bool {
	from := c.RemoteAddress()
	if from == nil {
		return true // the connection was closed in the meantime
	}
	name := clientsAccount
	var permissions *server.Permissions
	internal := from.Network() == "pipe"
	if internal {
		switch tokenOf(c) {
		case GatewayToken:
			permissions = internalPermissions()
			gatherWrites(c)
		case RelayToken:
			raiseLimits(c)
			gatherWrites(c)
		case LocalToken:
			name = localAccount
		case busToken:
			name = busAccount
		default:
			// It has not sent CONNECT yet. An account that was chosen now could replace the one that CONNECT gives it a moment
			// later, and then all answers of the gateway would be lost.
			return true
		}
	} else {
		var admitted bool
		if permissions, admitted = d.clients.Admit(c); !admitted {
			return false
		}
	}
	account, err := d.accounts(name)
	if err != nil {
		return false
	}
	c.RegisterUser(&server.User{Account: account, Permissions: permissions})
	if !internal {
		d.clients.Limit(c)
	}
	return true
}

// raiseLimits gives the relay its limits, since the server has no options for one connection.
func raiseLimits(c server.ClientAuthentication) {
	private.Lock.Of(c).Lock()
	defer private.Lock.Of(c).Unlock()
	*private.MaxQueued.Of(c), *private.WriteDeadline.Of(c) = relayMaxPending, relayWriteDeadline
}

// tokenOf reads a connection's token under its lock. During a change of routes, its own goroutine may be decoding CONNECT.
func tokenOf(c server.ClientAuthentication) string {
	options := c.GetOpts()
	private.Lock.Of(c).RLock()
	defer private.Lock.Of(c).RUnlock()
	return options.Token
}

// TailSubjects matches the subjects of tails. The node's internal connections publish on them and may not subscribe to
// them: otherwise a subscription to partition 3 of all topics would also receive the tail of a topic called p3.
const TailSubjects = "troupe.tail.*"

func internalPermissions() *server.Permissions {
	return &server.Permissions{Subscribe: &server.SubjectPermission{Deny: []string{TailSubjects}}}
}

// InProcessConn opens an internal connection to this node's server. A connection that logs in with GatewayToken belongs
// to the clients' account. The method implements nats.InProcessConnProvider.
func (b *Bus) InProcessConn() (net.Conn, error) { return b.server.InProcessConn() }

// HasClientSubscribers reports whether a client or an internal connection, on any node, subscribes to a subject of the clients'
// account. Subscriptions on other nodes are known with a delay.
func (b *Bus) HasClientSubscribers(subject string) bool {
	return b.clients.SubscriptionInterest(subject)
}
