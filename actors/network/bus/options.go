package bus

import (
	"errors"
	"fmt"
	"net"
	"strconv"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

// Options configure a Bus. An address is HOST:PORT; port 0 picks a free port.
type Options struct {
	Node msg.NodeID
	// Cluster is the cluster's id. Only servers of the same cluster join by routes.
	Cluster string
	// Secret is shared by all nodes of the cluster and must be known to nobody else. It is required if Routes is set.
	Secret string
	// Clients opens the server to NATS clients. Nil means that only this node connects to it.
	Clients Clients
	// Routes is the address of the listener for other nodes' routes. "" means none: the bus then consists of this node
	// only.
	Routes string
	// RoutesAdvertise is the address that other nodes are given, if it differs from Routes.
	RoutesAdvertise string
	// Tunneled means that other nodes reach the route listener only through this one's peer listener. Servers then don't
	// dial the addresses that they hear from each other.
	Tunneled bool
	// Resolver looks up the names of routes. Nil means the machine's.
	Resolver *net.Resolver
	// Clock defaults to the machine's clock.
	Clock clock.Clock
	Log   zerolog.Logger
}

// Clients adds listeners for NATS clients to the node's server. gateway/nats/server implements it.
type Clients interface {
	Listeners
	// Configure adds the listeners and the limits for clients to the server's options. It is called again whenever the routes change,
	// and must set the same values.
	Configure(*server.Options) error
	// Admit returns the permissions of a client that connects through a listener, or false to reject it. It is called again for
	// all clients whenever the routes change.
	Admit(server.ClientAuthentication) (permissions *server.Permissions, admitted bool)
	// Limit is called each time that an admitted client has got its account, which resets its limits.
	Limit(server.ClientAuthentication)
}

// check validates the options.
func (o *Options) check() error {
	if o.Cluster == "" {
		return errors.New("the cluster's id is missing: routes join by it")
	}
	if o.Routes != "" && o.Secret == "" {
		return errors.New("routes need a secret, else anybody could join the bus")
	}
	for _, a := range []struct{ listener, address string }{{"routes", o.Routes}, {"advertised routes", o.RoutesAdvertise}} {
		if a.address == "" {
			continue
		}
		if _, _, err := splitAddress(a.address); err != nil {
			return fmt.Errorf("the %s address: %w", a.listener, err)
		}
	}
	return nil
}

// splitAddress splits HOST:PORT and parses the port.
func splitAddress(address string) (host string, port int, err error) {
	host, digits, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, fmt.Errorf("%q is not HOST:PORT: %w", address, err)
	}
	n, err := strconv.ParseUint(digits, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("%q: the port must be a number from 0 to 65535", address)
	}
	return host, int(n), nil
}
