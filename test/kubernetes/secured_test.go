//go:build e2e

package kubernetes

import (
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

const password = "secret of admin"

// startSecured starts a release with certificates and users from secrets, and an address for clients outside of the cluster.
func startSecured(t *testing.T) *pods {
	t.Helper()
	certificates, users := t.TempDir(), t.TempDir()
	all := render(t, `{tls: {secret: certificates}, users: {secret: users},
		external: {enabled: true, host: "kafka-{index}.example.com"}}`)
	p := newPods(t, all, map[string]string{"certificates": certificates, "users": users})
	makeCertificates(t, p.binary, certificates)
	p.write(filepath.Join(users, "users.txt"), "admin:"+password+"\n")
	for _, n := range p.nodes {
		p.start(n)
	}
	for _, n := range p.nodes {
		p.awaitReady(n)
	}
	return p
}

// makeCertificates writes a CA, and a certificate for this machine, into a directory.
func makeCertificates(t *testing.T, binary, dir string) {
	t.Helper()
	for _, command := range []string{"ca", "node"} {
		if out, err := exec.Command(binary, "cert", command, "--dir", dir).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
	}
}

// clientTLS returns the settings of a client that trusts the CA of a secured release.
func clientTLS(t *testing.T, p *pods) *tls.Config {
	t.Helper()
	return &tls.Config{RootCAs: readCA(t, p.secrets["certificates"])}
}

func readCA(t *testing.T, dir string) *x509.CertPool {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
	if err != nil {
		t.Fatal(err)
	}
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(text)
	return authorities
}

// listBrokers returns the nodes that node 1 lists on one of its ports. The client is new, so it connects to no advertised address.
func listBrokers(t *testing.T, p *pods, port string) kadm.BrokerDetails {
	t.Helper()
	cl, err := franz.NewClient(kgo.SeedBrokers(p.nodes[1].at[port]), kgo.DialTLSConfig(clientTLS(t, p)),
		kgo.SASL(scram.Auth{User: "admin", Pass: password}.AsSha512Mechanism()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	brokers, err := kadm.NewClient(cl).ListBrokers(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return brokers
}

func TestClientsInsideAndOutsideLogInAndLearnTheirAddresses(t *testing.T) {
	p := startSecured(t)
	for port, want := range map[string]string{"kafka": "127.0.0.1", "external": "kafka-1.example.com"} {
		var brokers kadm.BrokerDetails
		// Node 1 may not have applied the registration of a node that is ready.
		poll.Until(t, "three nodes", func() bool { brokers = listBrokers(t, p, port); return len(brokers) >= 3 })
		if ids := brokers.NodeIDs(); !slices.Equal(ids, []int32{0, 1, 2}) {
			t.Fatalf("clients of the port %s see the nodes %v, want 0, 1 and 2", port, ids)
		}
		if got := brokers[1]; got.Host != want || *got.Rack != "zone-1" {
			t.Errorf("clients of the port %s reach node 1 at %s, in the rack %s; want %s and zone-1", port, got.Host, *got.Rack, want)
		}
	}
}

// scrape returns the metrics of all nodes of a secured release.
func scrape(t *testing.T, p *pods) string {
	t.Helper()
	var all strings.Builder
	for _, n := range p.nodes {
		q, err := http.NewRequest(http.MethodGet, "http://"+n.at["http"]+"/metrics", nil)
		if err != nil {
			t.Fatal(err)
		}
		q.SetBasicAuth("admin", password)
		if status, text := n.ask(q, nil); status == http.StatusOK {
			t.Errorf("%s: got %d %.50s, want a request without TLS rejected", q.URL, status, text)
		}
		q.URL.Scheme = "https"
		status, text := n.ask(q, clientTLS(t, p))
		if status != http.StatusOK {
			t.Fatalf("%s: %d %s", q.URL, status, text)
		}
		all.WriteString("\n" + text)
	}
	return all.String()
}

func TestAlertsAndDashboardUseMetricsThatNodesHave(t *testing.T) {
	p := startSecured(t)
	linkFromAnotherCluster(t, p)
	var all string
	const lag = "\ntroupe_cluster_link_lag_records{" // a node has it once it leads a copy, and has heard the source
	poll.Until(t, "the metric of a link's lag", func() bool { all = scrape(t, p); return strings.Contains(all, lag) })
	for _, file := range []string{"rules", "dashboard"} {
		var names []string
		path := filepath.Join(chart, "monitoring", map[string]string{"rules": "alerts.yaml", "dashboard": "dashboard.json"}[file])
		if err := check(t, &names, "-"+file, path); err != nil {
			t.Errorf("%s: %v", path, err)
			continue
		}
		if len(names) < 10 {
			t.Errorf("%s uses only the metrics %v", path, names)
		}
		for _, name := range names {
			if name == "up" { // Prometheus adds it
				continue
			}
			if strings.HasPrefix(name, "troupe_delay_") { // test/delays checks these, on a node with a staging topic
				continue
			}
			if !strings.Contains(all, "\n"+name+" ") && !strings.Contains(all, "\n"+name+"{") {
				t.Errorf("%s uses %s, which no node has", path, name)
			}
		}
	}
}

func TestNodesWithUsersAndNoCertificatesFormACluster(t *testing.T) {
	dir := t.TempDir()
	p := newPods(t, render(t, "users: {secret: users}"), map[string]string{"users": dir})
	p.write(filepath.Join(dir, "users.txt"), "admin:"+password+"\n")
	for _, n := range p.nodes {
		p.start(n)
	}
	for _, n := range p.nodes {
		p.awaitReady(n)
	}
}
