package registry

import (
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/configs"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/quota"
	"github.com/troupe/troupe/gateway/schema/catalog"
)

// Options configure a Registry.
type Options struct {
	Store *Store
	// Authority decides what clients may do, and Client returns who sent a request. A nil Authority allows everything.
	Authority *auth.Authority
	Client    func(*http.Request) *auth.Client
	// Audit logs changes. It may be nil.
	Audit *audit.Log
	// Quotas may be nil. Clock times their delays, and defaults to the machine's.
	Quotas *quota.Quotas
	Clock  clock.Clock
	// Limits returns max.schema.subjects, max.schema.versions and max.schema.memory. 0 is no limit, and so is a nil function.
	Limits func() (subjects, versions, memory int)
	// Shares returns how these limits are divided among prefixes. It may be nil.
	Shares func() configs.StateShares
	// Server describes the node. It may be nil.
	Server func() Server
}

// Registry serves the schema registry's API. It is safe for concurrent use.
type Registry struct {
	o      Options
	store  *Store
	routes *http.ServeMux
	// registered is for Register.
	registered registered
	// rulesDue is when CheckPlainText next reads what other nodes have registered.
	rulesDue atomic.Pointer[time.Time]
	sieve    catalog.Sieve
}

// Roots are the first parts of the paths that a Registry serves.
var Roots = []string{"subjects", "schemas", "compatibility", "config", "mode", "contexts", "v1",
	"associations", "exporters", "dek-registry"}

// New returns a registry. It reads the topic when the first request arrives.
func New(o Options) *Registry {
	if o.Clock == nil {
		o.Clock = clock.System()
	}
	if o.Server == nil {
		o.Server = func() Server { return Server{} }
	}
	r := &Registry{o: o, store: o.Store, routes: http.NewServeMux()}
	for _, route := range []struct {
		pattern    string
		answer     func(*request) (any, error)
		parameters string
	}{
		{"GET /subjects", r.listSubjects, "subjectPrefix deleted deletedOnly deleted_only offset limit"},
		{"POST /subjects/{subject}", r.findSchema, "normalize deleted format"},
		{"DELETE /subjects/{subject}", r.deleteSubject, "permanent"},
		{"GET /subjects/{subject}/metadata", r.findByMetadata, "key value deleted format"},
		{"GET /subjects/{subject}/versions", r.listVersions, "deleted deletedOnly deleted_only deletedAsNegative offset limit"},
		{"POST /subjects/{subject}/versions", r.register, "normalize format force"},
		{"GET /subjects/{subject}/versions/{version}", r.getVersion, "deleted format referenceFormat rulesOnly"},
		{"DELETE /subjects/{subject}/versions/{version}", r.deleteVersion, "permanent"},
		{"GET /subjects/{subject}/versions/{version}/schema", r.getVersionText, "deleted format"},
		{"GET /subjects/{subject}/versions/{version}/referencedby", r.listUsers, "deleted offset limit"},
		{"GET /schemas", r.listSchemas, "subjectPrefix deleted latestOnly ruleType offset limit"},
		{"GET /schemas/types", r.listTypes, ""},
		{"GET /schemas/ids/{id}", r.getSchema, "subject format referenceFormat fetchMaxId"},
		{"GET /schemas/ids/{id}/schema", r.getSchemaText, "subject format"},
		{"GET /schemas/ids/{id}/subjects", r.listSubjectsOfID, "subject deleted offset limit"},
		{"GET /schemas/ids/{id}/versions", r.listVersionsOfID, "subject deleted offset limit"},
		{"GET /schemas/guids/{guid}", r.getSchemaOfGUID, "format"},
		{"GET /schemas/guids/{guid}/ids", r.listIDsOfGUID, ""},
		{"POST /compatibility/subjects/{subject}/versions", r.checkSubject, "verbose normalize"},
		{"POST /compatibility/subjects/{subject}/versions/{version}", r.checkVersion, "verbose normalize"},
		{"GET /config", r.getConfig, "defaultToGlobal"},
		{"PUT /config", r.setConfig, ""},
		{"DELETE /config", r.removeConfig, ""},
		{"GET /config/{subject}", r.getConfig, "defaultToGlobal"},
		{"PUT /config/{subject}", r.setConfig, ""},
		{"DELETE /config/{subject}", r.removeConfig, ""},
		{"GET /mode", r.getMode, "defaultToGlobal"},
		{"PUT /mode", r.setMode, "force"},
		{"DELETE /mode", r.removeMode, "recursive"},
		{"GET /mode/{subject}", r.getMode, "defaultToGlobal"},
		{"PUT /mode/{subject}", r.setMode, "force"},
		{"DELETE /mode/{subject}", r.removeMode, "recursive"},
		{"GET /contexts", r.listContexts, "contextPrefix offset limit"},
		{"DELETE /contexts/{context}", r.deleteContext, ""},
		{"GET /v1/metadata/id", r.getServerID, ""},
		{"GET /v1/metadata/version", r.getServerVersion, ""},
	} {
		r.routes.HandleFunc(route.pattern, r.handle(route.answer, strings.Fields(route.parameters)))
	}
	r.routes.HandleFunc("/contexts/{context}", notFound) // or it is redirected to itself
	r.routes.HandleFunc("/contexts/{context}/", r.inContext)
	return r
}

// ServeHTTP implements http.Handler.
func (r *Registry) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	if path := q.URL.EscapedPath(); path != "/" && strings.HasSuffix(path, "/") {
		q = withPath(q, strings.TrimSuffix(path, "/"))
	}
	if _, pattern := r.routes.Handler(q); pattern == "" {
		notFound(w, q)
		return
	}
	r.routes.ServeHTTP(w, q)
}

// withPath returns a request for another path, which is escaped.
func withPath(q *http.Request, path string) *http.Request {
	other := q.Clone(q.Context())
	u, err := q.URL.Parse(path)
	if err != nil { // it is a part of a path that was parsed
		return q
	}
	u.RawQuery = q.URL.RawQuery
	other.URL = u
	return other
}

func (r *Registry) handle(answer func(*request) (any, error), parameters []string) http.HandlerFunc {
	return func(w http.ResponseWriter, from *http.Request) {
		q := &request{Request: from, work: r.newWork(from.Context(), r.o.Client(from)), writer: w, context: contextOf(from)}
		if err := q.throttle(); err != nil {
			reply(w, err)
			return
		}
		defer q.chargeQuotas()
		q.readQuery(parameters)
		v, err := answer(q)
		if err == nil && q.reads != nil {
			err = q.stillNeed(rights.ReadSubject, *q.reads)
		}
		if err != nil {
			q.memory.ShrinkTo(0)
			q.auditFailure(err)
			v = errorOf(q.doubtNotFound(err))
		}
		q.sent = reply(w, v)
	}
}
