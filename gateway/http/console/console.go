package console

import (
	"net/http"
	"slices"
	"sync/atomic"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/http/console/search"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/http/registry/serde"
	"github.com/troupe/troupe/gateway/kafka/inprocess"
	"github.com/troupe/troupe/gateway/mirror/linkapi"
	"github.com/troupe/troupe/gateway/ops/clusterhealth"
	"github.com/troupe/troupe/gateway/ops/redrive"
)

// Options configure a Console.
type Options struct {
	// Kafka and Admin return what requests are sent through, or nil while the node is starting.
	Kafka func() *inprocess.Dialer
	Admin func() *admin.Client
	// Broker returns the broker, or nil while the node is starting.
	Broker func() *broker.Broker
	// Listeners returns how clients connect to this node.
	Listeners func() Listeners
	// Faults returns those of the cluster. It may be nil.
	Faults func(sees func(topic string) bool) []clusterhealth.Fault
	// Client returns who sent a request.
	Client func(*http.Request) *auth.Client
	// Authority decides what clients may do. Nil allows everything.
	Authority *auth.Authority
	// Schemas is the schema registry, or nil if there is none.
	Schemas *registry.Registry
	// Administers returns why a request may not change what only the requests below /admin change otherwise, or nil.
	Administers func(*http.Request) error
	// Links returns the manager of the cluster links, or nil while the node is starting.
	Links func() linkapi.Manager
	// Redrive sends the dead letters of share groups back.
	Redrive *redrive.Sender
	// Serde decodes keys and values by their schemas. It is nil if there is no schema registry.
	Serde *serde.Serde
	// Memory is the budget to which the reservations of requests belong. Nil has no limit.
	Memory *budget.Budget
	Clock  clock.Clock
	Log    zerolog.Logger
}

// Console serves the pages and their API.
type Console struct {
	o      Options
	routes *http.ServeMux
	guard  *guard.Guard
	// searches is what the searches of all users share.
	searches *search.Limits
	// peakGroups is the length of the longest list of groups so far.
	peakGroups atomic.Int64
}

// Root is the path below which a Console serves everything.
const Root = "/console/"

// New returns a Console.
func New(o Options) *Console {
	c := &Console{o: o, routes: http.NewServeMux(), guard: guard.New(o.Authority, o.Memory, o.Clock), searches: search.NewLimits(o.Memory)}
	for _, r := range routes() {
		c.routes.HandleFunc(r.method()+" "+Root+"api/"+r.path(), c.handle(r))
	}
	c.routes.HandleFunc(Root+"api/", func(w http.ResponseWriter, q *http.Request) {
		replyError(w, fail(http.StatusNotFound, "there is no %s %s", q.Method, q.URL.Path))
	})
	c.routes.HandleFunc(Root, serveAsset)
	return c
}

// ServeHTTP implements http.Handler.
func (c *Console) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	secure(w.Header())
	c.routes.ServeHTTP(w, q)
}

// route is a request of the pages.
type route struct {
	// pattern is METHOD PATH, below /console/api/.
	pattern string
	// answer returns the value to send as JSON, nil for none.
	answer func(*request) (any, error)
}

// routes returns all requests that the API answers.
func routes() []route {
	return slices.Concat(clusterRoutes, topRoutes, topicRoutes, messageRoutes, schemaRoutes, accessRoutes, changeRoutes, groupRoutes,
		transactionRoutes, nodeSettingRoutes, reassignmentRoutes, linkRoutes)
}
