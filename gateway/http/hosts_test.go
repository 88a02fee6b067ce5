package http

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/rs/zerolog"

	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/broker/admin"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/http/rest"
)

// Neither API is asked, so it needs no log and no records.
func TestRecordsAndSchemasHaveNoForeignNames(t *testing.T) {
	o := Options{Metrics: prometheus.NewRegistry(), Schemas: unusedSchemas(), Broker: func() *broker.Broker { return nil }}
	o.makeAPIs()
	handler := newHandler(o)
	for _, root := range slices.Concat(registry.Roots, rest.Roots) {
		q, w := httptest.NewRequest("GET", "/"+root, nil), httptest.NewRecorder()
		q.Host = "rebound.example"
		if handler.ServeHTTP(w, q); w.Code != http.StatusForbidden || !strings.Contains(w.Body.String(), "--http-hosts") {
			t.Errorf("/%s: got %d %s, want 403 with what to do", root, w.Code, w.Body)
		}
	}
}

func TestForeignNamesAreRefused(t *testing.T) {
	o := Options{Hosts: []string{"broker1.Example.com"}}
	for host, want := range map[string]int{
		"localhost:8080": http.StatusOK, "127.0.0.1": http.StatusOK, "[::1]:8080": http.StatusOK, "troupe:8080": http.StatusOK,
		"troupe.shop.svc:8080": http.StatusOK, "nas.home.arpa": http.StatusOK,
		"a.troupe.svc.cluster.local": http.StatusOK, "BROKER1.example.com:80": http.StatusOK, "broker1.example.com.": http.StatusOK,
		"example.com": http.StatusForbidden, "rebound.example:8080": http.StatusForbidden, "127.0.0.1.example.com": http.StatusForbidden,
		"localhost.example.com": http.StatusForbidden, "notbroker1.example.com": http.StatusForbidden,
	} {
		q, w := httptest.NewRequest("GET", "/topics", nil), httptest.NewRecorder()
		q.Host = host
		o.knownHosts(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})).ServeHTTP(w, q)
		if w.Code != want {
			t.Errorf("%s: got %d %s, want %d", host, w.Code, w.Body, want)
		}
	}
}

// What clients send that are no browsers was taken from their requests: Prometheus 3, curl, and probes of Kubernetes.
func TestForeignNamesLeadNoBrowserToTheNode(t *testing.T) {
	_, url := serve(t, Options{Admin: func() *admin.Client { return nil }, Pprof: true})
	for name, tt := range map[string]struct {
		headers []string
		refused bool
	}{
		"Prometheus": {[]string{"User-Agent", "Prometheus/3.5.0", "Accept", "text/plain;version=0.0.4;q=0.2,*/*;q=0.1",
			"Accept-Encoding", "gzip", "X-Prometheus-Scrape-Timeout-Seconds", "10"}, false},
		"curl":    {[]string{"User-Agent", "curl/8.14.1", "Accept", "*/*"}, false},
		"a probe": {[]string{"User-Agent", "kube-probe/1.34", "Accept", "*/*", "Connection", "close"}, false},
		"a browser": {[]string{"User-Agent", "Mozilla/5.0 (X11; Linux x86_64; rv:146.0) Gecko/20100101 Firefox/146.0", "Accept", "*/*",
			"Accept-Language", "en-US,en;q=0.5", "Accept-Encoding", "gzip, deflate", "Connection", "keep-alive"}, true},
		"a browser whose page hides what it can": {[]string{"User-Agent", "curl/8.14.1", "Accept", "*/*", "Accept-Language", ""}, true},
		"a browser that changes something":       {[]string{"Origin", "http://rebound.example:8080"}, true},
		"a browser that uses TLS with a proxy":   {[]string{"Accept-Language", "en", "Sec-Fetch-Site", "same-origin"}, false},
	} {
		for _, path := range []string{"/metrics", "/admin/nodes", "/debug/pprof/", "/readyz", "/console/api/session"} {
			status, body := send(t, "GET", url+path, append([]string{"Host", "rebound.example:8080"}, tt.headers...)...)
			if refused := status == http.StatusForbidden && strings.Contains(body, "--http-hosts"); refused != tt.refused {
				t.Errorf("%s, %s: got %d %s, want a refusal: %v", name, path, status, body, tt.refused)
			}
		}
	}
	if status, body := send(t, "GET", url+"/metrics", "Accept-Language", "en"); status != http.StatusOK {
		t.Errorf("a browser that uses the IP address: got %d %s, want 200", status, body)
	}
}

// unusedSchemas returns a registry that nobody asks.
func unusedSchemas() *registry.Store {
	return registry.NewStore(struct{ registry.Log }{}, zerolog.Nop())
}
