package node

import (
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/test/ports"
)

// bearer returns the header of a token without a signature.
func bearer(user string) string {
	encode := func(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }
	claims := fmt.Sprintf(`{"sub":%q,"iat":%d,"exp":%d}`, user, time.Now().Unix(), time.Now().Add(time.Hour).Unix())
	return "Bearer " + encode(`{"alg":"none"}`) + "." + encode(claims) + "."
}

func basic(user, password string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(user+":"+password))
}

// Every kind of login leads to the rights of its user, and only probes need none.
func TestHTTPClientsLogIn(t *testing.T) {
	certificate, authority, anonymous, ann := issue(t)
	store, err := certificates.Open(certificates.Files{Certificate: certificate, Authorities: authority}, clock.System(), zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(store.Close)
	o := options(t, t.TempDir())
	o.HTTP, o.TLS, o.PeerTLS = "127.0.0.1:0", store, PeerTLSOff
	o.Static = map[string]string{
		"authorizer.mode": "on", "super.users": "User:ops", "sasl.oauthbearer.unsecured.tokens": "true",
		"ssl.principal.mapping.rules": "RULE:^CN=ann$/ops/,DEFAULT",
		"sasl.jaas.config":            `PlainLoginModule required user_ops="secret" user_eve="secret";`,
	}
	n := start(t, o)
	withCertificate := anonymous.Clone()
	withCertificate.Certificates = []tls.Certificate{ann}
	const details = "anybody can authenticate as any user" // as tokens need no signature
	for _, c := range []struct {
		path, login string
		settings    *tls.Config
		status      int
		says        string
	}{
		{"/healthz", "", anonymous, http.StatusOK, "ok"},
		{"/readyz", "", anonymous, http.StatusOK, "ready"},
		{"/readyz", basic("ops", "secret"), anonymous, http.StatusOK, details},
		{"/readyz", basic("eve", "secret"), anonymous, http.StatusOK, "ready"},
		{"/metrics", "", anonymous, http.StatusUnauthorized, "DESCRIBE on CLUSTER"},
		{"/metrics", basic("ops", "secret"), anonymous, http.StatusOK, "troupe_"},
		{"/metrics", basic("ops", "guess"), anonymous, http.StatusUnauthorized, "invalid user name or password"},
		{"/metrics", basic("eve", "secret"), anonymous, http.StatusForbidden, "User:eve lacks"},
		{"/metrics", bearer("ops"), anonymous, http.StatusOK, "troupe_"},
		{"/metrics", strings.Replace(bearer("ops"), "Bearer", "bearer", 1), anonymous, http.StatusOK, "troupe_"},
		{"/metrics", bearer("eve"), anonymous, http.StatusForbidden, "User:eve lacks"},
		{"/metrics", "", withCertificate, http.StatusOK, "troupe_"},
		{"/admin/nodes", "", anonymous, http.StatusUnauthorized, "DESCRIBE on CLUSTER"},
		{"/admin/nodes", basic("ops", "secret"), anonymous, http.StatusOK, `"id":1`},
	} {
		q, err := http.NewRequest("GET", "https://"+n.HTTPAddr()+c.path, nil)
		if err != nil {
			t.Fatal(err)
		}
		if c.login != "" {
			q.Header.Set("Authorization", c.login)
		}
		a, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: c.settings, DisableKeepAlives: true}}).Do(q)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(a.Body)
		a.Body.Close()
		text := string(body)
		if a.StatusCode != c.status || !strings.Contains(strings.ReplaceAll(text, " ", ""), strings.ReplaceAll(c.says, " ", "")) {
			t.Errorf("%s with login %q: got %s %.300q, want %d with %q", c.path, c.login, a.Status, text, c.status, c.says)
		}
		if c.says == "ready" && strings.Contains(text, details) {
			t.Errorf("%s with login %q shows details: %q", c.path, c.login, text)
		}
	}
}

func TestNodeThatWaitsForOthersCallsNoPasswordWrong(t *testing.T) {
	o := withPeers(options(t, t.TempDir()), ports.Free(t, 2)...)
	o.Static = map[string]string{"authorizer.mode": "on"}
	o.HTTP = reserveAddress(t, &o) // the request waits in its backlog
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if _, err := Start(ctx, o); err == nil {
			t.Error("the node has started without its seeds")
		}
	}()
	defer func() {
		cancel()
		<-ended
	}()
	r, err := http.Get("http://ann:secret@" + o.HTTP + "/subjects")
	if err != nil {
		t.Fatal(err)
	}
	r.Body.Close()
	if r.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("got %s, want 503", r.Status)
	}
}
