package http

import (
	"io"
	"net/http"
	"strings"

	"github.com/troupe/troupe/gateway/http/rest"
)

// keepEventSources replaces the 503 for a stream that is resumed by a stream that ends at once. A browser's EventSource connects again
// after that, but never after an error status. It surrounds all handlers, since several of them find a node unavailable.
func keepEventSources(answer http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if rest.ResumesStream(q) {
			w = &resumedStream{ResponseWriter: w}
		}
		answer.ServeHTTP(w, q)
	})
}

// resumedStream is the response to such a request.
type resumedStream struct {
	http.ResponseWriter
	unavailable bool
}

func (w *resumedStream) WriteHeader(status int) {
	if w.unavailable = status == http.StatusServiceUnavailable; !w.unavailable {
		w.ResponseWriter.WriteHeader(status)
		return
	}
	rest.SetStreamHeaders(w.Header())
	w.ResponseWriter.WriteHeader(http.StatusOK)
	// No empty line follows. That would dispatch an event without an id, at which some clients forget the last one.
	_, _ = io.WriteString(w.ResponseWriter, "retry: 1000\n") // fails only if the client is gone
}

// Write turns the error into a comment.
func (w *resumedStream) Write(p []byte) (int, error) {
	if !w.unavailable {
		return w.ResponseWriter.Write(p)
	}
	_, err := io.WriteString(w.ResponseWriter, ": "+strings.Join(strings.Fields(string(p)), " ")+"\n")
	return len(p), err
}

// Unwrap is for http.ResponseController.
func (w *resumedStream) Unwrap() http.ResponseWriter { return w.ResponseWriter }
