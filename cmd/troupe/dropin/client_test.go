package dropin

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Kafka 4.4's kafka-topics accepts and rejects the same files and options.
func TestClientsFindTheirCredentialsAsInKafka(t *testing.T) {
	const option, ann = " -Djava.security.auth.login.config=", `PlainLoginModule required username="ann" password="a";`
	root := t.TempDir()
	for name, text := range map[string]string{
		"ann": "KafkaClient {" + ann + "};", "bob": `KafkaClient { PlainLoginModule required username="bob" password="b"; };`,
		"second":  "KafkaClient { ScramLoginModule required; " + ann + "};",
		"expands": `KafkaServer { PlainLoginModule required user_a="${a}"; }; KafkaClient {` + ann + "};",
		"none":    "KafkaServer {" + ann + "}; other {" + ann + "}; kafkaclient {" + ann + "};",

		"bitnami/kafka/config/kafka_jaas.conf": "KafkaClient {" + ann + "};",
	} {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	file := func(name string) string { return option + filepath.Join(root, name) }
	for _, test := range []struct{ kafkaOpts, toolOptions, want string }{
		{"-Xmx1g", "", "|<nil>"},
		{file("ann"), "", ann},
		{file("second"), "", ann},
		{file("expands"), "", ann},
		{file("bob") + file("ann"), "", ann},
		{"", file("ann"), ann},
		{file("ann"), file("bob"), ann},
		{option + "/opt/bitnami/kafka/config/kafka_jaas.conf", "", ann},
		{file("none"), "", "|the JAAS file " + root + "/none has no section KafkaClient"},
		{file("missing"), "", "|reading the JAAS file"},
	} {
		env := map[string]string{"KAFKA_OPTS": test.kafkaOpts, "JAVA_TOOL_OPTIONS": test.toolOptions, "EXTRA_ARGS": file("bob")}
		text, err := Container{Env: env, Root: root}.ClientJAAS()
		if got := fmt.Sprint(text, "|", err); !strings.HasPrefix(got, test.want) {
			t.Errorf("%v: got %q, want %q", env, got, test.want)
		}
	}
}
