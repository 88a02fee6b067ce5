package http

import (
	"net/http"
	"net/netip"
	"strconv"
	"strings"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/audit"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/http/session"
)

// The log says what people do over HTTP: a line for each request for a change, for each download, and one when somebody begins to read
// the records of a topic, with the principal, the address, the request and the status of the answer. What a request has changed is a line
// of gateway/audit. Programs that use the REST API or the schema registry appear only there, and when they are denied something
// (gateway/auth).

// maxRequestBytes is how much of a path is logged.
const maxRequestBytes = 256

// requestLog logs requests.
type requestLog struct {
	log     zerolog.Logger
	changes *audit.Log
	limiter *audit.Limiter
}

func newRequestLog(log zerolog.Logger, changes *audit.Log, c clock.Clock) *requestLog {
	return &requestLog{log, changes, audit.NewLimiter(c, func(principal auth.Principal, address netip.Addr, omitted int) {
		log.Warn().Stringer("principal", principal).Stringer("client", address).Int("requests", omitted).
			Msg("more requests over HTTP than the log takes from one client in a minute")
	})}
}

// kinds of requests in the log.
const (
	auditNothing  = ""
	auditRead     = "records are read over HTTP"
	auditDownload = "records are downloaded over HTTP"
	auditChange   = "a change is requested over HTTP"
)

// kindOf returns what the log says of a request.
func kindOf(q *http.Request) string {
	path := q.URL.Path
	console := strings.HasPrefix(path, "/console/api/")
	switch q.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions:
		_, ofTopic, _ := strings.Cut(strings.TrimPrefix(path, "/console/api/topics/"), "/")
		switch {
		case console && (ofTopic == "download" || strings.HasPrefix(ofTopic, "messages/") && strings.HasSuffix(ofTopic, "/value")):
			return auditDownload
		case console && (ofTopic == "messages" || strings.HasPrefix(ofTopic, "messages/")),
			ofBrowser(q) && (strings.HasPrefix(path, "/events/") || strings.HasPrefix(path, "/consumers/")):
			return auditRead
		}
		return auditNothing
	}
	if !session.Handles(path) && (console || ofBrowser(q) || strings.HasPrefix(path, "/admin/")) {
		return auditChange
	}
	return auditNothing
}

// record logs requests as soon as their answers begin. The answer to a change waits for its lines, including the handler's.
func (a *requestLog) record(answer http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		kind := kindOf(q)
		if kind == auditNothing {
			answer.ServeHTTP(w, q)
			return
		}
		recorded := &recordedAnswer{ResponseWriter: w, begun: func(status int) { a.add(kind, q, status) }}
		defer recorded.begin(http.StatusOK)
		answer.ServeHTTP(recorded, q)
	})
}

func (a *requestLog) add(kind string, q *http.Request, status int) {
	c := clientOf(q)
	request := q.Method + " " + q.URL.EscapedPath()
	request = request[:min(len(request), maxRequestBytes)]
	once := ""
	if kind == auditRead { // reading the same records again is not worth a line
		once = request + " " + strconv.Itoa(status)
	}
	if a.limiter.Admit(c, once) {
		a.log.Info().Stringer("principal", c.Principal).Stringer("client", c.Address).Str("request", request).Int("status", status).
			Msg(kind)
	}
	if kind == auditChange {
		a.changes.Wait()
	}
}

// recordedAnswer reports the status of an answer when it begins.
type recordedAnswer struct {
	http.ResponseWriter
	begun func(status int) // nil afterwards
}

func (r *recordedAnswer) begin(status int) {
	if begun := r.begun; begun != nil {
		r.begun = nil
		begun(status)
	}
}

func (r *recordedAnswer) WriteHeader(status int) {
	r.begin(status)
	r.ResponseWriter.WriteHeader(status)
}

func (r *recordedAnswer) Write(b []byte) (int, error) {
	r.begin(http.StatusOK)
	return r.ResponseWriter.Write(b)
}

// Unwrap is for http.ResponseController.
func (r *recordedAnswer) Unwrap() http.ResponseWriter { return r.ResponseWriter }
