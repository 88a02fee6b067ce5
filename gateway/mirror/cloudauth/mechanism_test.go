package cloudauth

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/sasl"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
)

func serve(t *testing.T, handler http.HandlerFunc) (url string) {
	server := httptest.NewServer(handler)
	t.Cleanup(server.Close)
	return server.URL
}

// newMechanism never sees the environment of the process.
func newMechanism(t *testing.T, c msg.LinkCredentials, env map[string]string) (sasl.Mechanism, *clock.Virtual) {
	clk := clock.NewVirtual(time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC))
	m, err := New(&c, clk, func(name string) (string, bool) { return env[name], true })
	if err != nil {
		t.Fatal(err)
	}
	return m, clk
}

// checkSays checks the first message of a mechanism, or its error.
func checkSays(t *testing.T, m sasl.Mechanism, want ...string) {
	t.Helper()
	_, first, err := m.Authenticate(t.Context(), "127.0.0.1:9098") // it only signs the address
	for _, part := range want {
		if got := fmt.Sprint(string(first), err); !strings.Contains(got, part) || strings.Contains(got, "hunter2") {
			t.Errorf("got %q, want %q in it, and no secret", got, part)
		}
	}
}

func TestTokenIsRenewedAtHalfItsLifeAndOutlastsAnOutage(t *testing.T) {
	var issued atomic.Int32
	url := serve(t, func(w http.ResponseWriter, q *http.Request) {
		id, secret, _ := q.BasicAuth()
		if issued.Load() == 2 || id+secret+q.FormValue("grant_type")+q.FormValue("scope") != "annhunter2client_credentialsa b" {
			http.Error(w, "not for hunter2", http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token": "token-%d", "expires_in": 3600}`, issued.Add(1))
	})
	m, clk := newMechanism(t, msg.LinkCredentials{Mechanism: OAuth, User: "ann", Password: "hunter2", TokenURL: url, Scope: "a b",
		Extensions: "logicalCluster=lkc-1, identityPoolId=p"}, nil)
	checkSays(t, m, "logicalCluster=lkc-1", "\x01identityPoolId=p")
	for _, want := range []string{"token-1", "token-2", "token-2", "token-2", "status 503"} {
		clk.Advance(20 * time.Minute)
		checkSays(t, m, want)
	}
}

func TestTokenEndpointCannotRedirect(t *testing.T) {
	other := serve(t, func(http.ResponseWriter, *http.Request) { t.Error("got a request at the other URL, want none") })
	url := serve(t, http.RedirectHandler(other, http.StatusTemporaryRedirect).ServeHTTP)
	m, _ := newMechanism(t, msg.LinkCredentials{Mechanism: OAuth, User: "ann", Password: "hunter2", TokenURL: url}, nil)
	checkSays(t, m, "status 307")
}

func TestTokenURLIsNeverAFile(t *testing.T) {
	c := msg.LinkCredentials{Mechanism: OAuth, User: "ann", Password: "hunter2", TokenURL: "file://" + t.TempDir()}
	if _, err := New(&c, clock.System(), nil); !strings.Contains(fmt.Sprint(err), "invalid token URL") {
		t.Errorf("got %v, want an invalid token URL", err)
	}
}

func TestRoleComesFromTheEndpointThatTheEnvironmentNames(t *testing.T) {
	t.Setenv("AWS_REGION", "eu-west-1")
	var issued atomic.Int32
	const roles, expires = "/latest/meta-data/iam/security-credentials/", "2030-01-01T01:00:00Z"
	url := serve(t, func(w http.ResponseWriter, q *http.Request) {
		proof := q.Header.Get("Authorization") + q.Header.Get("X-aws-ec2-metadata-token") + q.FormValue("WebIdentityToken")
		switch q.Method + " " + q.URL.Path + " " + proof {
		case "PUT /latest/api/token ":
			fmt.Fprint(w, "proof")
		case "GET " + roles + " proof":
			fmt.Fprint(w, "reader")
		case "GET " + roles + "reader proof", "GET /container proof":
			fmt.Fprintf(w, `{"AccessKeyId": "KEY%d", "SecretAccessKey": "hunter2", "Token": "s", "Expiration": %q}`,
				issued.Add(1), expires)
		case "POST /sts proof":
			fmt.Fprintf(w, "<R><AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>KEY%d</AccessKeyId>"+
				"<SessionToken>s</SessionToken>"+
				"<SecretAccessKey>hunter2</SecretAccessKey><Expiration>%s</Expiration></Credentials></AssumeRoleWithWebIdentityResult></R>",
				issued.Add(1), expires)
		default:
			http.NotFound(w, q)
		}
	})
	file := filepath.Join(t.TempDir(), "token")
	if err := os.WriteFile(file, []byte("proof\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, env := range []map[string]string{
		{"AWS_WEB_IDENTITY_TOKEN_FILE": file, "AWS_ENDPOINT_URL_STS": url + "/sts"},
		{"AWS_CONTAINER_CREDENTIALS_FULL_URI": url + "/container", "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": file},
		{"AWS_EC2_METADATA_SERVICE_ENDPOINT": url + "/"},
	} {
		issued.Store(0)
		m, clk := newMechanism(t, msg.LinkCredentials{Mechanism: IAM}, env)
		for _, want := range []string{"KEY1/", "KEY1/", "KEY2/"} {
			checkSays(t, m, want, `"x-amz-security-token":"s"`)
			clk.Advance(20 * time.Minute)
		}
	}
	m, _ := newMechanism(t, msg.LinkCredentials{Mechanism: IAM}, nil)
	checkSays(t, m, "the environment has none")
}
