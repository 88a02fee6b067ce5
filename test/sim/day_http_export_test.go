package sim

import (
	"context"
	"net"
	"net/http"
)

// HTTPAddress returns a node's address for HTTP clients.
func (s *Scenario) HTTPAddress(id int) string { return s.cluster.node(id).httpAddress() }

// HTTPClient returns a client that no fault of an instance affects.
func (s *Scenario) HTTPClient() *http.Client { return s.cluster.guests.machine.httpClient() }

// DialHTTP is Dial for the addresses of Scenario.HTTPAddress.
func (e Endpoint) DialHTTP(ctx context.Context, network, address string) (net.Conn, error) {
	return e.instance.machine.dialHTTP(ctx, network, address)
}
