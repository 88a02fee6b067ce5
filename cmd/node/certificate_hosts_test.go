package node

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/certificates"
	"github.com/troupe/troupe/cmd/node/datadir"
)

func TestCertificateWithoutTheAdvertisedHostFailsTheCheckIfAnEarlierOneHadIt(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ca, _, err := certificates.NewAuthority("test", time.Now(), time.Hour)
	must(err)
	dir, files := t.TempDir(), certificates.InDirectory(t.TempDir())
	must(os.WriteFile(files.Authorities, ca.PEM, 0o600))
	issueFor := func(host string) {
		subject := certificates.Subject{Name: "node", Hosts: []string{host}, Node: true, Valid: time.Hour}
		certificate, key, err := ca.Issue(subject, time.Now())
		must(err)
		must(certificates.WriteFiles(files.Certificate, certificate, files.Key, key, true))
	}
	var n *Node
	restart := func(advertised string) {
		if n != nil {
			must(n.Stop(t.Context()))
		}
		o := options(t, dir)
		o.Kafka[0].Advertise = advertised + ":0"
		o.TLS, err = certificates.Open(files, clock.System(), o.Log)
		must(err)
		t.Cleanup(o.TLS.Close)
		n = start(t, o)
	}
	all := func(string) bool { return true }
	expect := func(what, cause, check string) {
		t.Helper()
		awaitReason(t, what, func() (err error) {
			for _, f := range n.faults(all) {
				err = errors.Join(err, fmt.Errorf("%s %s: %s", f.Severity, f.Cause, n.health.Details(all)[f.Cause]))
			}
			return err
		}, cause)
		awaitReason(t, "the check after "+what, func() error { return n.ClusterInSync(0) }, check)
	}
	detail := ": the certificate in " + files.Certificate + " is not valid for a.example.com, the host of the Kafka listener"
	const fails = "is not valid for its host, as the previous one was"

	issueFor("b.example.com")
	restart("a.example.com")
	expect("a first certificate without the host", "warning missing_host_name"+detail, "")
	issueFor("*.example.com")
	expect("a wildcard", "", "")
	awaitReason(t, "the saved hosts", func() error {
		hosts, err := datadir.ReadCertifiedHosts(dir)
		return fmt.Errorf("%v %w", hosts, err)
	}, "a.example.com")
	issueFor("b.example.com")
	expect("a renewal without the host", "problem lost_host_name"+detail, fails)
	restart("a.example.com")
	if err := n.ClusterInSync(0); err == nil || !strings.Contains(err.Error(), fails) {
		t.Errorf("the first check after a restart: got %v, want %q", err, fails)
	}
	must(os.Remove(filepath.Join(dir, datadir.CertifiedHostsFile)))
	restart("a.example.com")
	expect("the operator has accepted it", "warning missing_host_name"+detail, "")
	restart("b.example.com")
	expect("another advertised host", "", "")
}

func TestCertificateThatLosesItsIntermediateCAFailsTheCheck(t *testing.T) {
	t.Parallel()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	public, private, err := ed25519.GenerateKey(nil)
	must(err)
	issue := func(subject, issuer string) string {
		c := &x509.Certificate{Subject: pkix.Name{CommonName: subject}, NotAfter: time.Now().Add(time.Hour), BasicConstraintsValid: true,
			IsCA: subject != "leaf", DNSNames: []string{"a.example.com"}}
		raw, err := x509.CreateCertificate(rand.Reader, c, &x509.Certificate{Subject: pkix.Name{CommonName: issuer}}, public, private)
		must(err)
		return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: raw}))
	}
	key, err := x509.MarshalPKCS8PrivateKey(private)
	must(err)
	file := filepath.Join(t.TempDir(), "tls.pem")
	install := func(chain string) {
		must(os.WriteFile(file+".new", append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), chain...), 0o600))
		must(os.Rename(file+".new", file))
	}
	install(issue("leaf", "ca") + issue("ca", "root"))
	o := options(t, t.TempDir())
	o.Kafka[0].Name, o.Kafka[0].Advertise = "SSL", "a.example.com:0"
	o.Static = map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.location": file}
	n := start(t, o)
	check := func() error { return n.ClusterInSync(0) }
	awaitReason(t, "the check with the whole chain", check, "")
	install(issue("leaf", "ca"))
	awaitReason(t, "the check without the intermediate CA", check, "has lost its intermediate CA")
	install(issue("leaf", "ca") + issue("ca", "root"))
	awaitReason(t, "the check after appending it", check, "")
}

func TestEachListenerForClientsHasItsHostCompared(t *testing.T) {
	n := &Node{o: Options{TLS: &certificates.Store{}, NATS: ":4222", NATSWebSocket: "127.0.0.1:4223", HTTP: "10.0.0.1:8080"}}
	n.listeners.kafka = []kafkaListener{{name: "PLAIN"}, {name: "SSL", certificates: n.o.TLS}}
	n.listeners.kafka[0].advertised.Host, n.listeners.kafka[1].advertised.Host = "inside", "outside"
	var got []string
	for _, h := range n.tlsHosts() {
		got = append(got, fmt.Sprint(h.Listener, " ", h.Name, " ", h.Guessed))
	}
	const want = "Kafka listener SSL outside false, NATS listener inside false, HTTP listener 10.0.0.1 true"
	if strings.Join(got, ", ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
