package certificates

import (
	"bytes"
	"crypto/tls"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/pavlo-v-chernykh/keystore-go/v4"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/loglimit/logtest"
)

// passwords are those of testdata/generate.sh.
var passwords = Passwords{KeyStore: "store-secret", TrustStore: "store-secret", Key: "clé-secret"}

func readStore(t *testing.T, name string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.Join("testdata", name))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func commonNames(text []byte) string {
	var names []string
	all, _ := parseCertificates(text, "") // the caller misses their names
	for _, c := range all {
		names = append(names, c.Subject.CommonName)
	}
	return strings.Join(names, " ")
}

func TestKeyStoreYieldsItsKeyAndOnlyItsChain(t *testing.T) {
	for name, want := range map[string]string{
		"openssl.p12": "node ca", "legacy.p12": "node", "keytool.p12": "node ca", "keytool.jks": "node ca",
	} {
		text, err := passwords.decodeKeyStore(readStore(t, name), name)
		if err == nil {
			_, err = tls.X509KeyPair(text, text)
		}
		if got := commonNames(text); got != want || err != nil {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, want)
		}
	}
}

func TestTrustStoreDoesNotTrustTheIssuersOfItsKey(t *testing.T) {
	for name, want := range map[string]string{
		"trust.p12": "ca", "trust.jks": "ca", "openssl.p12": "node", "keytool.p12": "other ca node", "keytool.jks": "node other",
	} {
		text, err := passwords.decodeTrustStore(readStore(t, name), name)
		if got := commonNames(text); got != want || err != nil {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, want)
		}
	}
}

func TestJKSTrustStoreNeedsNoPasswordButAllItsBytes(t *testing.T) {
	data := readStore(t, "trust.jks")
	for n := 4; n <= len(data); n++ {
		text, err := Passwords{}.decodeTrustStore(data[:n], "")
		if whole := n == len(data); (err == nil) != whole || whole && commonNames(text) != "ca" {
			t.Errorf("%d of %d bytes: got %q and %v, want the CA only from all bytes", n, len(data), commonNames(text), err)
		}
	}
}

func TestUnusableStoresAreExplainedWithoutPasswords(t *testing.T) {
	wrong := Passwords{KeyStore: "wrong-secret", TrustStore: "wrong-secret"}
	var empty bytes.Buffer
	if err := keystore.New().Store(&empty, []byte(passwords.TrustStore)); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		decode func([]byte, string) ([]byte, error)
		data   []byte
		want   string
	}{
		{wrong.decodeKeyStore, readStore(t, "keytool.p12"), "ssl.keystore.password is"},
		{wrong.decodeKeyStore, readStore(t, "keytool.jks"), "ssl.keystore.password is"},
		{wrong.decodeTrustStore, readStore(t, "trust.p12"), "ssl.truststore.password is"},
		{wrong.decodeTrustStore, readStore(t, "trust.jks"), "ssl.truststore.password is"},
		{Passwords{KeyStore: passwords.KeyStore}.decodeKeyStore, readStore(t, "keytool.jks"), "ssl.key.password is"},
		{Passwords{KeyStore: "€secret"}.decodeKeyStore, readStore(t, "keytool.jks"), "Latin-1"},
		{passwords.decodeKeyStore, readStore(t, "trust.jks"), "no private key"},
		{passwords.decodeKeyStore, readStore(t, "trust.p12"), "private key missing"},
		{passwords.decodeKeyStore, readStore(t, "two-keys.jks"), `["node" "second"]`},
		{passwords.decodeKeyStore, readStore(t, "keytool.p12")[:100], "truncated"},
		{passwords.decodeTrustStore, empty.Bytes(), "is empty"},
	} {
		_, err := tt.decode(tt.data, "file")
		if err == nil || !strings.Contains(err.Error(), tt.want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("got %v, want an error with %q and no password", err, tt.want)
		}
	}
}

func TestReplacedKeyStoreIsLoadedUnlessItIsUnusable(t *testing.T) {
	f := Files{Certificate: filepath.Join(t.TempDir(), "store"), Authorities: "testdata/trust.p12", Passwords: passwords}
	install := func(name string) {
		if err := os.WriteFile(f.Certificate, readStore(t, name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	install("legacy.p12")
	s := open(t, f, clock.NewVirtual(time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)), &logtest.Buffer{})
	for _, name := range []string{"keytool.jks", "two-keys.jks"} {
		install(name)
		s.check()
		s.check()
		chain, unusable := len(s.now.Load().own.Certificate), name == "two-keys.jks"
		if chain != 2 || s.Reloads() != 1 || (s.Fault() != "") != unusable {
			t.Errorf("%s: got a chain of %d, %d reloads and the fault %q, want 2, 1 and a fault: %t", name, chain, s.Reloads(), s.Fault(),
				unusable)
		}
	}
}
