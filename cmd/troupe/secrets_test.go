package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/cmd/troupe/configflag"
	"github.com/troupe/troupe/test/program"
)

// mark is a part of each password in this test, of right and wrong ones.
const mark = "hunter2"

// secretNode is a node that has every kind of secret.
type secretNode struct {
	*testing.T
	*child
	settings []string
	nats     string
	secrets  []string // texts that must not appear anywhere
}

func startWithSecrets(t *testing.T) *secretNode {
	ca, _, err := certificates.NewAuthority("test", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	chain, key, err := ca.Issue(certificates.Subject{Name: "node", Hosts: []string{"127.0.0.1"}, Valid: time.Hour}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	users := filepath.Join(t.TempDir(), "users.txt")
	if err := os.WriteFile(users, []byte("ann:"+mark+"-file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	// Commands also go to these after the node's end, when no other listener may have taken them.
	address := func() string { return fmt.Sprint("127.0.0.1:", freePort(t)) }
	n := &secretNode{T: t, nats: address(), secrets: []string{mark, strings.Split(string(key), "\n")[1]}}
	n.settings = []string{"--kafka", "SASL_PLAINTEXT=" + address(), "--kafka", "SASL_SSL=127.0.0.1:0", "--nats", n.nats,
		"--log-level", "trace", "--users", users, "--super-users", "admin",
		"--set", `sasl.jaas.config=PlainLoginModule required username="x" password="` + mark + `-inter" user_admin="` + mark + `-jaas";`,
		"--set", "delegation.token.secret.key=" + mark + "-tokens", "--set", "ssl.keystore.certificate.chain=" + string(chain),
		"--set", "ssl.keystore.key=" + string(key), "--set", "ssl.key.password=" + mark, "--set", "sasl.oauthbearer.unsecured.tokens=true",
		"--set", "sasl.oauthbearer.token.endpoint.url=https://troupe:" + mark + "@provider.test/token"}
	n.child = spawn(t, filepath.Join(t.TempDir(), "data"), append([]string{"--http", address()}, n.settings...)...)
	return n
}

// address returns an address of the ready line.
func (c *child) address(name string) string {
	_, rest, _ := strings.Cut(c.ready, " "+name+"=")
	address, _, _ := strings.Cut(rest, " ")
	return address
}

// want fails if a login with the right secret fails, or one with a wrong secret succeeds.
func (n *secretNode) want(right bool, how string, err error) {
	n.Helper()
	if (err == nil) != right {
		n.Errorf("%s with the right secret: %v, got error %v", how, right, err)
	}
}

func (n *secretNode) kafka(listener string, m sasl.Mechanism) (*kgo.Client, error) {
	opts := []kgo.Opt{kgo.SeedBrokers(n.address("kafka." + listener)), kgo.SASL(m), kgo.RequestRetries(0)}
	if listener == "SASL_SSL" {
		opts = append(opts, kgo.DialTLSConfig(&tls.Config{InsecureSkipVerify: true})) // another test checks the certificate
	}
	cl := n.client(n.T, opts...)
	ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
	defer cancel()
	return cl, cl.Ping(ctx)
}

func (n *secretNode) get(path string, authorize func(*http.Request)) (string, error) {
	q, err := http.NewRequest(http.MethodGet, "http://"+n.address("http")+path, nil)
	if err != nil {
		n.Fatal(err)
	}
	authorize(q)
	resp, err := http.DefaultClient.Do(q)
	if err != nil {
		n.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s", resp.Status)
	}
	return string(text), err
}

// logIn uses each login over each protocol, with the right secrets or with wrong ones, and returns what the node answered.
func (n *secretNode) logIn(right bool, token, tokenID, tokenSecret string) string {
	var answers strings.Builder
	wrong := ""
	if !right {
		wrong, token, tokenSecret = "-wrong", token+mark, tokenSecret+mark
	}
	for _, listener := range []string{"SASL_PLAINTEXT", "SASL_SSL"} {
		for how, m := range map[string]sasl.Mechanism{
			"PLAIN":            plain.Auth{User: "admin", Pass: mark + "-jaas" + wrong}.AsMechanism(),
			"SCRAM":            scram.Auth{User: "ann", Pass: mark + "-file" + wrong}.AsSha512Mechanism(),
			"JWT":              oauth.Auth{Token: token}.AsMechanism(),
			"delegation token": scram.Auth{User: tokenID, Pass: tokenSecret, IsToken: true}.AsSha256Mechanism(),
		} {
			_, err := n.kafka(listener, m)
			n.want(right, how+" on "+listener, err)
			fmt.Fprintln(&answers, err)
		}
	}
	for how, option := range map[string]nats.Option{"password": nats.UserInfo("ann", mark+"-file"+wrong), "token": nats.Token(token),
		"delegation token": nats.UserInfo(tokenID, tokenSecret)} {
		conn, err := nats.Connect("nats://"+n.nats, nats.Timeout(time.Minute), option)
		n.want(right, "NATS "+how, err)
		fmt.Fprintln(&answers, err)
		if err == nil {
			conn.Close()
		}
	}
	for how, authorize := range map[string]func(*http.Request){
		"password": func(q *http.Request) { q.SetBasicAuth("admin", mark+"-jaas"+wrong) },
		"token":    func(q *http.Request) { q.Header.Set("Authorization", "Bearer "+token) },
	} {
		for _, path := range []string{"/metrics", "/readyz"} {
			text, err := n.get(path, authorize)
			if path == "/metrics" {
				n.want(right, "HTTP "+how, err)
			}
			answers.WriteString(text)
		}
	}
	return answers.String()
}

func TestSecretsAppearNowhere(t *testing.T) {
	t.Parallel()
	n := startWithSecrets(t)
	claims := fmt.Sprintf(`{"sub":"admin","jti":"%s","exp":%d}`, mark, time.Now().Add(time.Hour).Unix())
	token := "eyJhbGciOiJub25lIn0." + base64.RawURLEncoding.EncodeToString([]byte(claims)) + "."
	cl, err := n.kafka("SASL_SSL", scram.Auth{User: "ann", Pass: mark + "-file"}.AsSha256Mechanism())
	if err != nil {
		t.Fatal(err)
	}
	delegated, err := kadm.NewClient(cl).CreateDelegationToken(context.Background(), kadm.CreateDelegationToken{MaxLifetime: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	secret := base64.StdEncoding.EncodeToString(delegated.HMAC)
	n.secrets = append(n.secrets, token, secret, base64.StdEncoding.EncodeToString([]byte("admin:" + mark))[:16])
	shown := map[string]string{
		"an answer to a right login": n.logIn(true, token, delegated.TokenID, secret),
		"an answer to a wrong login": n.logIn(false, token, delegated.TokenID, secret),
	}
	admin, err := n.kafka("SASL_SSL", plain.Auth{User: "admin", Pass: mark + "-jaas"}.AsMechanism())
	if err != nil {
		t.Fatal(err)
	}
	described, err := kadm.NewClient(admin).DescribeBrokerConfigs(context.Background(), 1)
	if err != nil {
		t.Fatal(err)
	}
	shown["DescribeConfigs"] = fmt.Sprint(len(described[0].Configs))
	for _, c := range described[0].Configs {
		shown["DescribeConfigs"] += "\n" + c.Key + "=" + c.MaybeValue()
	}
	for _, form := range []string{"--all", "--json"} {
		out, err := exec.Command(program.Troupe(t), append([]string{"config", form}, n.settings...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("troupe config %s: %v\n%s", form, err, out)
		}
		shown["troupe config "+form] = string(out)
	}
	if err := n.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	n.ExitCode()
	shown["the log"] = n.child.Log()
	for where, text := range shown {
		if len(text) < 100 {
			t.Errorf("%s has only %q", where, text)
		}
		for _, secret := range n.secrets {
			if at := bytes.Index([]byte(text), []byte(secret)); at >= 0 {
				t.Errorf("%s shows a secret: %s", where, text[max(0, at-200):min(len(text), at+50)])
			}
		}
	}
}

func TestErrorsHidePasswordsInURLs(t *testing.T) {
	out := runShell(t, map[string]string{"TROUPE_BOOTSTRAP": "nats://ann:" + mark + "@127.0.0.1:1"}, "", "user", "list")
	if strings.Contains(out, mark) || !strings.Contains(out, configflag.Hidden) {
		t.Errorf("got %s, want an error with the password hidden", out)
	}
}

func TestErrorsInTheSettingsFileQuoteNoLine(t *testing.T) {
	path := filepath.Join(t.TempDir(), "troupe.yaml")
	if err := os.WriteFile(path, []byte("set:\n  ssl.key.password: "+mark+"\ndata: [\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if out := runShell(t, nil, "", "config", "--config", path); strings.Contains(out, mark) || !strings.Contains(out, "[3:") {
		t.Errorf("got %s, want an error with the number of the line and without the password", out)
	}
}
