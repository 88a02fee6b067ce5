package main

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/releasetest"
	"github.com/troupe/troupe/test/poll"
)

// commandTree returns a command and all commands below it.
func commandTree(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		all = append(all, commandTree(sub)...)
	}
	return all
}

//troupe:norace
func TestReleasedCommandsFlagsAndVariablesStay(t *testing.T) {
	var now []string
	add := func(format string, args ...any) { now = append(now, fmt.Sprintf(format, args...)) }
	// The environment is empty, and notes what is looked up in it.
	lookup := func(name string) (string, bool) {
		add("variable %s: read", name)
		return "", false
	}
	s := shell{lookup: lookup}
	for _, c := range commandTree(s.root()) {
		add("%s: command", c.CommandPath())
		for _, alias := range c.Aliases {
			add("%s: alias %s", c.CommandPath(), alias)
		}
		c.InheritedFlags() // adds them to Flags
		c.Flags().VisitAll(func(f *pflag.Flag) {
			subject := c.CommandPath() + " --" + f.Name
			add("%s: %s, default %q", subject, f.Value.Type(), f.DefValue)
			if f.Shorthand != "" {
				add("%s: shorthand -%s", subject, f.Shorthand)
			}
			if f.NoOptDefVal != "" && f.Value.Type() != "bool" {
				add("%s: without a value %q", subject, f.NoOptDefVal)
			}
		})
	}
	var serve settings
	flags := pflag.NewFlagSet("serve", pflag.ContinueOnError)
	serve.declare(flags)
	if err := serve.resolve(flags, lookup); err != nil {
		t.Fatal(err)
	}
	// These two are only looked up when a password is needed.
	lookup(passwordVariable)
	lookup(newPasswordVariable)
	for meaning, code := range map[string]int{"done": exitDone, "failed": exitFailed, "misused": exitMisused, "storage": exitStorage} {
		add("exit code %s: %d", meaning, code)
	}
	releasetest.Check(t, "testdata/released-commands.txt", "Scripts rely on it: keep it, if need be hidden and deprecated.", now)
}

//troupe:norace
func TestReleasedMetricsStay(t *testing.T) {
	t.Parallel()
	now := describeMetrics(scrapeAllMetrics(t))
	releasetest.Check(t, "testdata/released-metrics.txt", "Dashboards and alerts rely on it: keep it, and add another metric.", now)
}

// scrapeAllMetrics scrapes a node that has all metrics: one with a certificate, a link to another node and a Kafka client.
func scrapeAllMetrics(t *testing.T) string {
	t.Helper()
	certs := t.TempDir()
	for _, args := range [][]string{{"cert", "ca", "--dir", certs}, {"cert", "node", "--dir", certs, "--host", "127.0.0.1"}} {
		var out strings.Builder
		s := shell{out: &out, err: &out, lookup: func(string) (string, bool) { return "", false }}
		if code := s.run(t.Context(), args); code != exitDone {
			t.Fatalf("troupe %v: got exit code %d, want %d: %s", args, code, exitDone, &out)
		}
	}
	listeners := []string{"--tls", certs, "--peer", "127.0.0.1:0", "--http", "127.0.0.1:0", "--set", "balancer.enable=false"}
	first := spawn(t, filepath.Join(t.TempDir(), "data"), listeners...)
	addDelaysAndLink(t, first, filepath.Join(certs, "ca.pem"))
	joining := append(listeners, "--node-id", "2", "--seeds", readyAddress(t, first, "peer"))
	second := spawn(t, filepath.Join(t.TempDir(), "data"), joining...)
	ca, err := os.ReadFile(filepath.Join(certs, "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	trust := &tls.Config{RootCAs: x509.NewCertPool()}
	trust.RootCAs.AppendCertsFromPEM(ca)
	if err := second.client(t, kgo.DialTLSConfig(trust)).Ping(t.Context()); err != nil {
		t.Fatal(err)
	}
	var text string
	poll.NoError(t, func() error {
		text = scrapeMetrics(t, readyAddress(t, first, "http"), trust)
		return poll.Want(strings.Contains(text, "troupe_delay_") && strings.Contains(text, "troupe_cluster_link_lag"),
			"got %s, want metrics of delays and of a linked topic", text)
	})
	return text
}

// addDelaysAndLink makes a single node use the features whose metrics have no series otherwise.
func addDelaysAndLink(t *testing.T, n *child, ca string) {
	t.Helper()
	source, _, _ := serveNode(t)
	there := " -b " + n.addr() + " --tls-ca " + ca
	for _, line := range []string{
		"topic create linked -b " + source,
		"topic create orders --set troupe.delay.source=later" + there,
		"topic create later --replication-factor 1 --set troupe.delay.target=orders" + there,
		"link create east --from " + source + " --operator " + readyAddress(t, n, "http") + there,
	} {
		expectParts(t, runShell(t, nil, "", strings.Fields(line)...), "not exit")
	}
}

// readyAddress returns the address of a listener from a node's ready line.
func readyAddress(t *testing.T, c *child, listener string) string {
	t.Helper()
	found := regexp.MustCompile(` ` + listener + `=(\S+)`).FindStringSubmatch(c.ready)
	if found == nil {
		t.Fatalf("ready line: got %q, want the address of %s in it", c.ready, listener)
	}
	return found[1]
}

func scrapeMetrics(t *testing.T, address string, trust *tls.Config) string {
	t.Helper()
	client := http.Client{Transport: &http.Transport{TLSClientConfig: trust, DisableKeepAlives: true}}
	response, err := client.Get("https://" + address + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK {
		t.Fatalf("GET /metrics: got %s, %v, want 200: %s", response.Status, err, text)
	}
	return string(text)
}

// describeMetrics returns the type and the label names of each of Troupe's own metrics in Prometheus's text format.
func describeMetrics(text string) (facts []string) {
	label := regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
	// The first sample of a metric follows its type.
	for _, m := range regexp.MustCompile(`(?m)^# TYPE (troupe_\w+) (\w+)\n(.*)$`).FindAllStringSubmatch(text, -1) {
		var labels []string
		for _, l := range label.FindAllStringSubmatch(m[3], -1) {
			labels = append(labels, l[1])
		}
		slices.Sort(labels)
		facts = append(facts, fmt.Sprintf("%s: %s, labels %v", m[1], m[2], labels))
	}
	return facts
}
