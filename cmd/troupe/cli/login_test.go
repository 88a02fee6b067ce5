package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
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
		if _, err := (&Credentials{Config: file, Shell: Shell{Err: &got}}).Access(); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(got.String(), want) || want == "" && got.Len() > 0 {
			t.Errorf("%q: got the warnings %q, want %q", text, &got, want)
		}
	}
}
