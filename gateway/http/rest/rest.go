package rest

import (
	"net/http"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/activity"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/http/guard"
	"github.com/troupe/troupe/gateway/http/input"
	"github.com/troupe/troupe/gateway/http/registry/serde"
)

// Options configure an API.
type Options struct {
	// Broker returns the broker, or nil while the node is starting.
	Broker func() *broker.Broker
	// Schemas converts keys and values with schemas. Nil disables the formats that have them.
	Schemas *serde.Serde
	// Client returns who sent a request.
	Client func(*http.Request) *auth.Client
	// Activity counts what clients do, and Usage returns what does so for the connection of a request. Both may be nil.
	Activity *activity.Monitor
	Usage    func(*http.Request) *activity.Connection
	// Authority decides what clients may do. Nil allows everything.
	Authority *auth.Authority
	// Memory is the budget to which the reservations of requests belong. Nil has no limit.
	Memory *budget.Budget
	Clock  clock.Clock
	Log    zerolog.Logger
}

// API serves the REST API. It is safe for concurrent use.
type API struct {
	o      Options
	routes *http.ServeMux
	guard  *guard.Guard
	// consumers are those that clients have created at this node.
	consumers consumers
	// following has a slot for each partition that a request for events reads, and polling for each that a consumer with assigned
	// partitions reads.
	following, polling *budget.Budget
}

// Roots are the first parts of the paths that an API serves.
var Roots = []string{"brokers", "topics", "events", "consumers", "queues", "openapi.json"}

// New returns an API.
func New(o Options) *API {
	a := &API{
		o: o, routes: http.NewServeMux(), guard: guard.New(o.Authority, o.Memory, o.Clock),
		consumers: consumers{slots: budget.New(2 * maxConsumers), memory: budget.New(2 * maxKeptBytes)},
		following: budget.New(2 * maxFollowing), polling: budget.New(2 * maxPolling),
	}
	o.Authority.OnChange(func() { o.Clock.AfterFunc(0, a.consumers.excludeDenied) })
	for _, r := range a.table() {
		a.routes.HandleFunc(r.pattern, a.handle(r))
	}
	return a
}

// ServeHTTP implements http.Handler.
func (a *API) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	if strings.HasSuffix(q.URL.EscapedPath(), "/") { // the REST Proxy takes each path with a trailing slash, too
		q = q.Clone(q.Context())
		q.URL.Path, q.URL.RawPath = strings.TrimSuffix(q.URL.Path, "/"), strings.TrimSuffix(q.URL.RawPath, "/")
	}
	if _, pattern := a.routes.Handler(q); pattern == "" {
		replyError(w, fail(http.StatusNotFound, "there is no %s %s in the REST API", q.Method, q.URL.Path))
		return
	}
	a.routes.ServeHTTP(w, q)
}

func (a *API) handle(r route) http.HandlerFunc {
	known, publishes := queryNames(r.pattern), isPublish(r.pattern)
	return func(plain http.ResponseWriter, hq *http.Request) {
		client := a.o.Client(hq)
		w := a.guard.Begin(plain, hq, client)
		defer w.End()
		q := &request{Request: w.Request, api: a, call: w, client: client}
		if a.o.Broker() == nil {
			replyError(w, fail(codeRetriable, "the node is starting: try again"))
			return
		}
		if hq.ContentLength == 0 {
			w.AllowWaiting() // all of the request is there
		}
		var err error
		if q.answerType, err = negotiate(hq.Header.Values("Accept"), r.answers); err != nil {
			replyError(w, errorOf(err, q.client))
			return
		}
		checked := hq.URL
		if publishes && checked.RawQuery != "" {
			checked = q.wellFormedURL(known)
		}
		if err := input.CheckQuery(w.Header(), checked, known...); err != nil {
			replyError(w, fail(http.StatusUnprocessableEntity, "%v", err))
			return
		}
		if r.body == nil && hq.ContentLength > int64(len("{}")) {
			q.warn("ignored the body: this request takes none")
		}
		v, err := r.answer(q)
		q.countFailure(err)
		if err != nil && errorOf(err, q.client).Code == codeNoConsumer {
			q.reportMisrouted()
		}
		switch {
		case err != nil && q.begun:
			panic(http.ErrAbortHandler) // so that the client does not take the response for complete
		case err != nil:
			replyError(w, errorOf(w.Cause(err), q.client))
		case v == streamed{}:
		case v == nil:
			w.WriteHeader(http.StatusNoContent)
		default:
			reply(w, q.answerType, http.StatusOK, v)
		}
	}
}

// streamed is the result of a handler that has sent its answer itself.
type streamed struct{}

// route is a request that the API answers. The table of rights in the package's documentation is made from all of them.
type route struct {
	// pattern is that of http.ServeMux.
	pattern string
	// rights says what the client needs.
	rights string
	// answers are the content types of answers, the preferred one first.
	answers []string
	// body and result are values of the types that the bodies of requests and answers have, nil if there are none.
	body, result any
	answer       func(*request) (any, error)
}

// table returns all routes.
func (a *API) table() []route {
	own := route{"GET /openapi.json", "nothing", []string{typeJSON}, nil, OpenAPI{}, describeAPI}
	return append(slices.Concat(metadataRoutes, delayedRoutes, produceRoutes, eventRoutes, lookupRoutes, consumeRoutes, assignRoutes,
		queueRoutes), own)
}
