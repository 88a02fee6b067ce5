package server

import (
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

const (
	// maxClients is the default for Options.Connections. ownConnections are added to it for the node's own.
	maxClients     = 10_000
	ownConnections = 9
	// maxSubscriptions is the limit per connection of a client.
	maxSubscriptions = 50_000
	// maxSubjectTokens limits the tokens of a subject that is subscribed to. The server allocates several maps for each.
	maxSubjectTokens = 128
	// With clientPing and clientPingsOut a dead client is detected within a minute and a half.
	clientPing     = 30 * time.Second
	clientPingsOut = 2
	// loginTimeout is how long a client may take for each step before it is logged in: the request to upgrade to WebSocket,
	// the TLS handshake, and CONNECT.
	loginTimeout = 5 * time.Second
)

// limitClients sets the limits that both servers have. connections does not include the node's own.
func limitClients(options *server.Options, connections int) {
	options.MaxConn, options.MaxSubTokens = connections+ownConnections, maxSubjectTokens
	options.PingInterval, options.MaxPingsOut = clientPing, clientPingsOut
	options.TLSTimeout, options.AuthTimeout = loginTimeout.Seconds(), loginTimeout.Seconds()
}

// clientPermissions let clients publish requests and receive what is sent to them. Clients can't answer requests or
// send messages to each other: whatever arrives on an inbox, a tail or a delivery subject was sent by a node.
func clientPermissions() *server.Permissions {
	return &server.Permissions{
		Publish:   &server.SubjectPermission{Allow: []string{"troupe.>"}, Deny: []string{"troupe.tail.>", "troupe.ascii.tail.>"}},
		Subscribe: &server.SubjectPermission{Allow: []string{"_INBOX.>", "troupe.tail.*", "troupe.ascii.tail.*", "deliver.>"}},
	}
}
