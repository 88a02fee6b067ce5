package main

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/go-jose/go-jose/v4"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
	"github.com/troupe/troupe/test/scratch"
)

// wayOut is a remedy: its words in the error, and the arguments that follow them, in place of the faulty ones.
type wayOut struct{ printed, args string }

const (
	saslListener = "--kafka SASL_PLAINTEXT=127.0.0.1:0 --users users "
	openListener = "--kafka 127.0.0.1:0 "

	standardAuthorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
)

func keepingPlaintext(listener string) wayOut {
	flag := "--set listener.security.protocol.map=" + listener + ":PLAINTEXT"
	return wayOut{flag, "--kafka " + listener + "=127.0.0.1:0 " + flag}
}

// refusals has a row for each reason for which a node does not start with security that it would not enforce.
var refusals = []struct {
	name string
	// args are those of all starts, and fault is added for the one that is refused.
	args, fault string
	// earlier are the arguments of a start that founds the cluster first. The fault is then in its metadata, which config does not read.
	earlier string
	ways    []wayOut
}{
	{name: "peers without certificates", args: saslListener + "--peer 127.0.0.1:0 --nats-routes 127.0.0.1:0", ways: []wayOut{
		{"--tls", "--tls tls"}, {"--peer-tls off", "--peer-tls off"}, {"--tls", "--tls tls --peer-tls accept"},
	}},
	{name: "peers beside NATS clients that authenticate", args: openListener + "--nats 127.0.0.1:0 --nats-auth on --peer 127.0.0.1:0",
		ways: []wayOut{{"--tls", "--tls tls"}, {"--peer-tls off", "--peer-tls off"}}},
	{name: "no mode for ACLs", earlier: openListener, args: saslListener, ways: []wayOut{
		{"--set authorizer.mode=record", "--set authorizer.mode=record"}, {"--set authorizer.mode=off", "--set authorizer.mode=off"},
		{"authorizer.mode", "--set authorizer.class.name=" + standardAuthorizer},
	}},
	{name: "a misspelt protocol", fault: "--kafka SASL-PLAINTEXT=127.0.0.1:0", ways: []wayOut{
		keepingPlaintext("SASL-PLAINTEXT"),
		{"name it SASL_SSL, SASL_PLAINTEXT or SSL", "--kafka SASL_PLAINTEXT=127.0.0.1:0 --set authorizer.mode=on"},
	}},
	{name: "a name that promises TLS", fault: "--kafka TLS=127.0.0.1:0", ways: []wayOut{
		keepingPlaintext("TLS"),
		{"or SSL", "--kafka SSL=127.0.0.1:0 --tls tls"},
	}},
	{name: "users without any SASL", args: "--users users", fault: "--kafka SALS=127.0.0.1:0", ways: []wayOut{
		{"name it SASL_SSL", "--kafka SASL_SSL=127.0.0.1:0 --tls tls"},
		keepingPlaintext("SALS"),
	}},
	{name: "an unverified issuer", args: saslListener + "--set sasl.oauthbearer.jwks.endpoint.url=file://KEYS", ways: []wayOut{
		{"sasl.oauthbearer.expected.issuer", "--set sasl.oauthbearer.expected.issuer=us"},
		{"sasl.oauthbearer.allow.unverified.issuer=true", "--set sasl.oauthbearer.allow.unverified.issuer=true"},
	}},
	{name: "a custom authorizer", args: saslListener, fault: "--set authorizer.class.name=com.example.Rules", ways: []wayOut{
		{standardAuthorizer, "--set authorizer.class.name=" + standardAuthorizer}, {"only remove it", ""},
	}},
	{name: "a custom policy", args: openListener, fault: "--set create.topic.policy.class.name=com.example.Names", ways: []wayOut{
		{"authentication and ACLs", "--set authorizer.mode=on"}, {"only remove it", ""},
	}},
	{name: "a listener's mapping rules", args: saslListener, fault: "--set listener.name.ssl.ssl.principal.mapping.rules=DEFAULT",
		ways: []wayOut{{"use ssl.principal.mapping.rules", "--set ssl.principal.mapping.rules=DEFAULT"}, {"only remove it", ""}}},
	{name: "a blocked address", args: openListener, fault: "--set max.connections.per.ip.overrides=10.0.0.1:0",
		ways: []wayOut{{"remove it, and use a firewall", ""}}},
}

