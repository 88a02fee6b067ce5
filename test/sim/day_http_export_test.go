package sim

import (
	"context"
	"net"
	"net/http"
	"slices"
	"strings"
)

// HTTPAddress returns a node's address for HTTP clients.
func (s *Scenario) HTTPAddress(id int) string { return s.cluster.HTTPAddress(id) }

// HTTPClient returns a client that no fault of an instance affects.
func (s *Scenario) HTTPClient() *http.Client { return s.cluster.Machine().HTTPClient() }

// DialHTTP is Dial for the addresses of Scenario.HTTPAddress.
func (e Endpoint) DialHTTP(ctx context.Context, network, address string) (net.Conn, error) {
	return e.instance.machine.DialHTTP(ctx, network, address)
}

// isLeftByKilledNode reports whether a problem is only that HTTP handlers have outlived the scenario. One that waits for an actor when its
// process is killed never returns.
func isLeftByKilledNode(problem string) bool {
	text, stacks, _ := strings.Cut(problem, "\n\n")
	isOther := func(stack string) bool { return !strings.Contains(stack, "/gateway/http/rest.") }
	return strings.HasPrefix(text, "goroutines outlived") && !slices.ContainsFunc(strings.Split(strings.TrimSpace(stacks), "\n\n"), isOther)
}
