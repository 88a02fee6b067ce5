package http

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/kafka/inprocess"
)

// startingNode returns the handler of a node that has no metadata yet. Its configs have the super user ann, and bob without ACLs.
func startingNode(t *testing.T) http.Handler {
	t.Helper()
	now := impatient{clock.NewVirtual(start)}
	a, err := auth.New(auth.Options{Image: metadata.Empty, Guarded: true, Clock: now, Log: zerolog.Nop(), Static: map[string]string{
		"super.users": "User:ann", "sasl.jaas.config": `PlainLoginModule required user_ann="secret" user_bob="secret";`}})
	if err != nil {
		t.Fatal(err)
	}
	o := newWorld(t).options
	o.Authority, o.Pprof, o.Schemas = a, true, unusedSchemas()
	o.Starting, o.Ready = func() bool { return true }, func() error { return errors.New("a detail") }
	o.Admin, o.Broker = func() *admin.Client { return nil }, func() *broker.Broker { return nil }
	o.Kafka = func() *inprocess.Dialer { return nil }
	o.makeAPIs()
	return newHandler(o)
}

func TestStartingNodeNeitherRejectsCredentialsNorDenies(t *testing.T) {
	for name, authenticate := range map[string]func(*http.Request){
		"a stored user or a delegation token": func(q *http.Request) { q.SetBasicAuth("carl", "secret") },
		"a user whose ACLs are unknown":       func(q *http.Request) { q.SetBasicAuth("bob", "secret") },
		"a session":                           func(q *http.Request) { q.Header.Set("Cookie", "troupe-session-c=a.1.b") },
		"a client whom ACLs may name":         func(*http.Request) {},
	} {
		for request, want := range map[string]int{
			"GET /subjects": 503, "GET /v1/metadata/id": 503, "GET /topics": 503, "GET /metrics": 503, "GET /admin/nodes": 503,
			"GET /debug/pprof/": 503, "GET /readyz": 503, "GET /console/api/topics": 503, "GET /console/api/session": 503,
			"POST /console/api/login": 503, "POST /console/api/logout": 503, "GET /healthz": 200,
		} {
			method, path, _ := strings.Cut(request, " ")
			q, got := httptest.NewRequest(method, "http://127.0.0.1"+path, nil), httptest.NewRecorder()
			authenticate(q)
			startingNode(t).ServeHTTP(got, q)
			if got.Code != want || want == 503 && !strings.Contains(got.Body.String(), "the node is starting") {
				t.Errorf("%s from %s: got %d %s, want %d, and for 503 that the node is starting", request, name, got.Code, got.Body, want)
			}
		}
	}
}

func TestStartingNodeRefersToItsLogForTheReasonThatItHides(t *testing.T) {
	got := httptest.NewRecorder()
	startingNode(t).ServeHTTP(got, httptest.NewRequest("GET", "http://127.0.0.1/readyz", nil))
	body, want := got.Body.String(), "its log says what it waits for"
	if !strings.Contains(body, want) || strings.Contains(body, "a detail") {
		t.Errorf("got %q, want %q, without the reason", body, want)
	}
}

func TestStartingNodeServesWhatNeedsNoMetadata(t *testing.T) {
	for path, user := range map[string]string{"/metrics": "ann", "/console/topics": ""} {
		q, got := httptest.NewRequest("GET", "http://127.0.0.1"+path, nil), httptest.NewRecorder()
		if user != "" {
			q.SetBasicAuth(user, "secret")
		}
		startingNode(t).ServeHTTP(got, q)
		if got.Code != http.StatusOK {
			t.Errorf("%s: got %d %s, want 200", path, got.Code, got.Body)
		}
	}
}

func TestTokenIsNotRejectedWhileItsProviderIsDown(t *testing.T) {
	o := newWorld(t).options
	o.Authority = enforcingFor(t, map[string]string{"sasl.oauthbearer.jwks.endpoint.url": "file://" + t.TempDir() + "/missing.json"})
	q, got := httptest.NewRequest("GET", "/metrics", nil), httptest.NewRecorder()
	q.Header.Set("Authorization", "Bearer e30.e30.c2ln")
	newHandler(o).ServeHTTP(got, q)
	if got.Code != http.StatusServiceUnavailable {
		t.Errorf("got %d %s, want 503", got.Code, got.Body)
	}
}
