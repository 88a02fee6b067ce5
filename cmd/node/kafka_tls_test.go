package node

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/actors/network/certificates"
)

// issue makes an authority, a node's certificate and one of the client ann. It returns the paths of two PEM files, and a
// configuration for clients without a certificate.
func issue(t *testing.T) (node, authority string, client *tls.Config, ann tls.Certificate) {
	t.Helper()
	ca, _, err := certificates.NewAuthority("test", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	certificate, key, err := ca.Issue(certificates.Subject{Name: "node", Hosts: []string{"127.0.0.1"}, Valid: time.Hour}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	node, authority = filepath.Join(t.TempDir(), "node.pem"), filepath.Join(t.TempDir(), "ca.pem")
	for path, text := range map[string][]byte{node: append(certificate, key...), authority: ca.PEM} {
		if err := os.WriteFile(path, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if certificate, key, err = ca.Issue(certificates.Subject{Name: "ann", Valid: time.Hour}, time.Now()); err != nil {
		t.Fatal(err)
	}
	if ann, err = tls.X509KeyPair(certificate, key); err != nil {
		t.Fatal(err)
	}
	client = &tls.Config{RootCAs: x509.NewCertPool()}
	client.RootCAs.AppendCertsFromPEM(ca.PEM)
	return node, authority, client, ann
}

func TestKafkaListenersUseTLS(t *testing.T) {
	node, authority, config, ann := issue(t)
	o := options(t, t.TempDir())
	o.Kafka = []Listener{{Name: "SSL", Bind: "127.0.0.1:0"}, {Name: "SASL_SSL", Bind: "127.0.0.1:0"}}
	o.Static = map[string]string{
		"ssl.keystore.type": "PEM", "ssl.keystore.location": node, "ssl.truststore.location": authority, "ssl.client.auth": "required",
		"listener.name.sasl_ssl.plain.sasl.jaas.config": `PlainLoginModule required user_admin="secret";`,
	}
	n := start(t, o)
	withCertificate := config.Clone()
	withCertificate.Certificates = []tls.Certificate{ann}
	login := kgo.SASL(plain.Auth{User: "admin", Pass: "secret"}.AsMechanism())
	for name, test := range map[string]struct {
		listener string
		options  []kgo.Opt
		refused  bool
	}{
		"with a certificate":    {"SSL", []kgo.Opt{kgo.DialTLSConfig(withCertificate)}, false},
		"without a certificate": {"SSL", []kgo.Opt{kgo.DialTLSConfig(config)}, true},
		"without TLS":           {"SSL", nil, true},
		"with a password":       {"SASL_SSL", []kgo.Opt{kgo.DialTLSConfig(config), login}, false},
		"without a login":       {"SASL_SSL", []kgo.Opt{kgo.DialTLSConfig(withCertificate)}, true},
	} {
		c := client(t, n, append(test.options, kgo.SeedBrokers(n.KafkaAddrs()[test.listener]), kgo.RequestRetries(0))...)
		ctx, cancel := context.WithTimeout(context.Background(), hangAfter)
		if err := c.Ping(ctx); (err != nil) != test.refused {
			t.Errorf("%s: got error %v, want one: %v", name, err, test.refused)
		}
		cancel()
	}
}

func TestListenerWithUnusableTLSRefusesToStart(t *testing.T) {
	node, _, _, _ := issue(t)
	store := filepath.Join(t.TempDir(), "store.jks")
	if err := os.WriteFile(store, []byte("\xfe\xed\xfe\xed\x00\x00\x00\x02"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, static := range map[string]map[string]string{
		"--tls":                 nil,
		"keytool":               {"ssl.keystore.location": store},
		"ssl.keystore.key":      {"ssl.keystore.location": node, "listener.name.ssl.ssl.keystore.key": "x"},
		"ssl.enabled.protocols": {"ssl.keystore.location": node, "ssl.enabled.protocols": "TLSv1.1"},
		"ssl.cipher.suites":     {"ssl.keystore.location": node, "ssl.cipher.suites": "TLS_NULL"},
		"other CAs":             {"ssl.keystore.location": node, "ssl.truststore.certificates": "x", "ssl.client.auth": "required"},
		"PEM format":            {"ssl.keystore.certificate.chain": "x", "ssl.keystore.key": "secret"},
	} {
		o := options(t, t.TempDir())
		o.Kafka, o.Static = []Listener{{Name: "SSL", Bind: "127.0.0.1:0"}}, static
		n, err := Start(context.Background(), o)
		if err == nil {
			stop(t, n)
			t.Errorf("%v: the node started", static)
		} else if !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%v: got %v, want an error that names %s", static, err, want)
		}
	}
}

// A listener whose login is configured by Kafka's names has the same consequences as one that is named after its protocol.
func TestProtocolOfAListenerDecidesAboutLoginsEverywhere(t *testing.T) {
	for name, test := range map[string]struct {
		listener string
		static   map[string]string
		want     LoginMode
	}{
		"by its name":      {"SASL_SSL", nil, LoginRequired},
		"in lower case":    {"sasl_ssl", nil, LoginRequired},
		"by the map":       {"CLIENTS", map[string]string{"listener.security.protocol.map": "CLIENTS:SASL_SSL"}, LoginRequired},
		"by a certificate": {"SSL", map[string]string{"listener.name.ssl.ssl.client.auth": "required"}, LoginRequired},
		"TLS alone":        {"SSL", nil, LoginOff},
	} {
		o := Options{Kafka: []Listener{{Name: test.listener}}, Static: test.static}
		if got := o.natsLogin(); got != test.want {
			t.Errorf("%s: NATS clients have the login %q, want %q", name, got, test.want)
		}
	}
}

func TestListenerWithoutAProtocolIsRefused(t *testing.T) {
	o := options(t, t.TempDir())
	o.Kafka = []Listener{{Name: "CLIENTS", Bind: "127.0.0.1:0"}, {Name: "SSL", Bind: "127.0.0.1:0"}}
	for protocols, refused := range map[string]bool{"CLIENT:SASL_SSL": true, "clients:SASL_SSL": false, "": false} {
		o.Static = map[string]string{"listener.security.protocol.map": protocols}
		if err := o.Check(); (err != nil) != refused || err != nil && !strings.Contains(err.Error(), "CLIENTS") {
			t.Errorf("%q: got %v, want an error about CLIENTS: %v", protocols, err, refused)
		}
	}
}

func TestExpiryOfAListenersOwnCertificateIsReported(t *testing.T) {
	t.Parallel()
	file, _, _, _ := issue(t)
	o := options(t, t.TempDir())
	o.Kafka = []Listener{{Name: "SSL", Bind: "127.0.0.1:0"}}
	o.Static = map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.location": file}
	n := start(t, o)
	expires := n.certificates.OfListeners()[0].Expires()
	want := fmt.Sprint("troupe_tls_certificate_expiry_timestamp_seconds ", float64(expires.Unix()))
	if _, got := get(t, n, "/metrics"); !strings.Contains(got, want) {
		t.Errorf("got the metrics %s, want %s", got, want)
	}
	want = fmt.Sprintf("%q:%q", file, expires.Format(time.RFC3339))
	if got := string(n.doctorReport(false, func(string) bool { return true })); !strings.Contains(got, want) {
		t.Errorf("got the report %s, want %s", got, want)
	}
}
