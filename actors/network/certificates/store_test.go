package certificates

import (
	"crypto/tls"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit/logtest"
)

const year = 365 * 24 * time.Hour

// issue writes an authority and the certificate of a subject into dir, as for a node.
func issue(t *testing.T, dir string, a *Authority, s Subject, now time.Time) Files {
	t.Helper()
	certificate, key, err := a.Issue(s, now)
	if err != nil {
		t.Fatal(err)
	}
	f := InDirectory(dir)
	if err := WriteFiles(f.Certificate, certificate, f.Key, key, true); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(f.Authorities, a.PEM, 0o644); err != nil {
		t.Fatal(err)
	}
	return f
}

func newAuthority(t *testing.T, now time.Time) *Authority {
	t.Helper()
	a, _, err := NewAuthority("test authority", now, 10*year)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func open(t *testing.T, f Files, c clock.Clock, log *logtest.Buffer) *Store {
	t.Helper()
	s, err := Open(f, c, zerolog.New(log))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// shake makes a TLS connection between two configurations, and returns the states of the client and the server.
func shake(t *testing.T, client, server *tls.Config) (c, s tls.ConnectionState, clientErr, serverErr error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	near, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	far, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	up, down := tls.Client(near, client), tls.Server(far, server)
	done := make(chan struct{})
	go func() {
		defer close(done)
		if serverErr = down.Handshake(); serverErr == nil {
			_, serverErr = down.Write([]byte{1})
		}
		far.Close()
	}()
	if clientErr = up.Handshake(); clientErr == nil {
		_, clientErr = up.Read(make([]byte, 1))
	}
	near.Close()
	<-done
	return up.ConnectionState(), down.ConnectionState(), clientErr, serverErr
}

func TestNewConnectionsUseReplacedFiles(t *testing.T) {
	now := time.Now()
	a, c, log := newAuthority(t, now), clock.NewVirtual(now), &logtest.Buffer{}
	dir := t.TempDir()
	f := issue(t, dir, a, Subject{Name: "first", Hosts: []string{"localhost"}, Valid: year}, now)
	s := open(t, f, c, log)
	server, client := s.Server(tls.NoClientCert), s.Client()
	client.ServerName = "localhost"
	name := func() string {
		seen, _, err, _ := shake(t, client, server)
		if err != nil {
			t.Fatal(err)
		}
		return seen.PeerCertificates[0].Subject.CommonName
	}
	if got := name(); got != "first" {
		t.Fatalf("the certificate is of %s, want first", got)
	}
	issue(t, dir, a, Subject{Name: "second", Hosts: []string{"localhost"}, Valid: year}, now)
	s.check()
	if got := name(); got != "second" {
		t.Errorf("after a change the certificate is of %s, want second", got)
	}
	if err := os.WriteFile(f.Key, []byte("nothing"), 0o600); err != nil {
		t.Fatal(err)
	}
	for range 4 {
		s.check()
	}
	if got := name(); got != "second" {
		t.Errorf("after a broken change the certificate is of %s, want second", got)
	}
	if got := log.Count("can't be used"); got != 1 {
		t.Errorf("the broken file was logged %d times, want once: %s", got, log)
	}
}

func TestRereadLoadsOrRejectsFilesAtOnce(t *testing.T) {
	now := time.Now()
	a, dir, subject := newAuthority(t, now), t.TempDir(), Subject{Name: "node", Valid: year}
	s := open(t, issue(t, dir, a, subject, now), clock.NewVirtual(now), &logtest.Buffer{})
	f := issue(t, dir, a, subject, now)
	s.Reread()
	if s.Reloads() != 1 || s.Fault() != "" {
		t.Errorf("got %d reloads and the fault %q, want 1 and none", s.Reloads(), s.Fault())
	}
	if err := os.Remove(f.Key); err != nil {
		t.Fatal(err)
	}
	s.Reread()
	if !strings.Contains(s.Fault(), f.Key) {
		t.Errorf("got the fault %q, want one that names %s", s.Fault(), f.Key)
	}
}

func TestReloadRejectsWhatAStartWould(t *testing.T) {
	now := time.Now()
	a, dir, node := newAuthority(t, now), t.TempDir(), Subject{Name: "node", Node: true, Valid: year}
	f, c := issue(t, dir, a, node, now), clock.NewVirtual(now)
	s := open(t, f, c, &logtest.Buffer{})
	s.RequireNode()
	expect := func(want string) {
		t.Helper()
		s.check()
		s.check()
		if got := s.Fault(); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("got the fault %q, want %q", got, want)
		}
	}
	if err := os.WriteFile(f.Authorities, newAuthority(t, now).PEM, 0o644); err != nil {
		t.Fatal(err)
	}
	expect("not among the authorities")
	issue(t, dir, a, Subject{Name: "client", Valid: year}, now)
	expect("not one of a node")
	if err := s.CheckOwn(); err != nil || s.Reloads() != 0 {
		t.Errorf("got %d reloads and %v, want the first certificates in use", s.Reloads(), err)
	}
	issue(t, dir, a, node, now)
	expect("")
	s.Close()
	c.Advance(2 * year)
	expect("expired")
}

func TestUnusableFilesAreExplained(t *testing.T) {
	now := time.Now()
	a := newAuthority(t, now)
	dir := t.TempDir()
	f := issue(t, dir, a, Subject{Name: "node", Valid: year}, now)
	other := issue(t, t.TempDir(), a, Subject{Name: "other", Valid: year}, now)
	old := issue(t, t.TempDir(), a, Subject{Name: "old", Valid: time.Minute}, now.Add(-time.Hour))
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	for _, tt := range []struct {
		name string
		f    Files
		want string
	}{
		{"no file", Files{Certificate: filepath.Join(dir, "none")}, "no such file"},
		{"a key in place of its name", Files{Certificate: f.Certificate, Key: "-----BEGIN PRIVATE KEY-----"}, "want the name of its file"},
		{"JKS", Files{Certificate: write("store.jks", "\xfe\xed\xfe\xed\x00")}, "corrupt or incomplete"},
		{"DER", Files{Certificate: write("node.der", "\x30\x82\x01")}, "openssl x509 -inform der"},
		{"key in place of a certificate", Files{Certificate: f.Key}, "has no certificate in PEM format"},
		{"certificate without a key", Files{Certificate: f.Certificate}, "has no private key"},
		{"encrypted key", Files{Certificate: f.Certificate,
			Key: write("encrypted", "-----BEGIN ENCRYPTED PRIVATE KEY-----\nAAAA\n-----END ENCRYPTED PRIVATE KEY-----\n")},
			"openssl pkey -in"},
		{"key of another certificate", Files{Certificate: f.Certificate, Key: other.Key}, "is not the one of the certificate"},
		{"expired", old, `"CN=old" expired on`},
	} {
		_, err := Open(tt.f, clock.NewVirtual(now), zerolog.Nop())
		if err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got error %v, want one with %q", tt.name, err, tt.want)
		}
	}
}

