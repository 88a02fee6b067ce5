//troupe:norace

package clientconfig

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

// People save such files with many tools. Each of these means the same.
func TestClientConfigsAsPeopleSaveThem(t *testing.T) {
	const jaas = `org.apache.kafka.common.security.scram.ScramLoginModule required username="ann" password="p; =#1";`
	for name, text := range map[string]string{
		"plain": "bootstrap.servers=a:9092\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=" + jaas +
			"\n",
		"a byte-order mark, CRLF, blanks, lower case": "\uFEFF# my cluster\r\n" +
			"bootstrap.servers = a:9092\r\n" +
			"security.protocol : sasl_plaintext\r\n" +
			"sasl.mechanism=scram-sha-512  \r\n" +
			"sasl.jaas.config = " + jaas + "\r\n",
		"quotes": "bootstrap.servers=\"a:9092\"\n" +
			"security.protocol='SASL_PLAINTEXT'\nsasl.mechanism=\"SCRAM-SHA-512\"\nsasl.jaas.config=\"" +
			strings.ReplaceAll(jaas, `"`, `\\"`) + "\"\n",
		"continued lines": "bootstrap.servers=\\\n  a:9092\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\n" +
			"sasl.jaas.config=" + strings.ReplaceAll(jaas, " required ", " required \\\n    ") + "\n",
		"Latin-1, comments and spaces in JAAS, a backslash at the end": "# f\xfcr Tests\nbootstrap.servers=a:9092\n" +
			"security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=" +
			strings.ReplaceAll(jaas, `="`, ` = "`) + ` // new \`,
		"librdkafka": "metadata.broker.list=a:9092\nsecurity.protocol=SASL_PLAINTEXT\nsasl.mechanisms=SCRAM-SHA-512\nsasl.username=ann\n" +
			"sasl.password=p; =#1\n",
	} {
		file := filepath.Join(t.TempDir(), "client.properties")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := Read(file)
		want := Config{Bootstrap: "a:9092", Mechanism: "SCRAM-SHA-512", User: "ann", Password: "p; =#1"}
		if err != nil || !reflect.DeepEqual(*got, want) {
			t.Errorf("%s: got %+v, %v, want %+v", name, got, err, want)
		}
	}
}

func TestInvalidClientConfigsAreRefusedWithoutTheirSecrets(t *testing.T) {
	for text, says := range map[string]string{
		"security.protocol=SASL": "want PLAINTEXT, SSL",
		"security.protocol=SASL_SSL\nsasl.jaas.config=username=\"ann\" password=\"x\";": "want CLASS required",
		"security.protocol=SASL_SSL\nsasl.jaas.config=M required password=\"hunter2;":   "a quote is not closed",
		"security.protocol=SASL_SSL\nsasl.jaas.config=M required password hunter2;":     "must be NAME=VALUE",
		"security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER":                        "--token-file",
	} {
		_, err := parse(text)
		if err == nil || !strings.Contains(err.Error(), says) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %v, want an error that says %q", text, err, says)
		}
	}
}

func TestPlaceholdersAreResolvedOnlyWithTheirProvider(t *testing.T) {
	t.Setenv("PW", "s3cret")
	const text = "security.protocol=SASL_SSL\nsasl.jaas.config=M required username=ann password=\"${env:PW}\";\n"
	if got, err := parse(text + "config.providers=env"); err != nil || got.Password != "s3cret" || got.Warnings != nil {
		t.Errorf("with the provider: got %+v, %v, want the variable's value", got, err)
	}
	got, err := parse(text + "ssl.endpoint.identification.algorithm=${env:CHECK}")
	if err != nil || got.Password != "${env:PW}" || got.AnyName || len(got.Warnings) != 2 {
		t.Errorf("without it: got %+v, %v, want the text itself, names verified, and two warnings", got, err)
	}
}
