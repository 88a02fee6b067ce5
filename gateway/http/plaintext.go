package http

import "net/http"

// isProbe reports whether a request is a liveness or readiness probe.
func isProbe(q *http.Request) bool { return q.URL.Path == "/healthz" || q.URL.Path == "/readyz" }

// requireTLS rejects requests without TLS, except for probes. Their credentials are ignored, so that none is ever accepted in plain text.
func requireTLS(answer http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		switch {
		case q.TLS != nil:
			answer.ServeHTTP(w, q)
		case isProbe(q):
			anonymous := q.Clone(q.Context())
			anonymous.Header.Del("Authorization")
			anonymous.Header.Del("Cookie")
			answer.ServeHTTP(w, anonymous)
		default:
			forbid(w, q, http.StatusForbidden, "this listener requires TLS (--http-tls require): use https://, or give troupe --tls-ca")
		}
	})
}
