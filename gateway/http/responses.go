package http

import (
	"bytes"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/gateway/budget"
)

// maxWriteTime is how long a client may take to read a response of /metrics or /admin. Then its connection is closed.
const maxWriteTime = 30 * time.Second

// reserve raises the reservation of a request to n bytes. It returns false if the request has ended first.
func reserve(q *http.Request, n int) bool {
	reserved := budget.FromContext(q.Context())
	return n <= reserved.Held() || reserved.Grow(q.Context().Done(), n-reserved.Held())
}

// limitWriting starts maxWriteTime.
func limitWriting(w http.ResponseWriter) {
	_ = http.NewResponseController(w).SetWriteDeadline(clock.System().Now().Add(maxWriteTime)) // fails if the connection is closed
}

// bounded serves a route whose response grows with the cluster's state, and is not known before it is made. A request first reserves as
// much as the route's largest response has taken. Few responses are made at a time, each into a buffer, so that a slow reader holds
// its bytes and nothing else.
type bounded struct {
	answer  http.Handler
	slots   chan struct{}
	largest atomic.Int64
}

// newBounded returns a handler that runs answer for at most parallel requests at a time.
func newBounded(parallel int, answer http.Handler) http.Handler {
	return &bounded{answer: answer, slots: make(chan struct{}, parallel)}
}

func (b *bounded) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	made := &bufferedResponse{header: w.Header(), status: http.StatusOK}
	if !reserve(q, int(b.largest.Load())) || !b.render(made, q) || !reserve(q, made.body.Cap()) {
		clear(w.Header())
		reply(w, http.StatusServiceUnavailable, Failure{Error: "the request has ended while it waited for its turn; try again"})
		return
	}
	budget.FromContext(q.Context()).Shrink(made.body.Cap())
	limitWriting(w)
	w.WriteHeader(made.status)
	_, _ = w.Write(made.body.Bytes()) // fails only if the client is gone
}

// render makes a response. It returns false if the request has ended first.
func (b *bounded) render(into *bufferedResponse, q *http.Request) bool {
	select {
	case b.slots <- struct{}{}:
		defer func() { <-b.slots }()
	case <-q.Context().Done():
		return false
	}
	b.answer.ServeHTTP(into, q)
	if size := int64(into.body.Cap()); size > b.largest.Load() {
		b.largest.Store(size) // an estimate, so a lost update does no harm
	}
	return true
}

type bufferedResponse struct {
	header http.Header
	status int
	body   bytes.Buffer
}

func (r *bufferedResponse) Header() http.Header         { return r.header }
func (r *bufferedResponse) WriteHeader(status int)      { r.status = status }
func (r *bufferedResponse) Write(b []byte) (int, error) { return r.body.Write(b) }
