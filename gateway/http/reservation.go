package http

import (
	"net/http"

	"github.com/troupe/troupe/gateway/budget"
)

// withReservation gives each request an empty reservation of its principal (budget.FromContext), which lasts until its handler returns.
func withReservation(memory *budget.Budget, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		reserved := memory.For(clientOf(q).Principal)
		defer reserved.Release()
		next.ServeHTTP(w, q.WithContext(budget.NewContext(q.Context(), &reserved)))
	})
}
