package bus

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"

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
	// Clients is the address of the listener for NATS clients by TCP, WebSocket that for clients by WebSocket. "" means
	// none; WebSocket needs Clients.
	Clients, WebSocket string
	// Connections is the maximum number of connected clients; 0 means 10 000.
	Connections int
	// Memory is the node's memory in bytes, 0 if unknown. It determines how much is buffered for all clients.
	Memory int64
	// ClientTLS is the configuration for clients, nil for none. Clients by TCP may do without TLS, those by WebSocket may not.
	ClientTLS *tls.Config
	// Admits reports whether clients may connect at the moment. Nil means that they always may.
	Admits func() bool
	// Accepts reports whether an address may open another connection by TCP. Nil means that every address may.
	Accepts func(netip.Addr) bool
	// Routes is the address of the listener for other nodes' routes. "" means none: the bus then consists of this node
	// only.
	Routes string
	// RoutesAdvertise is the address that other nodes are given, if it differs from Routes.
	RoutesAdvertise string
	// Tunneled means that other nodes reach the route listener only through this one's peer listener. Servers then don't
	// dial the addresses that they hear from each other.
	Tunneled bool
	// Clock defaults to the machine's clock.
	Clock clock.Clock
	Log   zerolog.Logger
}

// check validates the options.
func (o *Options) check() error {
	if o.Cluster == "" {
		return errors.New("the cluster's id is missing: routes join by it")
	}
	if o.Routes != "" && o.Secret == "" {
		return errors.New("routes need a secret, else anybody could join the bus")
	}
	if o.WebSocket != "" && o.Clients == "" {
		return errors.New("the WebSocket listener needs the one for NATS clients by TCP: it can't be open alone")
	}
	for _, a := range []struct{ listener, address string }{
		{"clients", o.Clients}, {"WebSocket", o.WebSocket}, {"routes", o.Routes}, {"advertised routes", o.RoutesAdvertise},
	} {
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
