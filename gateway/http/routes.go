package http

import (
	"net/http"
	"net/netip"
	"net/url"
	"strings"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/http/console"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/http/registry/serde"
	"github.com/troupe/troupe/gateway/http/rest"
	"github.com/troupe/troupe/gateway/ops/redrive"
)

// route is a request that the endpoint answers. The table in the package's documentation is made from all of them.
type route struct {
	// pattern is that of http.ServeMux.
	pattern string
	// needs are the rights that are checked before answer is called.
	needs []need
	// note completes them, for the documentation. A route needs rights or a note.
	note   string
	answer http.Handler
	// administers means that the request is one of administration.
	administers bool
	// profiles means that the response shows what is in memory.
	profiles bool
	// recovers means that the request may be needed when nobody can log in, since the metadata with the users is lost. Then this
	// machine needs no rights for it, with Options.AnonymousRecovery.
	recovers bool
	// scraped means that the principals in metrics.scrapers need no rights for it.
	scraped bool
}

// need is a rule that the requests of a route have to pass.
type need struct {
	rule *rights.Rule
	// part is the part of the path that names the resource, "" for the cluster.
	part string
}

var (
	describeCluster = need{rule: rights.InspectCluster}
	alterCluster    = need{rule: rights.AdministerCluster}
)

// makeAPIs makes the APIs that are enabled. The handlers of others may use them, too.
func (o *Options) makeAPIs() {
	if o.Schemas != nil {
		o.schemas = registry.New(registry.Options{Store: o.Schemas, Authority: o.Authority, Client: clientOf, Quotas: o.Quotas,
			Clock: o.Clock, Limits: o.SchemaLimits, Shares: o.SchemaShares, Server: o.SchemaServer, Audit: o.Audit})
		o.serde = serde.New(o.schemas)
	}
	if o.Broker == nil {
		return
	}
	clk := o.Clock
	if clk == nil {
		clk = clock.System()
	}
	o.redrive = &redrive.Sender{Broker: o.Broker, Authority: o.Authority}
	o.rest = rest.New(rest.Options{Schemas: o.serde, Client: restClientOf, Authority: o.Authority, Memory: o.Expansion,
		Broker: o.Broker, Clock: clk, Log: o.Log, Activity: o.Activity, Usage: usageOf})
}

// newHandler returns the handler of all enabled routes.
func newHandler(o Options) http.Handler {
	mux, gate := http.NewServeMux(), newAccess(o)
	for _, r := range routes(o, gate) {
		answer := gate.need(r.needs, r.answer)
		if r.scraped {
			answer = gate.scraping(r.answer, answer)
		}
		if r.administers || r.profiles {
			answer = gate.authenticated(answer)
		}
		if r.recovers {
			answer = gate.recovery(o.AnonymousRecovery, r.answer, answer)
		}
		if r.administers {
			answer = gate.guard(o.AdminAnywhere, r.recovers, answer)
		}
		mux.Handle(r.pattern, answer)
	}
	if o.schemas != nil {
		mount(mux, registry.Roots, o.knownHosts(gate.loggedIn(o.counted(o.schemas))))
	}
	if o.rest != nil {
		mount(mux, rest.Roots, o.knownHosts(gate.loggedIn(o.counted(o.rest))))
		mux.Handle("GET /openapi.json", o.knownHosts(o.rest)) // it is the same for every cluster
	}
	if o.Kafka != nil && o.Broker != nil && o.Admin != nil {
		mountConsole(mux, &o, gate)
	}
	requests := newRequestLog(o.Log, o.Audit, gate.clock)
	handler := withinShare(o.Descriptors, gate.withReservation(o.Expansion, mux))
	handler = gate.unlessStale(gate.login(requests.record(handler)))
	handler = o.ownPages(unlessStarting(o.Starting, unlessFull(o.Log, gate.clock, handler)))
	if o.RequireTLS {
		return requireTLS(handler)
	}
	return handler
}

