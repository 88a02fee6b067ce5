package node

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/troupe/troupe/gateway/http/session"
)

func TestUnusableProviderIsAWarningBeforeAnybodyAuthenticates(t *testing.T) {
	t.Parallel()
	var works atomic.Bool
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		switch {
		case strings.HasPrefix(q.URL.Path, "/.well-known/"):
			fmt.Fprintf(w, `{"issuer":"http://%[1]s","jwks_uri":"http://%[1]s/console-keys"}`, q.Host)
		case works.Load():
			fmt.Fprint(w, `{"keys":[{"kty":"RSA","n":"AQAB","e":"AQAB"}]}`)
		default:
			http.NotFound(w, q)
		}
	}))
	t.Cleanup(provider.Close)
	o := options(t, t.TempDir())
	o.OpenID = &session.OpenID{Issuer: provider.URL, ClientID: "troupe"}
	o.Static = map[string]string{"listener.name.plaintext.sasl.oauthbearer.jwks.endpoint.url": provider.URL + "/kafka-keys?key=secret",
		"sasl.oauthbearer.expected.issuer": provider.URL}
	n := start(t, o)
	all := func(string) bool { return true }
	faults := func() (err error) {
		for _, f := range n.faults(all) {
			err = errors.Join(err, fmt.Errorf("%s %s", f.Severity, f.Cause))
		}
		return err
	}
	awaitReason(t, "the faults", faults, "warning unusable_provider")
	awaitReason(t, "the readiness probe", n.Ready, "")
	awaitReason(t, "the cluster's check", func() error { return n.ClusterInSync(0) }, "")
	got := n.health.Details(all)["unusable_provider"]
	if strings.Count(got, "404 Not Found") != 2 || strings.Contains(got, "secret") {
		t.Errorf("got the details %q, want the errors of both URLs, without the query", got)
	}
	works.Store(true)
	n.watchers.Providers.Check(t.Context())
	awaitReason(t, "the faults", faults, "")
}
