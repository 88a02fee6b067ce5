package main

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/network/certificates"
)

func TestCertWritesFilesForServe(t *testing.T) {
	dir, other := filepath.Join(t.TempDir(), "tls"), filepath.Join(t.TempDir(), "b")
	run := func(args ...string) string {
		return runShell(t, nil, "", append(append([]string{"cert"}, args...), "--dir", dir)...)
	}
	for _, args := range [][]string{{"ca"}, {"node", "--host", "a,10.1.2.3"}, {"node", "--host", "b", "--out", other}, {"client", "ann"}} {
		if out := run(args...); strings.Contains(out, "!") {
			t.Fatalf("troupe cert %q: %s", args, out)
		}
	}
	for _, d := range []string{dir, other} {
		s, err := certificates.Open(certificates.InDirectory(d), clock.System(), zerolog.Nop())
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		if err := s.CheckOwn(); err != nil {
			t.Errorf("other nodes would refuse the certificate in %s: %v", d, err)
		}
	}
	key, err := os.ReadFile(filepath.Join(dir, "node.key"))
	if err != nil {
		t.Fatal(err)
	}
	for _, what := range []string{"ca.key", "node.key", "ann.pem"} {
		if info, err := os.Stat(filepath.Join(dir, what)); err != nil || info.Mode() != fs.FileMode(0o600) {
			t.Errorf("%s: mode %v, %v, want 0600", what, info.Mode(), err)
		}
	}
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"ca"}, "--overwrite replaces it"},
		{[]string{"node"}, "--overwrite replaces it"},
		{[]string{"client", "ann"}, "--overwrite replaces it"},
		{[]string{"client", "ca", "--overwrite"}, "invalid client name"},
		{[]string{"client", "../x"}, "invalid client name"},
		{[]string{"node", "--host", "a:9092", "--overwrite"}, "give it without a port"},
		{[]string{"node", "--uri", "spiffe://node", "--overwrite"}, "want troupe:node or troupe://node"},
		{[]string{"node", "--days", "0", "--overwrite"}, "want a number from 1"},
	} {
		if out := run(c.args...); !strings.Contains(out, c.want) {
			t.Errorf("troupe cert %q: got %s, want %q", c.args, out, c.want)
		}
	}
	if same, err := os.ReadFile(filepath.Join(dir, "node.key")); err != nil || !slices.Equal(key, same) {
		t.Errorf("the node's key was overwritten: %v", err)
	}
}

// A cluster gets another authority in steps, between which its nodes trust both.
func TestCertNodeKeepsTrustedAuthorities(t *testing.T) {
	old, other, node := filepath.Join(t.TempDir(), "old"), filepath.Join(t.TempDir(), "new"), t.TempDir()
	var both []byte
	for _, dir := range []string{old, other} {
		runShell(t, nil, "", "cert", "ca", "--dir", dir)
		authority, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
		if err != nil {
			t.Fatal(err)
		}
		both = append(both, authority...)
	}
	runShell(t, nil, "", "cert", "node", "--dir", old, "--out", node)
	if err := os.WriteFile(filepath.Join(node, "ca.pem"), both, 0o600); err != nil {
		t.Fatal(err)
	}
	runShell(t, nil, "", "cert", "node", "--dir", other, "--out", node, "--overwrite")
	if trusted, err := os.ReadFile(filepath.Join(node, "ca.pem")); err != nil || !slices.Equal(trusted, both) {
		t.Errorf("the node trusts (%v):\n%s\nwant the old and the new authority:\n%s", err, trusted, both)
	}
}

// writeConstrainedCA writes a CA that may sign only for names below svc.
func writeConstrainedCA(t *testing.T, dir string) {
	t.Helper()
	private := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "company"}, NotAfter: time.Now().Add(24 * time.Hour), KeyUsage: x509.KeyUsageCertSign,
		IsCA: true, BasicConstraintsValid: true, PermittedDNSDomains: []string{"svc"}, PermittedDNSDomainsCritical: true,
	}
	signed, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		t.Fatal(err)
	}
	key, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	err = certificates.WriteFiles(filepath.Join(dir, "ca.pem"), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: signed}),
		filepath.Join(dir, "ca.key"), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), false)
	if err != nil {
		t.Fatal(err)
	}
}

func TestCertNodeWorksUnderNameConstraints(t *testing.T) {
	dir := t.TempDir()
	writeConstrainedCA(t, dir)
	for _, c := range []struct{ flags, want string }{
		{"--host a.svc", "replace the URI troupe:node with troupe://node"},
		{"--host a.example.com --uri troupe://node", "a.example.com"},
		{"--host a.svc --uri troupe://node", "it is valid for 127.0.0.1"},
	} {
		out := runShell(t, nil, "", append([]string{"cert", "node", "--dir", dir}, strings.Fields(c.flags)...)...)
		if !strings.Contains(out, c.want) {
			t.Fatalf("troupe cert node %s: got %s, want %q", c.flags, out, c.want)
		}
	}
	s, err := certificates.Open(certificates.InDirectory(dir), clock.System(), zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if err := s.CheckOwn(); err != nil {
		t.Errorf("checking the certificate as other nodes do: got %v, want no error", err)
	}
}

func TestRenewalDoesNotBringBackARemovedCA(t *testing.T) {
	removed, current, node := t.TempDir(), t.TempDir(), t.TempDir()
	trusted := func(dir string) string {
		text, err := os.ReadFile(filepath.Join(dir, "ca.pem"))
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	runShell(t, nil, "", "cert", "ca", "--dir", removed)
	runShell(t, nil, "", "cert", "ca", "--dir", current)
	runShell(t, nil, "", "cert", "node", "--dir", current, "--out", node)
	want := trusted(node)
	if err := os.WriteFile(filepath.Join(current, "ca.pem"), []byte(trusted(removed)+want), 0o600); err != nil {
		t.Fatal(err)
	}
	runShell(t, nil, "", "cert", "node", "--dir", current, "--out", node, "--overwrite")
	if got := trusted(node); got != want {
		t.Errorf("the node's CAs: got\n%s\nwant only the current one:\n%s", got, want)
	}
}
