//go:build e2e

package dropin

import (
	"io"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/ports"
	"github.com/troupe/troupe/test/process"
)

// typing returns a command whose input stays open after a text.
func typing(t *testing.T, line, text string) (*exec.Cmd, io.WriteCloser) {
	c := command(t, line)
	in, err := c.StdinPipe()
	if err == nil {
		_, err = io.WriteString(in, text)
	}
	if err != nil {
		t.Fatal(err)
	}
	return c, in
}

func TestClientsNameTheAdvertisedAddressThatTheyCannotReach(t *testing.T) {
	long.Test(t)
	t.Parallel()
	at := ports.Free(t, 2)
	startServer(t, "KAFKA_LISTENERS=PLAINTEXT://"+at[0], "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://"+at[1],
		"KAFKA_CREATE_TOPICS=t:1:1")(started)
	var all []func(string)
	for _, line := range []string{
		"kafka-console-consumer --topic t --bootstrap-server", "kafka-console-consumer --topic t --group g --bootstrap-server",
		"kafka-console-producer --topic t --bootstrap-server", "troupe consume t -b", "troupe consume t --group g -b",
		"troupe produce t -b",
	} {
		c, _ := typing(t, line+" "+at[0], "x\n")
		all = append(all, background(t, c))
	}
	for _, await := range all {
		await("still trying: can't connect to broker 1 at " + at[1])
	}
}

func TestProducersReportARejectionWhileTheirInputIsOpen(t *testing.T) {
	t.Parallel()
	at := ports.Free(t, 1)[0]
	startServer(t, "KAFKA_LISTENERS=PLAINTEXT://"+at, "KAFKA_CREATE_TOPICS=t:1:1:compact")(started)

	script, in := typing(t, "kafka-console-producer --topic t --property parse.key=true --property ignore.error=true "+
		"--bootstrap-server "+at, "no key\n")
	running := process.Launch(t, script)
	running.AwaitLog("from line 1: org.apache.kafka.common.errors.InvalidRecordException")
	if _, err := io.WriteString(in, "k\tlater\n"); err != nil {
		t.Fatal(err)
	}
	in.Close()
	if got := running.ExitCode(); got != 1 {
		t.Errorf("the script: got exit code %d, want 1", got)
	}
	expect(t, "troupe consume t --until-end -b "+at, 0, "later\n")

	own, _ := typing(t, "troupe produce t -b "+at, "no key\nhalf a li")
	background(t, own)("the last record sent was standard input, line 1; not stored: standard input, line 1\n")
}

const plainLogin = "org.apache.kafka.common.security.plain.PlainLoginModule required "

func TestScriptsAuthenticateWithTheJAASFileUnlessTheirPropertiesHaveCredentials(t *testing.T) {
	t.Parallel()
	const option, sasl = "KAFKA_OPTS=-Djava.security.auth.login.config=", "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"
	at := ports.Free(t, 2)
	jaas := writeFile(t, "KafkaServer {"+plainLogin+"user_ann=a;};\nKafkaClient {"+plainLogin+"username=ann password=a;};")
	startServer(t, option+jaas, "KAFKA_LISTENERS=SASL_PLAINTEXT://"+at[0]+",PLAINTEXT://"+at[1],
		"KAFKA_SASL_ENABLED_MECHANISMS=PLAIN")(started)
	for _, test := range []struct {
		file, at, properties string
		code                 int
	}{
		{jaas, at[0], sasl, 0},
		{jaas, at[0], sasl + "sasl.jaas.config=" + plainLogin + "username=ann password=wrong;", 1},
		{jaas + "-missing", at[0], sasl + "sasl.jaas.config=" + plainLogin + "username=ann password=a;", 0},
		{jaas + "-missing", at[0], sasl + "sasl.username=ann\nsasl.password=a", 0},
		{jaas + "-missing", at[1], "", 0},
	} {
		c := command(t, "kafka-topics --list --bootstrap-server "+test.at+" --command-config "+writeFile(t, test.properties))
		c.Env = []string{option + test.file}
		if got, _ := c.CombinedOutput(); c.ProcessState.ExitCode() != test.code {
			t.Errorf("%+v: got %v and %q, want exit code %d", test, c.ProcessState, got, test.code)
		}
	}
}

func TestScriptsAdviseOnlyWhatTheyHave(t *testing.T) {
	t.Parallel()
	dir, at := t.TempDir(), ports.Free(t, 2)
	expect(t, "troupe cert ca --dir "+dir, 0, "")
	expect(t, "troupe cert node --dir "+dir, 0, "")
	startServer(t, "KAFKA_LISTENERS=SASL_PLAINTEXT://"+at[0]+",SSL://"+at[1], "TROUPE_TLS="+dir, "KAFKA_SSL_CLIENT_AUTH=required",
		"KAFKA_CLIENT_USERS=ann", "KAFKA_CLIENT_PASSWORDS=a", "KAFKA_SASL_ENABLED_MECHANISMS=PLAIN")(started)
	const sasl, trusting = "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=", "security.protocol=SSL\nssl.truststore.location="
	foreign := regexp.MustCompile(`--|With[A-Z]`)
	for _, test := range []struct{ at, properties, want string }{
		{at[0], "", "sasl.jaas.config"},
		{at[0], sasl + "SCRAM-SHA-256\nsasl.username=ann\nsasl.password=a", "(sasl.mechanism)"},
		{at[0], sasl + "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url"},
		{at[1], "", "security.protocol=SSL"},
		{at[1], "security.protocol=SSL", "ssl.truststore.location"},
		{at[1], trusting + dir + "/ca.pem", "ssl.keystore.location"},
		{at[1], trusting + writeFile(t, "text"), ""},
	} {
		c := command(t, "kafka-broker-api-versions --bootstrap-server "+test.at+" --command-config "+writeFile(t, test.properties))
		out, err := c.CombinedOutput()
		if got := string(out); err == nil || !strings.Contains(got, test.want) ||
			foreign.MatchString(strings.ReplaceAll(got, "--command-config", "")) {
			t.Errorf("%q: got %v and %q, want an error with %q, and no flag but --command-config", test.properties, err, got, test.want)
		}
	}
}
