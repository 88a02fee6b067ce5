package http

import (
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/http/session"
)

// The log says what people do over HTTP: a line for each change and download, and one when somebody begins to read the records of a
// topic, with the principal, the address, the request and the status of the answer. Programs that use the REST API or the schema
// registry appear there as Kafka clients do: when they are refused something (gateway/auth).

const (
	// auditPeriod is how long reading the same records again is not worth a line.
	auditPeriod = time.Minute
	// maxAuditLines limits the lines of a client in this time. What exceeds them is counted.
	maxAuditLines = 100
	// maxAudited limits the clients that are told apart. The others share their lines.
	maxAudited = 10_000
	// maxRequestBytes is how much of a path is logged.
	maxRequestBytes = 256
)

// audit logs requests. A client can't flood the log, nor keep those of others out of it.
type audit struct {
	log   zerolog.Logger
	clock clock.Clock

	mu      sync.Mutex
	clients map[audited]*auditedActivity
}

// audited is a client in the log.
type audited struct {
	principal auth.Principal
	address   netip.Addr
}

// auditedActivity is what a client has done in this period.
type auditedActivity struct {
	lines, omitted int
	read           map[string]bool
}

func newAudit(log zerolog.Logger, c clock.Clock) *audit {
	return &audit{log: log, clock: c, clients: map[audited]*auditedActivity{}}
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

// record logs requests as soon as their answers begin.
func (a *audit) record(answer http.Handler) http.Handler {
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

func (a *audit) add(kind string, q *http.Request, status int) {
	c := clientOf(q)
	request := q.Method + " " + q.URL.EscapedPath()
	request = request[:min(len(request), maxRequestBytes)]
	if a.admit(audited{c.Principal, c.Address}, kind, request+" "+strconv.Itoa(status)) {
		a.log.Info().Stringer("principal", c.Principal).Stringer("client", c.Address).Str("request", request).Int("status", status).
			Msg(kind)
	}
}

// admit reports whether a request gets a line.
func (a *audit) admit(client audited, kind, request string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	done := a.clients[client]
	if done == nil && len(a.clients) >= maxAudited {
		client = audited{}
		done = a.clients[client]
	}
	if done == nil {
		done = &auditedActivity{read: map[string]bool{}}
		a.clients[client] = done
		a.clock.AfterFunc(auditPeriod, func() { a.endPeriod(client) })
	}
	if kind == auditRead && done.read[request] {
		return false
	}
	if done.lines == maxAuditLines {
		done.omitted++
		return false
	}
	done.lines++
	if kind == auditRead {
		done.read[request] = true
	}
	return true
}

func (a *audit) endPeriod(client audited) {
	a.mu.Lock()
	omitted := a.clients[client].omitted
	delete(a.clients, client)
	a.mu.Unlock()
	if omitted > 0 {
		a.log.Warn().Stringer("principal", client.principal).Stringer("client", client.address).Int("requests", omitted).
			Msg("more requests over HTTP than the log takes from one client in a minute")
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
