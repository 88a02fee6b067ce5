package http

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httptrace"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/coordinator/metadata/metadatatest"
	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/admin"
)

// enforcing returns an authority that enforces rights, with the super user ann, whose certificate or password proves it.
func enforcing(t *testing.T) *auth.Authority {
	t.Helper()
	return enforcingFor(t, map[string]string{
		"super.users": "User:ann;User:CN=ann", "sasl.jaas.config": `PlainLoginModule required user_ann="secret";`,
	})
}

// enforcingFor returns an authority with these configs that enforces rights.
func enforcingFor(t *testing.T, configs map[string]string) *auth.Authority {
	t.Helper()
	configs["authorizer.mode"] = "on"
	a, err := auth.New(auth.Options{Image: metadatatest.New(t).Image, Clock: clock.System(), Log: zerolog.Nop(), Static: configs})
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// issued writes the certificates of a node, and returns them with the authority that signed them.
func issued(t *testing.T) (*certificates.Store, *certificates.Authority) {
	t.Helper()
	ca, _, err := certificates.NewAuthority("test", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	own, key, err := ca.Issue(certificates.Subject{Name: "node", Hosts: []string{"127.0.0.1"}, Node: true, Valid: time.Hour}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	files := certificates.InDirectory(dir)
	if err := certificates.WriteFiles(files.Certificate, own, files.Key, key, false); err != nil {
		t.Fatal(err)
	}
	if err := certificates.WriteFiles(files.Authorities, ca.PEM, dir+"/unused.key", key, false); err != nil {
		t.Fatal(err)
	}
	store, err := certificates.Open(files, clock.System(), zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(store.Close)
	return store, ca
}

func TestRightsDecideWhoSeesDetails(t *testing.T) {
	store, ca := issued(t)
	_, url := serve(t, Options{
		Authority: enforcing(t), TLS: store, Pprof: true, Limitations: func() []string { return []string{"a disk has failed"} },
		Admin: func() *admin.Client { return nil },
	})
	secure := strings.Replace(url, "http://", "https://", 1)
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(ca.PEM)
	certificate, key, err := ca.Issue(certificates.Subject{Name: "ann", Valid: time.Hour}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(certificate, key)
	if err != nil {
		t.Fatal(err)
	}
	anonymous := &tls.Config{RootCAs: pool}
	ann := &tls.Config{RootCAs: pool, Certificates: []tls.Certificate{pair}}
	for _, c := range []struct {
		name, url string
		login     *tls.Config
		status    int
		body      string
	}{
		{"a probe without TLS", url + "/healthz", anonymous, 200, "ok\n"},
		{"a probe with TLS", secure + "/healthz", anonymous, 200, "ok\n"},
		{"the status without details", url + "/readyz", anonymous, 200, "ready\n"},
		{"the status with details", secure + "/readyz", ann, 200, "ready\na disk has failed\n"},
		{"metrics without a login", secure + "/metrics", anonymous, 401, "DESCRIBE on CLUSTER"},
		{"metrics with a certificate", secure + "/metrics", ann, 200, "troupe_records_total 7"},
		{"profiles without a login", secure + "/debug/pprof/", anonymous, 401, "ALTER on CLUSTER"},
		{"administration from this machine without a login", url + "/admin/nodes", anonymous, 401, "DESCRIBE on CLUSTER"},
		{"administration with a certificate", secure + "/admin/nodes", ann, 503, "the node is starting"},
	} {
		client := &http.Client{Transport: &http.Transport{TLSClientConfig: c.login, DisableKeepAlives: true}}
		a, err := client.Get(c.url)
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		body, _ := io.ReadAll(a.Body)
		a.Body.Close()
		if a.StatusCode != c.status || !strings.Contains(string(body), c.body) || c.status == 200 && len(body) < len(c.body) {
			t.Errorf("%s: got %d %q, want %d with %q", c.name, a.StatusCode, body, c.status, c.body)
		}
		if c.name == "the status without details" && string(body) != c.body {
			t.Errorf("%s: got %q, want only %q", c.name, body, c.body)
		}
	}
}

func TestWrongLoginsAreRefusedWhateverTheMode(t *testing.T) {
	a, err := auth.New(auth.Options{
		Image: metadatatest.New(t).Image, Clock: clock.System(), Log: zerolog.Nop(),
		Static: map[string]string{"sasl.jaas.config": `PlainLoginModule required user_ann="secret";`},
	})
	if err != nil {
		t.Fatal(err)
	}
	var log strings.Builder
	_, url := serve(t, Options{Authority: a, Log: zerolog.New(zerolog.SyncWriter(&log))})
	for _, header := range []string{"Basic YW5uOndyb25n", "Bearer none", "Digest x"} {
		for path, want := range map[string]int{"/metrics": 401, "/healthz": 200, "/readyz": 200} {
			q, err := http.NewRequest("GET", url+path, nil)
			if err != nil {
				t.Fatal(err)
			}
			q.Header.Set("Authorization", header)
			begin := time.Now()
			r, err := http.DefaultClient.Do(q)
			if err != nil {
				t.Fatal(err)
			}
			r.Body.Close()
			if r.StatusCode != want || want == 401 && r.Header.Get("WWW-Authenticate") == "" {
				t.Errorf("%s with %s: got %s %v, want %d, and for 401 how to log in", path, header, r.Status, r.Header, want)
			}
			if took := time.Since(begin); took < failedLoginDelay {
				t.Errorf("%s with %s: refused after %v, want at least %v", path, header, took, failedLoginDelay)
			}
		}
	}
	for _, want := range []string{`"error":"invalid user name or password"`, `"client":"127.0.0.1:`, "authentication failed"} {
		if !strings.Contains(log.String(), want) {
			t.Errorf("the log has no %s: %s", want, log.String())
		}
	}
	if strings.Contains(log.String(), "wrong") {
		t.Errorf("the log has the password: %s", log.String())
	}
}

// A node learns only from the metadata whether rights are enforced, and from whom requests may come. That lasts until the log with the
// metadata has a majority.
func TestNodeThatStartsAnswersNoStranger(t *testing.T) {
	image := metadata.Empty()
	a, err := auth.New(auth.Options{
		Image: func() *metadata.Image { return image }, Guarded: true, Clock: clock.System(), Log: zerolog.Nop(),
	})
	if err != nil {
		t.Fatal(err)
	}
	recovered := false
	o := Options{
		Authority: a, Pprof: true, AdminAnywhere: true, Admin: func() *admin.Client { return nil },
		RecoverMetadata: func(context.Context) error { recovered = true; return nil },
		VerifyLogs:      func(context.Context, int64, func(Verified)) error { t.Error("the logs are verified"); return nil },
	}
	_, url := serve(t, o)
	status := func(method, path string) int {
		t.Helper()
		q, err := http.NewRequest(method, url+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		r, err := http.DefaultClient.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
		return r.StatusCode
	}
	for path, method := range map[string]string{
		"/metrics": "GET", "/debug/pprof/": "GET", "/admin/logs/verify": "POST", "/admin/metadata/recover-unsafe": "POST",
	} {
		if got := status(method, path); got != http.StatusUnauthorized || recovered {
			t.Errorf("%s: got %d, want 401", path, got)
		}
	}
	o.AnonymousRecovery = true
	_, url = serve(t, o)
	if got := status("POST", "/admin/metadata/recover-unsafe"); got != http.StatusOK || !recovered {
		t.Errorf("recovery from this machine: got %d, want 200", got)
	}
	elsewhere := httptest.NewRecorder()
	(&access{authority: a}).recovery(true, nil, nil).ServeHTTP(elsewhere, httptest.NewRequest("POST", "/", nil))
	if got := elsewhere.Body.String(); !strings.Contains(got, "only to its own machine") {
		t.Errorf("recovery from another machine: got %s, want where to send it from", got)
	}
	image = metadatatest.New(t).Image()
	a.Apply(image)
	if got := status("GET", "/metrics"); got != http.StatusOK {
		t.Errorf("metrics of a cluster that does not enforce rights: got %d, want 200", got)
	}
}

// A proxy in front of the node may pass on a login that is for the proxy.
func TestLoginsCountOnlyWhereSomebodyCanLogIn(t *testing.T) {
	a, err := auth.New(auth.Options{Image: metadatatest.New(t).Image, Clock: clock.System(), Log: zerolog.Nop()})
	if err != nil {
		t.Fatal(err)
	}
	_, url := serve(t, Options{Authority: a})
	for _, header := range []string{"Basic YW5uOndyb25n", "Bearer none", "Digest x"} {
		q, err := http.NewRequest(http.MethodGet, url+"/metrics", nil)
		if err != nil {
			t.Fatal(err)
		}
		q.Header.Set("Authorization", header)
		r, err := http.DefaultClient.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		r.Body.Close()
		if r.StatusCode != http.StatusOK {
			t.Errorf("%s: got %s, want 200 as without a login", header, r.Status)
		}
	}
}

func TestEmptyLoginIsNone(t *testing.T) {
	a, err := auth.New(auth.Options{Image: metadatatest.New(t).Image, Clock: clock.System(), Log: zerolog.Nop()})
	if err != nil {
		t.Fatal(err)
	}
	_, url := serve(t, Options{Authority: a})
	q, err := http.NewRequest("GET", url+"/metrics", nil)
	if err != nil {
		t.Fatal(err)
	}
	q.SetBasicAuth("", "")
	r, err := http.DefaultClient.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	r.Body.Close()
	if r.StatusCode != http.StatusOK {
		t.Errorf("got %s, want 200 as without a login", r.Status)
	}
}

func TestSilentConnectionsKeepNobodyOut(t *testing.T) {
	_, url := serve(t, Options{})
	var silent []net.Conn
	defer func() {
		for _, c := range silent {
			c.Close()
		}
	}()
	for range maxConnectionsPerAddress + 10 {
		c, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		silent = append(silent, c)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	q, _ := http.NewRequestWithContext(ctx, "GET", url+"/healthz", nil)
	a, err := http.DefaultClient.Do(q)
	if err != nil {
		t.Fatal(err)
	}
	a.Body.Close()
	if _, err := silent[0].Read(make([]byte, 1)); err == nil {
		t.Error("the oldest silent connection is still open")
	}
}

// A long request of an administrator, such as verifying logs, goes on while others open connections from the same address.
func TestSilentConnectionsDontReplaceThoseThatLoggedIn(t *testing.T) {
	_, url := serve(t, Options{Authority: enforcing(t)})
	client := &http.Client{Transport: &http.Transport{}}
	reused := false
	get := func() {
		t.Helper()
		trace := &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { reused = c.Reused }}
		q, err := http.NewRequestWithContext(httptrace.WithClientTrace(t.Context(), trace), http.MethodGet, url+"/healthz", nil)
		if err != nil {
			t.Fatal(err)
		}
		q.SetBasicAuth("ann", "secret")
		a, err := client.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		_, _ = io.Copy(io.Discard, a.Body)
		a.Body.Close()
		if a.StatusCode != http.StatusOK {
			t.Fatalf("got %s", a.Status)
		}
	}
	get()
	for range maxConnectionsPerAddress + 10 {
		c, err := net.Dial("tcp", strings.TrimPrefix(url, "http://"))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
	}
	other, err := http.Get(url + "/healthz") // once it is answered, the others were accepted
	if err != nil {
		t.Fatal(err)
	}
	other.Body.Close()
	if get(); !reused {
		t.Error("the connection was closed")
	}
}
