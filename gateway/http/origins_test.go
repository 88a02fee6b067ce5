package http

import (
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/troupe/troupe/gateway/broker"
	"github.com/troupe/troupe/gateway/http/registry"
	"github.com/troupe/troupe/gateway/http/rest"
)

// send sends a request with headers, each a name and a value, and returns the status and the body.
func send(t *testing.T, method, url string, headers ...string) (int, string) {
	t.Helper()
	q, err := http.NewRequest(method, url, strings.NewReader("{}"))
	if err != nil {
		t.Fatal(err)
	}
	for pair := range slices.Chunk(headers, 2) {
		if pair[0] == "Host" {
			q.Host = pair[1]
		}
		q.Header.Set(pair[0], pair[1])
	}
	a, err := http.DefaultTransport.RoundTrip(q)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Body.Close()
	body, err := io.ReadAll(a.Body)
	if err != nil {
		t.Fatal(err)
	}
	return a.StatusCode, string(body)
}

func TestPagesOfOtherSitesChangeNothing(t *testing.T) {
	_, url := serve(t, Options{Schemas: unusedSchemas(), Broker: func() *broker.Broker { return nil },
		Origins: []string{"https://console.example.com"}})
	own := strings.TrimPrefix(url, "http://")
	for _, tt := range []struct {
		name    string
		headers []string
		refused bool
	}{
		{"a page of another site", []string{"Sec-Fetch-Site", "cross-site", "Origin", "https://elsewhere.example"}, true},
		{"a page of another port of this machine", []string{"Sec-Fetch-Site", "same-site", "Origin", "http://127.0.0.1:1"}, true},
		{"a page of another site, where the node has no TLS", []string{"Origin", "https://elsewhere.example"}, true},
		{"a page without an origin, such as one in a sandbox", []string{"Origin", "null"}, true},
		{"a page of the node", []string{"Sec-Fetch-Site", "same-origin", "Origin", "http://" + own}, false},
		{"a page of the node, where it has no TLS", []string{"Origin", "http://" + own}, false},
		{"a page of a site that is the node behind a proxy", []string{"Origin", "https://console.example.com"}, false},
		{"a client that is no browser", nil, false},
	} {
		for _, root := range slices.Concat(registry.Roots, rest.Roots, []string{"admin/balance", "console/api/login"}) {
			status, body := send(t, "POST", url+"/"+root, append([]string{"Content-Type", "text/plain"}, tt.headers...)...)
			if refused := strings.Contains(body, "web pages of other sites"); refused != tt.refused || refused && status != 403 {
				t.Errorf("%s, POST /%s: got %d %s, want a refusal: %v", tt.name, root, status, body, tt.refused)
			}
		}
	}
}

func TestPagesOfOtherSitesMoveNoConsumer(t *testing.T) {
	_, url := serve(t, Options{Broker: func() *broker.Broker { return nil }})
	path := url + "/consumers/billing/instances/a/records"
	if status, body := send(t, "GET", path, "Sec-Fetch-Site", "cross-site"); status != 403 {
		t.Errorf("reading records as a consumer: got %d %s, want 403", status, body)
	}
	if status, body := send(t, "GET", url+"/topics", "Sec-Fetch-Site", "cross-site"); status == 403 {
		t.Errorf("a link to the list of topics: got %d %s", status, body)
	}
}

// A page can have its visitors' browsers load many images, each of which is a search.
func TestPagesOfOtherSitesSearchNothing(t *testing.T) {
	_, url := serve(t, Options{})
	for path, want := range map[string]bool{
		"/console/api/topics/orders/download": true, "/console/api/openid/callback": false, "/console/api/session": false,
	} {
		status, body := send(t, "GET", url+path, "Sec-Fetch-Site", "cross-site")
		if refused := status == 403 && strings.Contains(body, "web pages of other sites"); refused != want {
			t.Errorf("%s: got %d %.200s, want a refusal: %v", path, status, body, want)
		}
	}
}

func TestRefusalsHaveTheFormOfTheirAPI(t *testing.T) {
	_, url := serve(t, Options{Schemas: unusedSchemas(), Broker: func() *broker.Broker { return nil }})
	for path, want := range map[string]string{"/subjects/s/versions": "message", "/topics/t": "message", "/admin/balance": "error"} {
		_, body := send(t, "POST", url+path, "Origin", "https://elsewhere.example")
		var answer map[string]any
		if err := json.Unmarshal([]byte(body), &answer); err != nil {
			t.Fatalf("%s: %v in %s", path, err, body)
		}
		if text, _ := answer[want].(string); text == "" || want == "message" && answer["error_code"] != float64(codeForeign) {
			t.Errorf("%s: got %s, want the reason in the field %q", path, body, want)
		}
	}
}

func TestBrowsersAskForAPasswordOnlyWhereNoPageDoes(t *testing.T) {
	_, url := serve(t, Options{Authority: enforcing(t)})
	for accept, want := range map[string]bool{"text/html,*/*;q=0.8": true, "*/*": false} {
		q, err := http.NewRequest("GET", url+"/metrics", nil)
		if err != nil {
			t.Fatal(err)
		}
		q.Header.Set("Accept", accept)
		q.Header.Set("Accept-Language", "en")
		a, err := http.DefaultClient.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		a.Body.Close()
		if got := a.Header.Get("WWW-Authenticate") != ""; got != want || a.StatusCode != http.StatusUnauthorized {
			t.Errorf("a browser that accepts %s: got %s %v, want 401 and a dialog: %v", accept, a.Status, a.Header, want)
		}
	}
}
