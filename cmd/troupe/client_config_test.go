package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestIgnoredPropertiesThatWereMeantToCountGetAWarning(t *testing.T) {
	for text, want := range map[string]string{
		"bootstrap.server=a:9092":   `"bootstrap.server" is ignored; did you mean bootstrap.servers?`,
		"SECURITY_PROTOCOL=SSL":     "did you mean security.protocol?",
		"ssl.truststore.loaction=a": "did you mean ssl.truststore.location?",
		"sasl.username=ann":         "need security.protocol",

		"spring.kafka.bootstrap-servers=a:9092":                      "has no effect",
		"\uFEFF# my cluster\r\nkafka.bootstrap.servers = a:9092\r\n": "has no effect",
		"[default]\nbroker: a:9092":                                  "has no effect",
		"bootstrap.servers=":                                         "has no effect",
		"# bootstrap.servers=a:9092":                                 "has no effect",
		"":                                                           "has no effect",
		"spring.application.name=a\nbootstrap.servers=a:9092": "",
		"schema.registry.url=http://a":                        "",
		"security.protocol=PLAINTEXT":                         "",
		"ssl.endpoint.identification.algorithm=":              "",

		"acks=all\nhunter2\nsasl.mechanism=PLAIN\nssl.keystore.type=PEM\nssl.ca.location=a\nssl.crl.location=b": "",
	} {
		file := filepath.Join(t.TempDir(), "client.properties")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var got strings.Builder
		if _, err := (&credentials{config: file, shell: shell{err: &got}}).access(); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(got.String(), want) || want == "" && got.Len() > 0 {
			t.Errorf("%q: got the warnings %q, want %q", text, &got, want)
		}
	}
}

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
		var given remote
		shell{lookup: func(name string) (string, bool) { return env[name], true }}.remoteFlags(&cobra.Command{}, &given)
		a, err := given.access()
		if err != nil {
			t.Fatal(err)
		}
		if a.tls.RootCAs == nil || len(a.tls.Certificates) != 1 {
			t.Errorf("%s: got the CA %q and %d client certificates, want %s and 1", name, a.authorities, len(a.tls.Certificates), ca)
		}
	}
}
