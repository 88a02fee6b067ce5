package cli

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	httpapi "github.com/troupe/troupe/gateway/http"
)

func TestListenerOfAnotherClusterGetsNoCredentials(t *testing.T) {
	t.Parallel()
	var sent atomic.Bool
	for _, id := range []string{"other", ""} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			sent.CompareAndSwap(false, q.Header.Get("Authorization") != "")
			w.Header().Set(httpapi.ClusterHeader, id)
			w.WriteHeader(http.StatusUnauthorized)
		}))
		var o Operator
		o.Resolved, o.Timeout = &Access{User: "ann", Password: "secret"}, hangAfter
		got, err := o.clusterAt(t.Context(), server.URL, hangAfter, id != "")
		if server.Close(); got != id || err != nil || sent.Load() {
			t.Errorf("got cluster %q, %v and credentials sent: %t, want %q and none", got, err, sent.Load(), id)
		}
	}
}

// hangAfter is a time that only a hang reaches.
const hangAfter = 2 * time.Minute
