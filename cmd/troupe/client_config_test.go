package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/troupe/troupe/cmd/troupe/cli"
)

func TestStoreInAFlagIsRejectedWithThePropertyThatTakesIt(t *testing.T) {
	file := filepath.Join(t.TempDir(), "trust.jks")
	if err := os.WriteFile(file, []byte{0xfe, 0xed, 0xfe, 0xed, 0, 0, 0, 2}, 0o600); err != nil {
		t.Fatal(err)
	}
	out := runShell(t, nil, "", "topic", "list", "--tls-ca", file)
	if !strings.Contains(out, "ssl.truststore.location") || !strings.HasSuffix(out, "exit 2\n") {
		t.Errorf("got %s, want the property for a trust store", out)
	}
}

func TestTLSVariablesKeepTheRestOfTheClientConfig(t *testing.T) {
	dir := t.TempDir()
	runShell(t, nil, "", "cert", "ca", "--dir", dir)
	runShell(t, nil, "", "cert", "client", "ann", "--dir", dir)
	file, ca, ann := dir+"/client.properties", dir+"/ca.pem", dir+"/ann.pem"
	text := "security.protocol=SSL\nssl.truststore.location=" + ca + "\nssl.keystore.location=" + ann
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{"TROUPE_TLS_CA": ca, "TROUPE_TLS_CERT": ann} {
		env := map[string]string{name: value, "TROUPE_CLIENT_CONFIG": file}
		var given cli.Remote
		cli.Shell{Lookup: func(name string) (string, bool) { return env[name], true }}.RemoteFlags(&cobra.Command{}, &given)
		a, err := given.Access()
		if err != nil {
			t.Fatal(err)
		}
		if a.TLS.RootCAs == nil || len(a.TLS.Certificates) != 1 {
			t.Errorf("%s: got the CA %q and %d client certificates, want %s and 1", name, a.Authorities, len(a.TLS.Certificates), ca)
		}
	}
}