// site is a working directory with the file users, certificates in tls, and a provider's keys, for which KEYS stands in arguments.
type site struct {
	*testing.T
	dir string
}

func newSite(t *testing.T) site {
	s := site{t, scratch.Dir(t)}
	key, _ := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	keys, _ := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: key.Public()}}})
	for name, content := range map[string][]byte{"users": []byte("admin:secret\n"), "keys.json": keys} {
		if err := os.WriteFile(filepath.Join(s.dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for _, kind := range []string{"ca", "node"} {
		if out := runShell(t, nil, "", "cert", kind, "--dir", filepath.Join(s.dir, "tls")); strings.Contains(out, "exit ") {
			t.Fatal(out)
		}
	}
	return s
}

// command returns serve or config, without any listener but those of args.
func (s site) command(ctx context.Context, name, args string) *exec.Cmd {
	line := name + " --http off --nats off --peer off --nats-routes off " + args
	line = strings.ReplaceAll(line, "KEYS", filepath.Join(s.dir, "keys.json"))
	cmd := exec.CommandContext(ctx, program.Troupe(s.T), strings.Fields(line)...)
	cmd.Dir = s.dir
	return cmd
}

// serves starts a node, and stops it once it is ready.
func (s site) serves(args string) {
	s.Helper()
	c := process.New(s.T, "the node")
	if err := c.Start(s.command(context.Background(), "serve", args)); err != nil {
		s.Fatal(err)
	}
	_, err := c.AwaitReady()
	if err == nil {
		err = c.Stop()
	}
	if err != nil {
		s.Fatalf("serve %s: got %v, want it to serve", args, err)
	}
}

// refuses checks that serve or config exits with 2, and prints each way out.
func (s site) refuses(name, args string, ways ...wayOut) {
	s.Helper()
	program.Troupe(s.T) // before the deadline, since it may have to be built
	ctx, cancel := context.WithTimeout(s.Context(), hangAfter)
	defer cancel()
	cmd := s.command(ctx, name, args)
	out, err := cmd.CombinedOutput()
	_, message, _ := strings.Cut(string(out), "troupe: ")
	for _, way := range ways {
		if cmd.ProcessState.ExitCode() != cli.ExitMisused || !strings.Contains(message, way.printed) {
			s.Fatalf("%s %s: got %v and %s, want exit code 2 and %q", name, args, err, out, way.printed)
		}
	}
}

func TestNodeRefusesSecurityThatItWouldNotEnforceAndItsRemediesWork(t *testing.T) {
	t.Parallel()
	for _, r := range refusals {
		t.Run(r.name, func(t *testing.T) {
			s := newSite(t)
			if r.earlier != "" {
				s.serves(r.earlier)
			} else {
				s.refuses("config", r.args+" "+r.fault, r.ways...)
			}
			s.refuses("serve", r.args+" "+r.fault, r.ways...)
			for _, way := range r.ways {
				s.serves(r.args + " " + way.args)
			}
		})
	}
}

func TestSecuredNodeClosesItsDefaultPeerPortsUnlessItNeedsThem(t *testing.T) {
	t.Parallel()
	const secured = "--kafka SASL_PLAINTEXT=:1 "
	for _, c := range []struct{ args, peersFile, want string }{
		{secured, "", "closed"},
		{secured + "--peer off", "", "closed"},
		{secured, "{}", "closed"},
		{secured, `{"2":{"host":"b","port":9093}}`, "refused"},
		{secured + "--peer off", `{"2":{"host":"b","port":9093}}`, "refused"},
		{secured + "--seeds b:9093", "", "refused"},
		{secured + "--peer-advertise a:9093", "", "refused"},
		{secured + "--peer-tls off", "", "open"},
		{"", "", "open"},
	} {
		dir := t.TempDir()
		if c.peersFile != "" {
			if err := os.WriteFile(filepath.Join(dir, "peers.json"), []byte(c.peersFile), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		out, got := runShell(t, nil, "", append([]string{"config", "--data", dir}, strings.Fields(c.args)...)...), "closed"
		if strings.Contains(out, "exit 2") {
			got = "refused"
		} else if strings.Contains(out, "127.0.0.1:9093") || strings.Contains(out, "127.0.0.1:6222") {
			got = "open"
		}
		if got != c.want {
			t.Errorf("%s with the peers %s: got %s, want %s:\n%s", c.args, c.peersFile, got, c.want, out)
		}
	}
}
