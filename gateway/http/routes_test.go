package http

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
)

// allEnabled are options with which every route exists.
func allEnabled(a *auth.Authority, c *controller) Options {
	return Options{Metrics: prometheus.NewRegistry(), Log: zerolog.Nop(), Authority: a, Pprof: true, AdminAnywhere: true,
		Ready: func() error { return nil }, Admin: func() *admin.Client { return c.client() }}
}

func TestDocumentationListsTheRightsOfEveryRoute(t *testing.T) {
	var table strings.Builder
	for _, r := range routes(allEnabled(nil, newController(t)), &access{}) {
		var words []string
		for _, n := range r.needs {
			words = append(words, auth.OperationName(n.rule.Operation())+" on "+auth.ResourceName(n.rule.Resource()))
		}
		line := strings.Join(words, ", ")
		switch {
		case line == "" && r.note == "":
			t.Errorf("%s needs no right, and has no note that says so", r.pattern)
		case line == "":
			line = r.note
		case r.note != "":
			line += " (" + r.note + ")"
		}
		fmt.Fprintf(&table, "//\t%-56s %s\n", r.pattern, line)
	}
	doc, err := os.ReadFile("doc.go")
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(string(doc), "//\n"+table.String()+"package http") {
		t.Errorf("the table in doc.go is not that of the routes; replace it with\n%s", table.String())
	}
}

// visit sends a request of ann, or of nobody if she does not log in, to the path of a route.
func visit(handler http.Handler, r route, login bool, topic, body string) *httptest.ResponseRecorder {
	method, path, found := strings.Cut(r.pattern, " ")
	if !found {
		method, path = "GET", r.pattern
	}
	path = strings.NewReplacer("{topic}", topic, "{number}", "0", "{group}", topic, "{id}", "2").Replace(path)
	q := httptest.NewRequest(method, path, strings.NewReader(body))
	if login {
		q.SetBasicAuth("ann", "secret")
	}
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, q)
	return w
}

func TestClientsWithoutRightsLearnAndChangeNothing(t *testing.T) {
	c := newController(t)
	o := allEnabled(enforcingFor(t, map[string]string{"sasl.jaas.config": `PlainLoginModule required user_ann="secret";`,
		"sasl.enabled.mechanisms": "PLAIN"}), c)
	handler := newHandler(o)
	const fork = `{"topic":"copy"}`
	for _, r := range routes(o, &access{}) {
		if strings.HasPrefix(r.note, "nothing") {
			continue
		}
		for _, login := range []bool{false, true} {
			want := http.StatusUnauthorized
			if login {
				want = http.StatusForbidden
			}
			existing, missing := visit(handler, r, login, "orders", fork), visit(handler, r, login, "nowhere", fork)
			if existing.Code != want {
				t.Errorf("%s, logged in: %v; got %d %s, want %d", r.pattern, login, existing.Code, existing.Body, want)
			}
			if strings.ReplaceAll(existing.Body.String(), "orders", "nowhere") != missing.Body.String() {
				t.Errorf("%s shows what exists: %s, and %s", r.pattern, existing.Body, missing.Body)
			}
		}
	}
	if len(c.asked) > 0 {
		t.Errorf("the cluster was asked for %v", c.asked)
	}
}