func TestCertificateThatExpiresSoonIsLoggedOnceADay(t *testing.T) {
	now := time.Now()
	c, log := clock.NewVirtual(now), &logtest.Buffer{}
	f := issue(t, t.TempDir(), newAuthority(t, now), Subject{Name: "node", Valid: 40 * 24 * time.Hour}, now)
	s := open(t, f, c, log)
	if got := log.Count("expires soon"); got != 0 {
		t.Errorf("40 days before, it was logged %d times, want 0", got)
	}
	s.Close()
	c.Advance(13 * 24 * time.Hour)
	s.check()
	s.check()
	if got := log.Count("expires soon"); got != 1 {
		t.Errorf("27 days before, it was logged %d times, want once", got)
	}
}

func TestOnlyNodesPassTheCheckOfNodes(t *testing.T) {
	now := time.Now()
	a, c := newAuthority(t, now), clock.NewVirtual(now)
	node := open(t, issue(t, t.TempDir(), a, Subject{Name: "node", Node: true, Valid: year}, now), c, &logtest.Buffer{})
	for _, tt := range []struct {
		name string
		by   *Authority
		s    Subject
		want string
	}{
		{"another node", a, Subject{Name: "node 2", Node: true, Valid: year}, ""},
		{"a client", a, Subject{Name: "app", Valid: year}, "is not one of a node"},
		{"a foreign node", newAuthority(t, now), Subject{Name: "stranger", Node: true, Valid: year}, "which is not among the authorities"},
	} {
		other := open(t, issue(t, t.TempDir(), tt.by, tt.s, now), c, &logtest.Buffer{})
		_, seen, _, err := shake(t, other.Nodes(), node.Nodes())
		if err != nil {
			t.Fatal(err)
		}
		err = node.CheckNode(seen)
		if (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: got error %v, want %q", tt.name, err, tt.want)
		}
	}
}

