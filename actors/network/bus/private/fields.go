package private

import (
	"context"
	"net"
	"net/http"
	"reflect"
	"sync"
	"time"

	"github.com/nats-io/nats-server/v2/server"
)

// Resolver is the server's netResolver.
type Resolver interface {
	LookupHost(ctx context.Context, host string) ([]string, error)
}

// The owners of the fields.
var (
	natsServer, account = reflect.TypeFor[*server.Server](), reflect.TypeFor[*server.Account]()
	matches             = reflect.TypeFor[*server.SublistResult]()
	subscription        = reflect.TypeOf((*server.Sublist).Insert).In(1)
	client              = Client.of
)

// Fields of a server, of an account, and of its list of subscriptions.
var (
	Listener      = typed[net.Listener](natsServer, "listener")
	WebSocket     = typed[*http.Server](natsServer, "websocket.server")
	RouteResolver = find(natsServer, "routeResolver", reflect.TypeFor[Resolver]().AssignableTo)

	MaxConnections = typed[int32](account, "limits.mconns")
	Sublist        = typed[*server.Sublist](account, "sl")
	Generation     = typed[uint64](Sublist.of, "genid")
)

// Fields of the result of a match, and of a subscription.
var (
	PlainMatches = find(matches, "psubs", is(reflect.SliceOf(subscription)))
	GroupMatches = find(matches, "qsubs", is(reflect.SliceOf(reflect.SliceOf(subscription))))

	Subject = typed[[]byte](subscription, "subject")
	Client  = find(subscription, "client", isClient)
)

// Fields of a client, of its route and of its permissions. Lock guards those of the client, except for the atomic InMessages and InBytes.
var (
	Lock             = typed[sync.RWMutex](client, "mu")
	Conn             = typed[net.Conn](client, "nc")
	InMessages       = typed[int64](client, "stats.inMsgs")
	InBytes          = typed[int64](client, "stats.inBytes")
	OutBytes         = typed[int64](client, "stats.outBytes")
	Queued           = typed[int64](client, "out.pb")
	MaxQueued        = typed[int64](client, "out.mp")
	WriteDeadline    = typed[time.Duration](client, "out.wdl")
	MaxSubscriptions = typed[int32](client, "msubs")
	Subscriptions    = find(client, "subs", is(reflect.MapOf(reflect.TypeFor[string](), subscription)))
	Route            = find(client, "route", isPointer)
	Permissions      = find(client, "perms", isPointer)

	RemoteName          = typed[string](Route.of, "remoteName")
	PermissionCache     = typed[sync.Map](Permissions.of, "pcache")
	PermissionCacheSize = typed[int32](Permissions.of, "pcsz")
)
