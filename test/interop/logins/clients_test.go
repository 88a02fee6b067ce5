//go:build e2e

package logins

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/test/internal/kafka"
	"github.com/troupe/troupe/test/internal/secured"
	"github.com/troupe/troupe/test/long"
)

// logins are the clients of a cluster.
type logins struct {
	t *testing.T
	*secured.Cluster
}

// kafkaLogins are the ways to log in that all libraries for Kafka have. The name is that of the mechanism.
var kafkaLogins = []string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER", "certificate"}

// natsLogins are those of the libraries for NATS.
var natsLogins = []string{"password", "token", "certificate", "delegation"}

// startClients starts all clients. The function that it returns tells them to publish no more.
func (c *logins) startClients(l *ledger) (end func()) {
	c.t.Helper()
	config := c.Path("access.json")
	text, err := json.Marshal(c.Access)
	if err == nil {
		err = os.WriteFile(config, text, 0o600)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	var programs []*exec.Cmd
	add := func(library string, logins []string, cmd *exec.Cmd) {
		c.createTopics(l, library, logins)
		programs = append(programs, cmd)
	}
	long.NeedPython(c.t, "confluent_kafka", "kafka")
	long.NeedJavaScript(c.t, "kafkajs", "@nats-io/transport-node")
	for _, library := range []string{"confluent-kafka", "kafka-python"} {
		add(library, kafkaLogins, exec.Command("python3", "testdata/login.py", library, config))
	}
	add("kafkajs", kafkaLogins, exec.Command("node", "testdata/kafkajs.js", config))
	add("nats-js", natsLogins, exec.Command("node", "testdata/nats.js", config))
	// Java's start takes the most processor time. On a busy machine, it gets too little of that while the others publish.
	c.createTopics(l, "java", append(kafkaLogins, "delegation"))
	inputs := []io.Closer{runProgram(c.t, l, c.javaProgram())}
	l.await("to let Java start", func(login string) bool { return !strings.HasPrefix(login, "java-") || len(l.acked[login]) > 0 })
	ended := make(chan struct{})
	for _, client := range c.goClients() {
		c.createTopics(l, client.library, []string{client.login})
		client.start(c.t, l, ended)
	}
	for _, cmd := range programs {
		inputs = append(inputs, runProgram(c.t, l, cmd))
	}
	return func() {
		close(ended)
		for _, in := range inputs {
			in.Close()
		}
	}
}

func (c *logins) createTopics(l *ledger, library string, logins []string) {
	c.t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(c.Access.TLS, ",")...), kgo.DialTLSConfig(c.TLS(true)))
	if err != nil {
		c.t.Fatal(err)
	}
	defer cl.Close()
	var topics []string
	for _, login := range logins {
		topics = append(topics, library+"-"+login)
		l.expect(library + "-" + login)
	}
	answers, err := kadm.NewClient(cl).CreateTopics(c.t.Context(), 1, 3, nil, topics...)
	if err == nil {
		err = answers.Error()
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

// runProgram runs a program until the end of the test, and notes what it reports.
func runProgram(t *testing.T, l *ledger, cmd *exec.Cmd) io.Closer {
	t.Helper()
	errors, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = errors
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	reported := make(chan struct{})
	go func() {
		defer close(reported)
		for lines := bufio.NewScanner(out); lines.Scan(); {
			l.note(lines.Text())
		}
	}()
	t.Cleanup(func() {
		cmd.Process.Kill()
		<-reported
		cmd.Wait()
		errors.Close()
		if text, _ := os.ReadFile(errors.Name()); t.Failed() && len(text) > 0 {
			t.Logf("%s said:\n%s", strings.Join(cmd.Args, " "), shorten(string(text)))
		}
	})
	return in
}

// shorten leaves out the middle of a long text.
func shorten(text string) string {
	const kept = 6000
	if len(text) <= 2*kept {
		return text
	}
	return text[:kept] + "\n…\n" + text[len(text)-kept:]
}

// describe returns the state of a login's topic and group. NATS libraries read without a group.
func (c *logins) describe(login string) string {
	state := c.Inspect("topic", "describe", login)
	if !strings.HasPrefix(login, "nats-") {
		state += c.Inspect("group", "describe", login) + c.Inspect("group", "why", login)
	}
	return state
}

// javaProgram returns the program for Kafka's Java client, with a file of properties for each login.
func (c *logins) javaProgram() *exec.Cmd {
	c.t.Helper()
	jars := kafka.Need(c.t)
	const module = "org.apache.kafka.common.security."
	password := fmt.Sprintf(`required username="%s" password="%s";`, c.Access.User, c.Access.Password)
	sasl := fmt.Sprintf("security.protocol=SASL_SSL\nbootstrap.servers=%s\n", c.Access.SASL)
	token := c.Path("token.jwt")
	if err := os.WriteFile(token, []byte(c.Access.Token), 0o600); err != nil {
		c.t.Fatal(err)
	}
	files := []string{}
	for login, text := range map[string]string{
		"PLAIN":         sasl + "sasl.mechanism=PLAIN\nsasl.jaas.config=" + module + "plain.PlainLoginModule " + password,
		"SCRAM-SHA-256": sasl + "sasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=" + module + "scram.ScramLoginModule " + password,
		"SCRAM-SHA-512": sasl + "sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=" + module + "scram.ScramLoginModule " + password,
		"OAUTHBEARER": sasl + "sasl.mechanism=OAUTHBEARER\nsasl.jaas.config=" + module + "oauthbearer.OAuthBearerLoginModule required;\n" +
			"sasl.login.callback.handler.class=" + module + "oauthbearer.OAuthBearerLoginCallbackHandler\n" +
			"sasl.oauthbearer.token.endpoint.url=file://" + token,
		"certificate": "security.protocol=SSL\nbootstrap.servers=" + c.Access.TLS + "\nssl.keystore.type=PEM\nssl.keystore.location=" +
			c.Access.Certificate,
		"delegation": c.readFile("token.properties"),
	} {
		file := c.Path("java-" + login + ".properties")
		text += "\nssl.truststore.type=PEM\nssl.truststore.location=" + c.Access.CA + "\n"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			c.t.Fatal(err)
		}
		files = append(files, file)
	}
	allowed := "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=file://" + token
	return exec.Command("java", append([]string{"-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", allowed, "-cp", jars,
		"testdata/Logins.java"}, files...)...)
}

func (c *logins) readFile(name string) string {
	c.t.Helper()
	text, err := os.ReadFile(c.Path(name))
	if err != nil {
		c.t.Fatal(err)
	}
	return string(text)
}