func TestKeysAreNotOverwrittenOrShown(t *testing.T) {
	dir := t.TempDir()
	certificate, key := filepath.Join(dir, "a.pem"), filepath.Join(dir, "a.key")
	if err := WriteFiles(certificate, []byte("one"), key, []byte("one"), false); err != nil {
		t.Fatal(err)
	}
	if err := WriteFiles(certificate, []byte("two"), key, []byte("two"), false); err == nil {
		t.Error("existing files were overwritten")
	}
	info, err := os.Stat(key)
	if err != nil || info.Mode() != fs.FileMode(0o600) {
		t.Errorf("mode of the key: %v, %v, want 0600", info.Mode(), err)
	}
}

func TestAuthoritySignsWhereverItsCertificateIsInTheFile(t *testing.T) {
	old := newAuthority(t, time.Now())
	next, key, err := NewAuthority("next", time.Now(), year)
	if err != nil {
		t.Fatal(err)
	}
	for _, both := range []string{string(old.PEM) + string(next.PEM), string(next.PEM) + string(old.PEM)} {
		if a, err := parseAuthority([]byte(both), key); err != nil || !a.certificate.Equal(next.certificate) {
			t.Errorf("got error %v or another CA, want the CA of the key", err)
		}
	}
}

func TestCorruptCertificateDoesNotRemoveItsCA(t *testing.T) {
	now := time.Now()
	a := newAuthority(t, now)
	own, other := string(a.PEM), string(newAuthority(t, now).PEM)
	for name, test := range map[string]struct {
		text    string
		corrupt bool
	}{
		"truncated":      {own + other[:200], true},
		"no last line":   {other[:200] + "\n" + own, true},
		"no first line":  {own + other[200:], true},
		"invalid base64": {own + other[:200] + "!" + other[200:], true},
		"commented out":  {own + "# " + strings.ReplaceAll(other, "\n", "\n# "), false},
	} {
		f := issue(t, t.TempDir(), a, Subject{Name: "node", Valid: year}, now)
		write := func(text string) {
			if err := os.WriteFile(f.Authorities, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		write(own + other)
		s := open(t, f, clock.NewVirtual(now), &logtest.Buffer{})
		ca := s.now.Load().roots[1]
		write(test.text)
		s.Reread()
		if s.Trusts(Chains{{ca}}) != test.corrupt || strings.Contains(s.Fault(), f.Authorities) != test.corrupt {
			t.Errorf("%s: got trust %v and the fault %q, want trust and a fault: %v", name, s.Trusts(Chains{{ca}}), s.Fault(), test.corrupt)
		}
		log := &logtest.Buffer{}
		open(t, f, clock.NewVirtual(now), log)
		if strings.Contains(log.String(), "truncated or corrupt") != test.corrupt {
			t.Errorf("%s: a start logs %q, want a warning: %v", name, log, test.corrupt)
		}
	}
}

func TestCertificateInAnotherFormatIsNamed(t *testing.T) {
	now := time.Now()
	a := newAuthority(t, now)
	for kind, want := range map[string]int{
		"TRUSTED CERTIFICATE": 1, "X509 CERTIFICATE": 1, "PKCS7": 1, "CERTIFICATE": 0, "NEW CERTIFICATE REQUEST": 0, "X509 CRL": 0,
	} {
		f, reloading, starting := issue(t, t.TempDir(), a, Subject{Name: "node", Valid: year}, now), &logtest.Buffer{}, &logtest.Buffer{}
		s := open(t, f, clock.NewVirtual(now), reloading)
		other := strings.ReplaceAll(string(newAuthority(t, now).PEM), " CERTIFICATE-----", " "+kind+"-----")
		if err := os.WriteFile(f.Authorities, []byte(string(a.PEM)+other), 0o644); err != nil {
			t.Fatal(err)
		}
		s.Reread()
		open(t, f, clock.NewVirtual(now), starting)
		named := "ca.pem has a block BEGIN " + kind
		if reloading.Count(named) != want || starting.Count(named) != want || s.Reloads() != 1 {
			t.Errorf("%s: got %d reloads, and the logs %q and %q; want 1, and %d warnings in each",
				kind, s.Reloads(), reloading, starting, want)
		}
		var warnings []error
		_, err := NewTLSWithWarnings(f.Authorities, f.Certificate, f.Key, func(err error) { warnings = append(warnings, err) })
		if err != nil || len(warnings) != want {
			t.Errorf("%s: a client got %v and the warnings %v, want %d warnings", kind, err, warnings, want)
		}
	}
}
