package bus

import (
	"context"
	"net"
	"reflect"

	"github.com/nats-io/nats-server/v2/server"
)

// resolver looks up the names of routes until running ends. The server's own lookups can't be cancelled and its Shutdown waits for them,
// which takes 10 s for each search domain if the name server is silent.
type resolver struct {
	names   *net.Resolver
	running context.Context
}

// LookupHost implements the server's netResolver.
func (r resolver) LookupHost(_ context.Context, host string) (addresses []string, err error) {
	found, err := r.names.LookupIPAddr(r.running, host) // unlike LookupHost, it returns as soon as its context ends
	for _, ip := range found {
		addresses = append(addresses, ip.String())
	}
	return addresses, err
}

// install sets the private resolver of a server that has not started. If this version has no such field, the server keeps its own.
func (r resolver) install(s *server.Server) {
	field := reflect.ValueOf(s).Elem().FieldByName("routeResolver")
	if field.IsValid() && reflect.TypeOf(r).AssignableTo(field.Type()) {
		reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Set(reflect.ValueOf(r))
	}
}
