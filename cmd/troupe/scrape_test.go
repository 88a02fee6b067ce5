package main

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/cli"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/test/poll"
)

// scrapeAllMetrics scrapes a node that has all metrics: one with a certificate, a link to another node and a Kafka client.
func scrapeAllMetrics(t *testing.T) string {
	t.Helper()
	certs := t.TempDir()
	for _, args := range [][]string{{"cert", "ca", "--dir", certs}, {"cert", "node", "--dir", certs, "--host", "127.0.0.1"}} {
		var out strings.Builder
		s := cli.Shell{Out: &out, Err: &out, Lookup: func(string) (string, bool) { return "", false }}
		if code := run(t.Context(), s, args); code != cli.ExitDone {
			t.Fatalf("troupe %v: got exit code %d, want %d: %s", args, code, cli.ExitDone, &out)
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
		return poll.Want(strings.Contains(text, "troupe_delay_") && strings.Contains(text, "troupe_cluster_link_lag_records"),
			"got %s, want metrics of delays and of a linked topic", text)
	})
	return text
}

// addDelaysAndLink makes a single node use the features whose metrics have no series otherwise.
func addDelaysAndLink(t *testing.T, n *child, ca string) {
	t.Helper()
	source, _, _ := nodetest.Serve(t)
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
