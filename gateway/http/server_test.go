package http

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// serve starts a server and returns its address.
func serve(t *testing.T, o Options) (*Server, string) {
	t.Helper()
	registry := prometheus.NewRegistry()
	count := prometheus.NewCounter(prometheus.CounterOpts{Name: "troupe_records_total", Help: "Records."})
	registry.MustRegister(count)
	count.Add(7)
	o.Metrics = registry
	if o.Ready == nil {
		o.Ready = func() error { return nil }
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	s := New(o)
	done := make(chan error, 1)
	go func() { done <- s.Serve(l) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
		defer cancel()
		if err := s.Shutdown(ctx); err != nil {
			t.Error(err)
		}
		if err := <-done; err != nil {
			t.Errorf("Serve after Shutdown: %v, want nil", err)
		}
	})
	return s, "http://" + l.Addr().String()
}

func TestWhatThereIsToAskFor(t *testing.T) {
	waiting := func() error { return errors.New("the metadata is not applied yet") }
	fine := func() error { return nil }
	unlinked := func(maxWait time.Duration) error { return errors.New("no link for " + maxWait.String()) }
	const startup = "/readyz?scope=node&replicas=in-sync&max-link-wait="
	limit := func(nodes int) error { return errors.New("at most " + strconv.Itoa(nodes)) }
	for _, c := range []struct {
		name   string
		o      Options
		method string
		path   string
		status int
		body   string // what the answer contains
	}{
		{"a process lives", Options{Ready: waiting}, "GET", "/healthz", 200, "ok\n"},
		{"a node serves", Options{}, "GET", "/readyz", 200, "ready\n"},
		{"a node that waits says for what", Options{Ready: waiting}, "GET", "/readyz", 503, "not ready: the metadata is not applied yet"},
		{"a node whose replicas are behind is ready for clients", Options{InSync: waiting}, "GET", "/readyz", 200, "ready\n"},
		{"but not for another to be stopped", Options{InSync: waiting}, "GET", "/readyz?replicas=in-sync", 503, "not ready: the metadata"},
		{"a condition that does not exist", Options{}, "GET", "/readyz?replicas=insync", 400, "want in-sync"},
		{"the node alone", Options{Ready: waiting, Serves: fine}, "GET", "/readyz?scope=node", 200, "ready\n"},
		{"its replicas alone", Options{Serves: fine, CaughtUp: waiting}, "GET", "/readyz?scope=node&replicas=in-sync", 503, "the metadata"},
		{"the cluster", Options{ClusterInSync: limit}, "GET", "/readyz?scope=cluster&replicas=in-sync&max-nodes=3", 503, "at most 3"},
		{"a scope that does not exist", Options{}, "GET", "/readyz?scope=pod", 400, "want node, cluster"},
		{"a limit without effect", Options{}, "GET", "/readyz?max-nodes=3", 400, "and scope=cluster"},
		{"an invalid limit", Options{}, "GET", "/readyz?scope=cluster&max-nodes=0", 400, "want a number from 1"},
		{"its links, too", Options{CaughtUp: fine, Linked: unlinked}, "GET", startup + "90s", 503, "no link for 1m30s"},
		{"its replicas before its links", Options{CaughtUp: waiting, Linked: unlinked}, "GET", startup + "90s", 503, "the metadata"},
		{"a wait without a unit", Options{}, "GET", startup + "90", 400, "want a duration"},
		{"a negative wait", Options{}, "GET", startup + "-1s", 400, "want a duration"},
		{"a wait in a readiness probe", Options{}, "GET", "/readyz?scope=node&max-link-wait=1m", 400, "and scope=node&replicas=in-sync"},
		{"an unknown response to a cut", Options{}, "GET", "/readyz?scope=node&cut-off=1", 400, "want unready"},
		{"a minority without the scope", Options{}, "GET", "/readyz?minority=unready", 400, "and scope=node"},
		{"a cut without the scope", Options{}, "GET", "/readyz?cut-off=unready", 400, "and scope=node"},
		{"unknown warnings", Options{}, "GET", "/readyz?scope=cluster&warnings=all", 400, "want stop"},
		{"warnings about one node", Options{}, "GET", "/readyz?warnings=stop", 400, "and scope=cluster"},
		{"metrics come from the node's registry", Options{}, "GET", "/metrics", 200, "troupe_records_total 7"},
		{"profiles are closed", Options{}, "GET", "/debug/pprof/", 404, ""},
		{"profiles are open when asked for", Options{Pprof: true}, "GET", "/debug/pprof/", 200, "goroutine"},
		{"one profile by name", Options{Pprof: true}, "GET", "/debug/pprof/heap?debug=1", 200, "heap profile"},
		{"nothing else is there", Options{Pprof: true}, "GET", "/", 404, ""},
		{"nothing is changed", Options{}, "POST", "/healthz", 405, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, url := serve(t, c.o)
			q, err := http.NewRequest(c.method, url+c.path, nil)
			if err != nil {
				t.Fatal(err)
			}
			a, err := http.DefaultClient.Do(q)
			if err != nil {
				t.Fatal(err)
			}
			defer a.Body.Close()
			body, err := io.ReadAll(a.Body)
			if err != nil {
				t.Fatal(err)
			}
			if a.StatusCode != c.status || !strings.Contains(string(body), c.body) {
				t.Errorf("%s %s: %d %q, want %d with %q", c.method, c.path, a.StatusCode, body, c.status, c.body)
			}
		})
	}
}

func TestAHeaderWithoutEndIsRefused(t *testing.T) {
	_, url := serve(t, Options{})
	q, err := http.NewRequest("GET", url+"/healthz", nil)
	if err != nil {
		t.Fatal(err)
	}
	q.Header.Set("X-Long", strings.Repeat("a", 4*maxHeaderBytes))
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	a.Body.Close()
	if a.StatusCode != http.StatusRequestHeaderFieldsTooLarge {
		t.Errorf("a header of %d bytes: %s", 4*maxHeaderBytes, a.Status)
	}
}
