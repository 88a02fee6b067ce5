package bus

import (
	"math"
	"net"

	"github.com/nats-io/nats-server/v2/server"
)

// The accounts separate the bus from the clients: they share no subjects.
const (
	busAccount     = "BUS"
	clientsAccount = "CLIENTS"
)

// GatewayToken is the login token of the gateway's connections, which answer clients. Like the bus's own connection
// they are made in memory. The token puts them into the clients' account.
const GatewayToken = "door"

// RelayToken is the login token of the connection that passes answers and tails on to clients that have logged in
// (gateway/nats/access). It belongs to the clients' account, too.
const RelayToken = "relay"

// busToken is the login token of the bus's own connection.
const busToken = "bus"

// authenticator authenticates connections and assigns them to accounts. The node's own connections come through
// net.Pipe, which nothing outside the process can reach, so they need no password.
type authenticator struct {
	accounts func(name string) (*server.Account, error)
	admits   func() bool // as Options.Admits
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
	name, permissions := clientsAccount, clientPermissions()
	if from.Network() == "pipe" {
		switch permissions = nil; c.GetOpts().Token {
		case GatewayToken:
			permissions = internalPermissions()
		case RelayToken:
		case busToken:
			name = busAccount
		default:
			// It has not sent CONNECT yet. An account that was chosen now could replace the one that CONNECT gives it a moment
			// later, and then all answers of the gateway would be lost.
			return true
		}
	} else if d.admits != nil && !d.admits() {
		return false
	}
	account, err := d.accounts(name)
	if err != nil {
		return false
	}
	c.RegisterUser(&server.User{Account: account, Permissions: permissions})
	return true
}

// clientPermissions let clients publish requests and receive what is sent to them. Clients can't answer requests or
// send messages to each other: whatever arrives on an inbox, a tail or a delivery subject was sent by a node.
func clientPermissions() *server.Permissions {
	return &server.Permissions{
		Publish:   &server.SubjectPermission{Allow: []string{"troupe.>"}, Deny: []string{"troupe.tail.>"}},
		Subscribe: &server.SubjectPermission{Allow: []string{"_INBOX.>", "troupe.tail.*", "deliver.>"}},
	}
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

// DisconnectClients disconnects all clients that Options.Admits does not let in any more.
func (b *Bus) DisconnectClients() {
	if b.options.Admits == nil || b.options.Admits() {
		return
	}
	all, err := b.server.Connz(&server.ConnzOptions{Limit: math.MaxInt32})
	if err != nil {
		b.options.Log.Warn().Err(err).Msg("the NATS server does not say which clients are connected")
		return
	}
	for _, c := range all.Conns {
		if c.Port != 0 { // not an internal connection of this node
			_ = b.server.DisconnectClientByID(c.Cid) // an error means that it has gone
		}
	}
}

// HasClientSubscribers reports whether a client or an internal connection, on any node, subscribes to a subject of the clients'
// account. Subscriptions on other nodes are known with a delay.
func (b *Bus) HasClientSubscribers(subject string) bool {
	return b.clients.SubscriptionInterest(subject)
}
