//go:build e2e

package dropin

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/ports"
)

func TestScriptsPrintWhatKafkasPrint(t *testing.T) {
	long.Test(t)
	t.Parallel()
	replay(t, "testdata/kafka-4.4.0.txt")
	replay(t, "testdata/kafka-4.4.0-admin.txt", withAuthorizer...)
}

var withAuthorizer = []string{
	"KAFKA_AUTHORIZER_CLASS_NAME=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "KAFKA_SUPER_USERS=User:ANONYMOUS",
}

// replay compares the scripts with a transcript, on a new node.
func replay(t *testing.T, path string, variables ...string) {
	transcript, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	at := ports.Free(t, 1)[0]
	startServer(t, append(variables, "KAFKA_LISTENERS=PLAINTEXT://"+at)...)(started)
	for _, step := range strings.Split(string(transcript), "\n$ ")[1:] {
		lines := strings.Split(step, "\n")
		line, input, _ := strings.Cut(lines[0], " <")
		var complaints strings.Builder
		c := command(t, line+" --bootstrap-server "+at)
		c.Stdin, c.Stderr = strings.NewReader(strings.NewReplacer(`\n`, "\n", `\t`, "\t").Replace(input)), &complaints
		got, _ := c.Output()
		if code := c.ProcessState.ExitCode(); code != 0 {
			got = fmt.Append(got, "exit ", code)
		}
		want := ""
		for _, l := range lines[1:] {
			switch {
			case strings.HasPrefix(l, "|"):
				want += l[1:len(l)-1] + "\n"
			case strings.HasPrefix(l, "exit "):
				want += l
			case strings.HasPrefix(l, "! ") && !strings.Contains(complaints.String(), l[2:]):
				t.Errorf("%s: got %q on standard error, want %q", line, &complaints, l[2:])
			}
		}
		if !regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(want), "…", ".*") + "$").Match(got) {
			t.Errorf("%s: got\n%s\n%s\nwant\n%s", line, got, &complaints, want)
		}
	}
}

func TestInitScriptsWaitForTheBrokerAndHealthChecksDoNot(t *testing.T) {
	t.Parallel()
	at := ports.Free(t, 1)[0]
	to := " --bootstrap-server " + at
	created := background(t, command(t, "kafka-topics.sh --create --topic t"+to))
	expect(t, "kafka-broker-api-versions"+to, 1, "no broker is reachable")
	startServer(t, "KAFKA_LISTENERS=PLAINTEXT://"+at)
	created("Created topic t.")
	expect(t, "kafka-broker-api-versions"+to, 0, at+" (id: 1 rack: null isFenced: false) -> (\n\tProduce(0): ")

	consumed := background(t, command(t, "kafka-console-consumer --topic t --group g --from-beginning"+to))
	producer := command(t, "kafka-console-producer --topic t --broker-list "+at)
	producer.Stdin = strings.NewReader("one\r\n\ntwo")
	background(t, producer)
	consumed("one\n\ntwo\n")
	expect(t, "kafka-consumer-groups --describe --group g"+to, 0, " console-consumer\n")
	expect(t, "kafka-consumer-groups --reset-offsets --to-latest --all-topics --execute --group g"+to, 0, "the current state is Stable")
	expect(t, "kafka-consumer-groups --reset-offsets --shift-by 1 --topic t --execute --group new"+to, 1, "no current committed offset")
	expect(t, "kafka-consumer-groups --describe --members --verbose --group g"+to, 0, " t:0 ")
	expect(t, "kafka-consumer-groups --delete-offsets --topic t --group g"+to, 0, "GroupSubscribedToTopicException")
	expect(t, "kafka-consumer-groups --reset-offsets --by-duration 1h --topic t --group g"+to, 1, "want PnDTnHnMnS")
	expect(t, "kafka-consumer-groups --reset-offsets --to-datetime 2020-01-01 --topic t --group g"+to, 1, "want YYYY")
	expect(t, "kafka-configs --describe --entity-type topics"+to, 0, "Dynamic configs for topic t are:")
}