// mountConsole adds the console, to which browsers are led from the root.
func mountConsole(mux *http.ServeMux, o *Options, gate *access) {
	clk := o.Clock
	if clk == nil {
		clk = clock.System()
	}
	pages := console.New(console.Options{
		Kafka: o.Kafka, Admin: o.Admin, Broker: o.Broker, Client: clientOf, Authority: o.Authority,
		Schemas: o.schemas, Serde: o.serde, Memory: o.Expansion, Clock: clk, Log: o.Log, Listeners: o.Listeners, Links: o.linkManager,
		Redrive: o.redrive, Faults: o.Faults,
		Administers: func(q *http.Request) error { return gate.checkAddress(o.AdminAnywhere, q) },
	})
	mux.Handle(console.Root, o.knownHosts(afterLogin(o.Authority, pages)))
	mux.Handle(console.Root+"api/", o.knownHosts(gate.loggedIn(pages)))
	mux.Handle("GET "+console.LoginPath, o.knownHosts(http.HandlerFunc(console.ServeLogin)))
	mux.Handle("GET /{$}", http.RedirectHandler(console.Root, http.StatusFound))
}

// afterLogin leads people to the login page if there is nothing to see without a login.
func afterLogin(authority *auth.Authority, pages http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		client, isPage := clientOf(q), !strings.HasPrefix(q.URL.Path, console.Root+"assets/")
		if isPage && !duringStart(q) && client.Principal == auth.Anonymous && !authority.AdmitsAnonymous(client) {
			to := "/" + strings.TrimPrefix(q.URL.RequestURI(), console.Root)
			http.Redirect(w, q, console.LoginPath+"?"+url.Values{"to": {to}}.Encode(), http.StatusSeeOther)
			return
		}
		pages.ServeHTTP(w, q)
	})
}

// mount passes the requests below some paths to an API that has routes of its own.
func mount(mux *http.ServeMux, roots []string, api http.Handler) {
	for _, root := range roots {
		mux.Handle("/"+root, api)
		mux.Handle("/"+root+"/", api)
	}
}

// ClusterHeader has the id of the node's cluster in responses to GET /healthz from its own machine. With it, a command can tell whether
// a listener is the right one before it sends credentials.
const ClusterHeader = "Troupe-Cluster-Id"

func (o *Options) namingCluster(answer http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if from, err := netip.ParseAddrPort(q.RemoteAddr); err == nil && from.Addr().IsLoopback() && o.SchemaServer != nil {
			w.Header().Set(ClusterHeader, o.SchemaServer().ClusterID)
		}
		answer(w, q)
	})
}

// maxScrapes is how many requests gather the metrics at a time. The others wait.
const maxScrapes = 2

// routes returns all enabled routes.
func routes(o Options, gate *access) []route {
	all := []route{
		{pattern: "GET /healthz", note: "nothing", answer: o.namingCluster(health)},
		{pattern: "GET /readyz", note: "nothing; for details, Describe on cluster", answer: gate.readiness(o)},
		{pattern: "GET /metrics", needs: []need{describeCluster}, note: "or a place in metrics.scrapers", scraped: true,
			answer: newBounded(maxScrapes, gate.metrics(o))},
	}
	for _, r := range gate.sessions.Routes() {
		all = append(all, route{pattern: r.Pattern, note: "nothing", answer: r.Answer})
	}
	if o.Pprof {
		all = append(all, route{pattern: "/debug/pprof/", needs: []need{alterCluster}, profiles: true, answer: profiles()})
	}
	if o.Admin != nil {
		a := &administration{access: gate, client: o.Admin, broker: o.Broker, recoverMetadata: o.RecoverMetadata, verifyLogs: o.VerifyLogs,
			store: o.ObjectStore, links: o.linkManager, redrive: o.redrive, faults: o.Faults, restorer: o.Restorer, audit: o.Audit,
			stopWarnings: o.StopWarnings}
		all = append(all, a.routes()...)
	}
	return all
}
