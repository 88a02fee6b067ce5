package http

import (
	"context"
	"net/http"
)

// unlessStale rejects requests while the node's users and ACLs are stale, and ends those in progress. Probes and metrics are exempt,
// since they tell operators of it.
func (a *access) unlessStale(answer http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		current := a.authority.UntilStale()
		switch {
		case current.Done() == nil || isProbe(q) || q.URL.Path == "/metrics":
			answer.ServeHTTP(w, q)
		case current.Err() != nil:
			replyUnavailable(w, q, context.Cause(current).Error())
		default:
			ctx, cancel := context.WithCancel(q.Context())
			defer cancel()
			defer context.AfterFunc(current, cancel)()
			answer.ServeHTTP(w, q.WithContext(ctx))
		}
	})
}
