package http

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/unverified"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/ops/adminapi"
)

// guarded returns the authority of a node whose Kafka clients have to authenticate.
func guarded(t *testing.T, mode auth.Mode) *auth.Authority {
	t.Helper()
	a, err := auth.New(auth.Options{Image: metadatatest.New(t).Image, Guarded: true, Clock: clock.System(), Static: map[string]string{
		"authorizer.mode": string(mode), "super.users": "User:ann", "sasl.jaas.config": `PlainLoginModule required user_ann="secret";`}})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func fromLoopback(handler http.Handler, header ...string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		q.RemoteAddr = "127.0.0.1:1"
		for _, name := range header {
			q.Header.Set(name, "10.0.0.1")
		}
		handler.ServeHTTP(w, q)
	})
}

func TestLoopbackIsNoCredential(t *testing.T) {
	for _, mode := range []auth.Mode{auth.Off, auth.Record, auth.On} {
		c := newController(t)
		o := allEnabled(guarded(t, mode), c)
		for _, r := range routes(o, &access{}) {
			if !strings.Contains(r.pattern, "/admin/") && !strings.Contains(r.pattern, "/debug/") {
				continue
			}
			handler := fromLoopback(newHandler(o))
			if r.recovers { // open to this machine while the users are unknown
				handler = fromLoopback(newHandler(o), "X-Forwarded-For")
			}
			if got := visit(handler, r, false, "orders", `{"topic":"copy"}`); got.Code != http.StatusUnauthorized {
				t.Errorf("mode %s, %s: got %d %s, want 401", mode, r.pattern, got.Code, got.Body)
			}
		}
		if got := visit(newHandler(o), route{pattern: "GET /admin/nodes"}, true, "", ""); got.Code != http.StatusOK {
			t.Errorf("mode %s, with credentials: got %d %s, want 200", mode, got.Code, got.Body)
		}
	}
}

func TestStrangersHoldNeitherMemoryNorConnections(t *testing.T) {
	for _, mode := range []auth.Mode{auth.Off, auth.Record, auth.On} {
		for _, authenticated := range []bool{false, true} {
			rights, memory, held := newAccess(Options{Authority: guarded(t, mode)}), budget.New(1<<20), 0
			handler := rights.login(rights.withReservation(memory, http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
				reserve(q, 100)
				held = memory.InUse()
			})))
			conn := &boundConn{connections: unverified.New(1, 1)}
			conn.waiting = conn.connections.Add(auth.Client{}.Address, func() {})
			q := httptest.NewRequestWithContext(context.WithValue(t.Context(), connKey{}, conn), "GET", "/healthz", nil)
			if authenticated {
				q.SetBasicAuth("ann", "secret")
			}
			handler.ServeHTTP(httptest.NewRecorder(), q)
			if kept := conn.connections.Len() == 0; kept != authenticated || held > 0 != authenticated {
				t.Errorf("mode %s: got %d bytes of the budget, connection kept: %v; want both: %v", mode, held, kept, authenticated)
			}
		}
	}
}

func TestTLSCanBeRequiredOfAllButProbes(t *testing.T) {
	o := allEnabled(guarded(t, auth.On), newController(t))
	o.RequireTLS, o.Limitations = true, func() []string { return []string{"a detail"} }
	handler := newHandler(o)
	for _, r := range append(routes(o, &access{}), route{pattern: "GET /subjects"}) {
		want := http.StatusForbidden
		if r.pattern == "GET /healthz" || r.pattern == "GET /readyz" {
			want = http.StatusOK
		}
		if got := visit(handler, r, true, "orders", ""); got.Code != want || strings.Contains(got.Body.String(), "a detail") {
			t.Errorf("%s without TLS: got %d %s, want %d and the password ignored", r.pattern, got.Code, got.Body, want)
		}
	}
	q, w := httptest.NewRequest("GET", "/readyz", nil), httptest.NewRecorder()
	q.TLS = &tls.ConnectionState{}
	q.SetBasicAuth("ann", "secret")
	if handler.ServeHTTP(w, q); !strings.Contains(w.Body.String(), "a detail") {
		t.Errorf("with TLS: got %d %s, want the details", w.Code, w.Body)
	}
}

func TestProfilesHideTheCommandLine(t *testing.T) {
	if got := visit(profiles(), route{pattern: "/debug/pprof/cmdline"}, false, "", "").Body.String(); got != os.Args[0] {
		t.Errorf("got %q, want only %q", got, os.Args[0])
	}
}

func TestResponsesAreReservedBeforeTheyAreMade(t *testing.T) {
	const size = 100_000
	memory, before := budget.New(10*size), 0
	handler := newAccess(Options{}).withReservation(memory, newBounded(1, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		before = memory.InUse()
		_, _ = w.Write(make([]byte, size))
	})))
	visit(handler, route{pattern: "/metrics"}, false, "", "")
	if got := visit(handler, route{pattern: "/metrics"}, false, "", "").Body.Len(); got != size || before < size || memory.InUse() != 0 {
		t.Errorf("got %d bytes, with %d reserved before and %d afterwards; want %d, as many, and 0", got, before, memory.InUse(), size)
	}
}

func TestForkBodiesExpandWithinTheirReservation(t *testing.T) {
	var configs strings.Builder
	for i := range 20_000 {
		fmt.Fprintf(&configs, `"%s":"",`, strconv.FormatInt(int64(i), 36))
	}
	for _, body := range []string{`{"configs":{` + configs.String() + `"":""}}`, `{"ends":[` + strings.Repeat("0,", 100_000) + `0]}`} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := json.NewDecoder(strings.NewReader(body)).Decode(new(adminapi.Fork))
		runtime.ReadMemStats(&after)
		if got := int(after.TotalAlloc-before.TotalAlloc) / len(body); got >= bodyExpansion || err != nil {
			t.Errorf("%.12s: got a factor of %d, %v, want less than %d", body, got, err, bodyExpansion)
		}
	}
}
