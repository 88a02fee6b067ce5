//go:build e2e

package links

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/long"
)

// startManaged returns the address of a managed service, which wants some text in the first message of a mechanism.
func startManaged(s *site, mechanism string, wanted func() string) *front {
	return startFront(s.t, s.kafka, func(q kmsg.Request) kmsg.Response {
		switch q := q.(type) {
		case *kmsg.SASLHandshakeRequest:
			if q.Mechanism != mechanism {
				return &kmsg.SASLHandshakeResponse{ErrorCode: kerr.UnsupportedSaslMechanism.Code}
			}
			return &kmsg.SASLHandshakeResponse{}
		case *kmsg.SASLAuthenticateRequest:
			if !strings.Contains(string(q.SASLAuthBytes), wanted()) {
				return &kmsg.SASLAuthenticateResponse{ErrorCode: kerr.SaslAuthenticationFailed.Code}
			}
			return &kmsg.SASLAuthenticateResponse{SASLAuthBytes: map[string][]byte{"AWS_MSK_IAM": []byte("{}")}[mechanism]}
		}
		return nil
	})
}

func saslProperties(t *testing.T, source *front, mechanism string, lines ...string) string {
	file := filepath.Join(t.TempDir(), "client.properties")
	lines = append(lines, "bootstrap.servers="+source.address, "security.protocol=SASL_PLAINTEXT", "sasl.mechanism="+mechanism)
	check(t, os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600))
	return file
}

func TestLinkRenewsItsTokenAndCallsOnlyWhatTheNodeAllows(t *testing.T) {
	var generation, forbidden atomic.Int32
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.URL.Path != "/token" {
			forbidden.Add(1)
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token": "token-%d", "expires_in": 1}`, generation.Load())
	}))
	t.Cleanup(provider.Close)
	p := startPair(t, 1, cluster.Set("link.oauthbearer.allowed.urls", provider.URL+"/token"))
	east, west := visit(t, p.East), visit(t, p.West)
	east.create(orders, 1)
	east.produce(orders, "a")
	source := startManaged(east, "OAUTHBEARER", func() string { return fmt.Sprint("Bearer token-", generation.Load()) })
	withURL := func(url string) string {
		return saslProperties(t, source, "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url="+url, "sasl.oauthbearer.client.id=link",
			"sasl.oauthbearer.client.secret=hunter2")
	}
	allowed := withURL(provider.URL + "/token")
	for file, want := range map[string]string{
		withURL(provider.URL + "/token/other"): "link.oauthbearer.allowed.urls",
		withURL("file://" + allowed):           "from a file",
		saslProperties(t, source, "GSSAPI"):    `"GSSAPI" is not supported`,
	} {
		contains(t, west.linkFails("create", "dr", "--from-config", file), want)
	}
	check(t, equal("the requests to other URLs", forbidden.Load(), 0))
	contains(t, west.troupe("import", "--from-config", allowed, "--dry-run"), orders)
	west.link("create", "dr", "--from-config", allowed)
	west.awaitValues(orders, "a")
	generation.Add(1)
	source.disconnect()
	east.produce(orders, "b")
	west.awaitValues(orders, "a", "b")
	check(t, equal("the secret in the status", strings.Contains(west.get("/admin/links"), "hunter2"), false))
}

func TestLinkUsesTheNodesAWSCredentialsOnlyIfTheNodeAllowsIt(t *testing.T) {
	long.Test(t)
	// A key in the environment precedes all other sources, so no endpoint is called.
	t.Setenv("AWS_ACCESS_KEY_ID", "ROLE")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_SESSION_TOKEN", "session")
	t.Setenv("AWS_REGION", "eu-west-1")
	small := []cluster.Option{cluster.Nodes(1), cluster.Room(0), cluster.Direct(), cluster.Set("offsets.topic.num.partitions", "1")}
	strict := visit(t, cluster.Start(t, small...))
	lenient := visit(t, cluster.Start(t, append(small, cluster.Set("link.aws.node.role.enable", "true"))...))
	const iam = "AWS_MSK_IAM"

	lenient.create("by-key", 1)
	lenient.produce("by-key", "a")
	source := startManaged(lenient, iam, func() string { return `"x-amz-credential":"KEY/` })
	withKey := func(id string) string {
		return saslProperties(t, source, iam, "sasl.username="+id, "sasl.password=secret")
	}
	contains(t, strict.linkFails("create", "dr", "--from-config", saslProperties(t, source, iam)), "link.aws.node.role.enable")
	contains(t, strict.linkFails("create", "dr", "--from-config", withKey("WRONG")), "authentication with AWS_MSK_IAM failed")
	strict.link("create", "dr", "--topic", "by-key", "--from-config", withKey("KEY"))
	strict.awaitValues("by-key", "a")

	strict.create("by-role", 1)
	strict.produce("by-role", "b")
	withRole := saslProperties(t, startManaged(strict, iam, func() string { return `"x-amz-credential":"ROLE/` }), iam,
		"sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required;")
	contains(t, lenient.troupe("import", "--exclude", "by-key", "--from-config", withRole, "--dry-run"), "by-role")
	lenient.link("create", "dr", "--topic", "by-role", "--from-config", withRole)
	lenient.awaitValues("by-role", "b")
}
