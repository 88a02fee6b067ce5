// Package secured starts a cluster whose clients use TLS and log in. It is set up with the commands of the manual.
package secured

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
	"github.com/troupe/troupe/test/program"
)

// Cluster has three nodes. The user ann may use all topics and groups, and root may do everything.
type Cluster struct {
	Nodes  []*process.Node
	Access Access
	// Peers, SASL, NATS and WebSocket are the addresses of the nodes' listeners: for other nodes, for Kafka clients that log in
	// with SASL, and for NATS clients. Node.Bootstrap is the one for Kafka clients with certificates.
	Peers, SASL, NATS, WebSocket []string

	t      testing.TB
	binary string
	dir    string
}

// Access is what a client needs to connect and log in, in every way. Programs in other languages read it as JSON.
type Access struct {
	// SASL, TLS and NATS are the addresses of the listeners, separated by commas: those for Kafka clients that log in with
	// SASL, those for Kafka clients with certificates, and those for NATS clients.
	SASL string `json:"sasl"`
	TLS  string `json:"tls"`
	NATS string `json:"nats"`
	// CA and Certificate are PEM files. The second has the client's key, too.
	CA          string `json:"ca"`
	Certificate string `json:"certificate"`
	User        string `json:"user"`
	Password    string `json:"password"`
	Token       string `json:"token"` // a JSON Web Token
	Delegation  struct {
		ID   string `json:"id"`
		HMAC string `json:"hmac"`
	} `json:"delegation"`
}

// Start starts a cluster, which is stopped at the end of the test.
func Start(t testing.TB) *Cluster {
	t.Helper()
	c := &Cluster{t: t, binary: program.Troupe(t), dir: t.TempDir()}
	for _, args := range [][]string{{"ca"}, {"node"}, {"client", "ann"}, {"client", "root"}} {
		c.command(nil, append([]string{"cert", "--dir", c.dir}, args...)...)
	}
	c.Access = Access{CA: c.Path("ca.pem"), Certificate: c.Path("ann.pem"), User: "ann", Password: "password of ann"}
	issuer := NewIssuer(t, c.Path("keys.json"))
	c.Access.Token = issuer.Token("ann", time.Hour)
	c.start(issuer)
	c.addUser()
	return c
}

// Path returns the path of a file in the directory with the certificates.
func (c *Cluster) Path(name string) string { return filepath.Join(c.dir, name) }

// command runs the binary with more environment variables, and returns its output.
func (c *Cluster) command(env []string, args ...string) string {
	c.t.Helper()
	cmd := exec.CommandContext(c.t.Context(), c.binary, args...)
	cmd.Env = append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		c.t.Fatalf("troupe %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// Inspect runs a command of the binary as root, and returns its output, also if it fails. It is for the message of a failed test.
func (c *Cluster) Inspect(args ...string) string {
	cmd := exec.CommandContext(c.t.Context(), c.binary, args...)
	cmd.Env = append(append(os.Environ(), c.rootEnv()...), "TROUPE_OPERATOR="+c.Nodes[0].HTTP)
	out, err := cmd.CombinedOutput()
	if err != nil {
		out = fmt.Appendln(out, err)
	}
	return fmt.Sprintf("$ troupe %s\n%s", strings.Join(args, " "), out)
}

// rootEnv returns the environment variables with which the binary logs in as root.
func (c *Cluster) rootEnv() []string {
	return []string{"TROUPE_BOOTSTRAP=" + c.Access.TLS, "TROUPE_TLS_CA=" + c.Access.CA, "TROUPE_TLS_CERT=" + c.Path("root.pem")}
}

func (c *Cluster) start(issuer *Issuer) {
	c.t.Helper()
	const count = 3
	free := ports.Free(c.t, 4*count)
	c.Peers, c.SASL, c.NATS, c.WebSocket = free[:count], free[count:2*count], free[2*count:3*count], free[3*count:]
	c.Nodes = make([]*process.Node, count)
	var starting sync.WaitGroup
	for i := range c.Nodes {
		starting.Go(func() {
			c.Nodes[i] = process.Start(c.t, process.Binary(c.binary), process.Args(issuer.Args()...), process.Args(
				"--node-id", fmt.Sprint(i+1), "--peer", c.Peers[i], "--seeds", strings.Join(c.Peers, ","), "--nats-routes", "127.0.0.1:0",
				"--tls", c.dir, "--kafka", "SASL_SSL="+c.SASL[i], "--nats", c.NATS[i], "--nats-websocket", c.WebSocket[i],
				"--super-users", "root",
				"--set", "ssl.client.auth=required", "--set", `ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/`,
				"--set", "offsets.topic.num.partitions=4"))
		})
	}
	starting.Wait()
	if c.t.Failed() {
		c.t.FailNow()
	}
	var certificates []string
	for _, n := range c.Nodes {
		certificates = append(certificates, n.Bootstrap)
	}
	c.Access.SASL, c.Access.TLS, c.Access.NATS = strings.Join(c.SASL, ","), strings.Join(certificates, ","), strings.Join(c.NATS, ",")
}

// addUser makes the user ann, with a password, the right to use all topics and groups, and a delegation token.
func (c *Cluster) addUser() {
	c.t.Helper()
	root := c.rootEnv()
	c.command(append(root, "TROUPE_NEW_PASSWORD="+c.Access.Password), "user", "add", c.Access.User)
	c.command(root, "acl", "add", c.Access.User, "all", "--topic", "*", "--group", "*")
	ann := []string{"TROUPE_BOOTSTRAP=" + c.Access.SASL, "TROUPE_TLS_CA=" + c.Access.CA, "TROUPE_USER=ann",
		"TROUPE_PASSWORD=" + c.Access.Password}
	c.command(ann, "token", "create", "--out", c.Path("token.properties"))
	text, err := os.ReadFile(c.Path("token.properties"))
	if err != nil {
		c.t.Fatal(err)
	}
	fields := strings.Split(string(text), `"`)
	c.Access.Delegation.ID, c.Access.Delegation.HMAC = fields[1], fields[3]
}

// TLS returns the configuration of a client, with the certificate of ann or without.
func (c *Cluster) TLS(withCertificate bool) *tls.Config {
	c.t.Helper()
	authority, err := os.ReadFile(c.Access.CA)
	if err != nil {
		c.t.Fatal(err)
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(authority)
	if withCertificate {
		own, err := tls.LoadX509KeyPair(c.Access.Certificate, c.Access.Certificate)
		if err != nil {
			c.t.Fatal(err)
		}
		config.Certificates = []tls.Certificate{own}
	}
	return config
}

// Metric returns the values of a metric of a node, one for each set of labels.
func (c *Cluster) Metric(n *process.Node, name string) []float64 {
	c.t.Helper()
	config := c.TLS(false)
	root, err := tls.LoadX509KeyPair(c.Path("root.pem"), c.Path("root.pem"))
	if err != nil {
		c.t.Fatal(err)
	}
	config.Certificates = []tls.Certificate{root}
	answer, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}).
		Get("https://" + n.HTTP + "/metrics")
	if err != nil {
		c.t.Fatal(err)
	}
	defer answer.Body.Close()
	var values []float64
	for lines := bufio.NewScanner(answer.Body); lines.Scan(); {
		series, value, _ := strings.Cut(lines.Text(), " ")
		if series, _, _ = strings.Cut(series, "{"); series != name {
			continue
		}
		parsed, err := strconv.ParseFloat(value, 64)
		if err != nil {
			c.t.Fatal(err)
		}
		values = append(values, parsed)
	}
	return values
}