func TestHealthCheckPassesWhereTheAdvertisedPortIsOnlyTheHosts(t *testing.T) {
	t.Parallel()
	at := ports.Free(t, 2)
	startServer(t, "KAFKA_LISTENERS=PLAINTEXT://"+at[0], "KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://"+at[1])(started)
	expect(t, "kafka-broker-api-versions --bootstrap-server "+at[0], 0, at[1]+" (id: 1 rack: null isFenced: false) -> ERROR: ")
}

func TestConfigsScriptDeletesOnlyNamesThatExist(t *testing.T) {
	t.Parallel()
	at := ports.Free(t, 1)[0]
	startServer(t, "KAFKA_LISTENERS=PLAINTEXT://"+at)(started)
	expect(t, "kafka-topics --create --topic orders --bootstrap-server "+at, 0, "Created")
	for entity, key := range map[string]string{
		"--topic orders": "retention.ms", "--group billing": "share.auto.offset.reset", "--broker 1": "log.retention.ms",
		"--client loader": "producer_byte_rate",
	} {
		line := "kafka-configs --bootstrap-server " + at + " --alter " + entity + " --delete-config " + key
		expect(t, line+"x", 1, key+"x")
		expect(t, line, 0, "nothing to delete: "+key)
	}
}

func TestScriptsRejectWhatTheyLackByName(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"kafka-topics --describe --topic-id a":                      "topic-id is not a recognized",
		"kafka-topics --create --topic t --partitions two":          "'two' of option partitions",
		"kafka-topics --list --zookeeper z:2181":                    "does not use ZooKeeper",
		"kafka-console-consumer --topic t --formatter Avro":         "Avro is not a recognized formatter",
		"kafka-console-consumer --topic t --key-deserializer A":     "A is not a recognized deserializer",
		"kafka-topics --create --topic t --replicat two":            "'two' of option replication-factor",
		"kafka-metadata-quorum --bootstrap-controller c":            "give --bootstrap-server",
		"kafka-console-consumer --topic t --property print.epoch=1": "print.epoch is not a recognized",
		"kafka-console-producer --topic t --command-property a.b=1": "a.b is not a recognized",
		"kafka-cluster unregister":                                  `"unregister" is not a recognized`,
	} {
		expect(t, line+" --bootstrap-server "+ports.Free(t, 1)[0], 1, want)
	}
}

func TestScriptsWarnOfAFileWithoutASetting(t *testing.T) {
	t.Parallel()
	at := ports.Free(t, 1)[0]
	startServer(t, "KAFKA_LISTENERS=PLAINTEXT://"+at)(started)
	for text, warns := range map[string]bool{
		"spring.kafka.security.protocol=SSL": true, "": true,
		"security.protocol=PLAINTEXT": false, "acks=all": false, "group.id=g": false, "linger.ms=5": false, "request.timeout.ms=1": true,
	} {
		var complaints strings.Builder
		c := command(t, "kafka-topics --list --bootstrap-server "+at+" --command-config "+writeFile(t, text))
		c.Stderr = &complaints
		if out, err := c.Output(); err != nil || string(out) != "\n" || strings.Contains(complaints.String(), "has no effect") != warns {
			t.Errorf("%q: got %v, %q and the errors %q; want success, no topics, and a warning: %v", text, err, out, &complaints, warns)
		}
	}
}

func TestACLsAreRemovedOnlyWithConsent(t *testing.T) {
	t.Parallel()
	at := ports.Free(t, 1)[0]
	startServer(t, append(withAuthorizer, "KAFKA_LISTENERS=PLAINTEXT://"+at)...)(started)
	acls := "kafka-acls --topic a --topic b --bootstrap-server " + at
	expect(t, acls+" --add --allow-principal User:ann", 0, "Adding ACLs")
	expect(t, acls+" --remove", 1, "give --force")
	remove := command(t, acls+" --remove")
	remove.Stdin = strings.NewReader("n\ny\n")
	if out, err := remove.CombinedOutput(); err != nil {
		t.Fatalf("removing: %v: %s", err, out)
	}
	got, err := command(t, acls+" --list").Output()
	if !strings.Contains(string(got), "name=a") || strings.Contains(string(got), "name=b") {
		t.Errorf("got %q and %v, want only the ACL of topic a", got, err)
	}
}
