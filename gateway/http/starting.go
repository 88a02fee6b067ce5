package http

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/troupe/troupe/gateway/http/console"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/http/rest"
)

// The listener is served from the beginning of a start, when the node knows neither users nor sessions nor ACLs. Clients don't retry 401
// and 403, so a starting node responds with 503 wherever it would reject or deny a request.

const startingText = "the node is starting: try again, or use another node"

// codeRetriable is the REST Proxy's code for a request that may succeed later.
const codeRetriable = 50003

type startingKey struct{}

// unlessStarting rejects the requests to the APIs for clients while the node is starting. That comes before authentication, so that right
// passwords don't count as guesses. Other requests are marked, since the start may end between a check and its response.
// As the outermost handler that responds with 503, it also keeps EventSources from getting that status.
func unlessStarting(starting func() bool, answer http.Handler) http.Handler {
	return keepEventSources(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if starting == nil || !starting() {
			answer.ServeHTTP(w, q)
			return
		}
		root, _, _ := strings.Cut(strings.TrimPrefix(q.URL.Path, "/"), "/")
		switch {
		case slices.Contains(rest.Roots, root):
			w.Header().Set("Retry-After", "1")
			reply(w, http.StatusServiceUnavailable, rest.Error{Code: codeRetriable, Message: startingText})
		case slices.Contains(registry.Roots, root) || strings.HasPrefix(q.URL.Path, console.Root+"api/"):
			replyUnavailable(w, q, startingText)
		default:
			answer.ServeHTTP(w, q.WithContext(context.WithValue(q.Context(), startingKey{}, true)))
		}
	}))
}

// duringStart reports whether a request has arrived while the node was starting.
func duringStart(q *http.Request) bool { return q.Context().Value(startingKey{}) != nil }

// replyUnavailable tells a client to send its request again.
func replyUnavailable(w http.ResponseWriter, q *http.Request, reason string) {
	w.Header().Set("Retry-After", "1")
	forbid(w, q, http.StatusServiceUnavailable, reason)
}
