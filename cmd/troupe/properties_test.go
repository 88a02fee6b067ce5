package main

import (
	"crypto/x509"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/network/certificates"
)

// Except for UTF-8, these are the results of java.util.Properties.
func TestPropertiesAreReadAsJavaReadsThem(t *testing.T) {
	for text, want := range map[string]map[string]string{
		"a=gr\xfc\xdf":                                    {"a": "grüß"},
		"a=grüß":                                          {"a": "grüß"},
		`a=\u00fc\uD83D\uDE00\\uD83D\\uDE00`:              {"a": `ü😀\uD83D\uDE00`},
		"a 1\n  ! x\nb\nc:${a}\\\n  2\na=3":               {"a": "3", "b": "", "c": "${a}2"},
		"\\\na\\\n  b \\\n = 1\\\n# c\nd=2\\\n\ne=\\\\\n": {"ab": "1# c", "d": "2", "e": `\`},
		"# x \\\na=1\\":                                   {"a": "1"},
	} {
		if got, err := parseProperties(text); err != nil || !maps.Equal(got, want) {
			t.Errorf("%q: got %q, %v, want %q", text, got, err, want)
		}
	}
}

func TestCertificateMayBeInTheProperties(t *testing.T) {
	ca, key, err := certificates.NewAuthority("test", time.Now(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	want := x509.NewCertPool()
	want.AppendCertsFromPEM(ca.PEM)
	for _, lineEnd := range []string{" \\\n", "\\\n  ", `\n`} {
		inline := func(text []byte) string {
			return strings.ReplaceAll(strings.TrimSpace(string(text)), "\n", lineEnd) + "\n"
		}
		c, err := parseClientConfig("security.protocol=SSL\nssl.truststore.certificates=" + inline(ca.PEM) +
			"ssl.keystore.certificate.chain=" + inline(ca.PEM) + "ssl.keystore.key=" + inline(key))
		if err != nil {
			t.Fatal(err)
		}
		got, err := clientTLS(c.authorities, c.certificate, c.key)
		if err != nil || !got.RootCAs.Equal(want) || len(got.Certificates) != 1 {
			t.Errorf("lines that end with %q: got %v, want the CA and a certificate", lineEnd, err)
		}
	}
	_, err = readPEM("-----BEGIN ENCRYPTED PRIVATE KEY----- c2VjcmV0 -----END ENCRYPTED PRIVATE KEY-----")
	if err == nil || !strings.Contains(err.Error(), "is encrypted") || strings.Contains(err.Error(), "c2VjcmV0") {
		t.Errorf("an encrypted key: got %v, want an error that says so without the key", err)
	}
}
