package bus

import (
	"context"
	"net"
)

// resolver looks up the names of routes until running ends. The server's own lookups can't be cancelled and its Shutdown waits for them,
// which takes 10 s for each search domain if the name server is silent.
type resolver struct {
	names   *net.Resolver
	running context.Context
}

// LookupHost implements private.Resolver.
func (r resolver) LookupHost(_ context.Context, host string) (addresses []string, err error) {
	found, err := r.names.LookupIPAddr(r.running, host) // unlike LookupHost, it returns as soon as its context ends
	for _, ip := range found {
		addresses = append(addresses, ip.String())
	}
	return addresses, err
}
