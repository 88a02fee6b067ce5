package http

import (
	"net/http"

	"github.com/troupe/troupe/gateway/budget"
)

// strangersBytes is the budget of all requests that would need credentials for anything but probes, metrics and logging in.
const strangersBytes = 16 << 20

// withReservation gives each request an empty reservation of its principal (budget.FromContext), which lasts until its handler returns.
// Strangers hold nothing of the node's budget.
func (a *access) withReservation(memory *budget.Budget, next http.Handler) http.Handler {
	strangers := budget.New(strangersBytes)
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		from := memory
		if a.isStranger(q) {
			from = strangers
		}
		reserved := from.For(clientOf(q).Principal)
		defer reserved.Release()
		next.ServeHTTP(w, q.WithContext(budget.NewContext(q.Context(), &reserved)))
	})
}
