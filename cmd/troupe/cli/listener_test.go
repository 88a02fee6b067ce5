package cli

import (
	"fmt"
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

func TestOtherProgramAtTheDefaultAddressGetsNoCredentials(t *testing.T) {
	t.Parallel()
	// A node behind a published port does not name its cluster to a stranger.
	for health, isNode := range map[string]bool{"ok\n": true, "<html>": false, "": false} {
		var sent atomic.Bool
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			switch {
			case q.URL.Path == "/healthz" && health != "":
				fmt.Fprint(w, health)
			case q.Header.Get("Authorization") == "":
				w.WriteHeader(http.StatusUnauthorized)
			default:
				sent.Store(true)
				fmt.Fprint(w, `{"scope":{"clusters":{"kafka-cluster":"ours"}}}`)
			}
		}))
		o := Operator{HTTP: server.URL}
		o.Resolved, o.Timeout = &Access{User: "ann", Password: "secret"}, hangAfter
		o.Bootstrap, o.KnownCluster, o.Listener.Exact = server.Listener.Addr().String(), "ours", true
		err := o.findListener(t.Context())
		server.Close()
		if sent.Load() != isNode || (err == nil) != isNode {
			t.Errorf("health %q: got credentials sent: %t and error %v, want credentials and success: %t", health, sent.Load(), err, isNode)
		}
	}
}

// hangAfter is a time that only a hang reaches.
const hangAfter = 2 * time.Minute
