//go:build e2e

package interop

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe/troupe/test/internal/kafka"
	"github.com/troupe/troupe/test/process"
)

func startJava(t *testing.T, options ...process.Option) (node *process.Node, jars string) {
	t.Helper()
	jars = kafka.Need(t)
	return process.Start(t, options...), jars
}

func TestJavaConsole(t *testing.T) {
	node, jars := startJava(t)
	java(t, jars, "", "org.apache.kafka.tools.TopicCommand", "--bootstrap-server", node.Bootstrap, "--create", "--topic", "console",
		"--partitions", "2")
	java(t, jars, "one\ntwo\nthree\n", "org.apache.kafka.tools.ConsoleProducer", "--bootstrap-server", node.Bootstrap, "--topic", "console",
		"--producer-property", "partitioner.class=org.apache.kafka.clients.producer.RoundRobinPartitioner")
	var got []string
	// The output has lines of topic:partition:end. With a number of messages to read, the consumer waits as long as a
	// busy machine needs.
	for _, end := range strings.Fields(java(t, jars, "", "org.apache.kafka.tools.GetOffsetShell", "--bootstrap-server", node.Bootstrap,
		"--topic", "console")) {
		at := strings.Split(end, ":")
		if at[2] == "0" {
			continue
		}
		out := java(t, jars, "", "org.apache.kafka.tools.consumer.ConsoleConsumer", "--bootstrap-server", node.Bootstrap, "--topic",
			"console",
			"--partition", at[1], "--offset", "earliest", "--max-messages", at[2])
		got = append(got, strings.Fields(out)...)
	}
	if len(got) != 3 {
		t.Fatalf("consumed %q, want one, two and three in some order", got)
	}
	described := java(t, jars, "", "org.apache.kafka.tools.TopicCommand", "--bootstrap-server", node.Bootstrap, "--describe", "--topic",
		"console")
	if !strings.Contains(described, "PartitionCount: 2") || strings.Contains(described, "Leader: none") {
		t.Fatalf("describe answered:\n%s", described)
	}
}

func TestJavaVerifiableProducer(t *testing.T) {
	node, jars := startJava(t)
	out := java(t, jars, "", "org.apache.kafka.tools.VerifiableProducer", "--bootstrap-server", node.Bootstrap, "--topic", "verify",
		"--max-messages", "2000", "--acks", "-1")
	if !strings.Contains(out, `"acked":2000`) {
		t.Fatalf("want 2000 acknowledged, got:\n%s", out[max(0, len(out)-1000):])
	}
	offsets := java(t, jars, "", "org.apache.kafka.tools.GetOffsetShell", "--bootstrap-server", node.Bootstrap, "--topic", "verify")
	if !strings.Contains(offsets, "verify:0:2000") {
		t.Fatalf("offsets are %q, want verify:0:2000", offsets)
	}
}

func TestJavaProducerPerformance(t *testing.T) {
	node, jars := startJava(t)
	out := java(t, jars, "", "org.apache.kafka.tools.ProducerPerformance", "--bootstrap-server", node.Bootstrap, "--topic", "perf",
		"--num-records", "100000",
		"--record-size", "100", "--throughput", "-1", "--command-property", "acks=all")
	if !strings.Contains(out, "100000 records sent") {
		t.Fatalf("got:\n%s", out)
	}
}

// TestJavaProducerInEveryCodec sends batches of up to a megabyte, which the node unpacks to check their records.
func TestJavaProducerInEveryCodec(t *testing.T) {
	node, jars := startJava(t)
	for _, codec := range []string{"gzip", "snappy", "lz4", "zstd"} {
		out := java(t, jars, "", "org.apache.kafka.tools.ProducerPerformance", "--bootstrap-server", node.Bootstrap, "--topic", codec,
			"--num-records", "20000",
			"--record-size", "500", "--throughput", "-1", "--command-property", "compression.type="+codec, "batch.size=900000",
			"linger.ms=100")
		if !strings.Contains(out, "20000 records sent") {
			t.Errorf("%s: got:\n%s", codec, out)
		}
	}
	offsets := java(t, jars, "", "org.apache.kafka.tools.GetOffsetShell", "--bootstrap-server", node.Bootstrap)
	for _, codec := range []string{"gzip", "snappy", "lz4", "zstd"} {
		if !strings.Contains(offsets, codec+":0:20000") {
			t.Errorf("offsets are %q, want %s:0:20000", offsets, codec)
		}
	}
}

func TestJavaAdmin(t *testing.T) {
	node, jars := startJava(t)
	at := []string{"--bootstrap-server", node.Bootstrap}
	java(t, jars, "", "org.apache.kafka.tools.TopicCommand", append(at, "--create", "--topic", "admin", "--config", "retention.ms=1000")...)
	java(t, jars, "", "org.apache.kafka.tools.TopicCommand", append(at, "--alter", "--topic", "admin", "--partitions", "3")...)
	java(t, jars, "", "kafka.admin.ConfigCommand", append(at, "--alter", "--entity-type", "topics", "--entity-name", "admin",
		"--add-config", "max.message.bytes=2000")...)
	configs := java(t, jars, "", "kafka.admin.ConfigCommand", append(at, "--describe", "--entity-type", "topics", "--entity-name",
		"admin")...)
	for _, want := range []string{"max.message.bytes=2000", "retention.ms=1000"} {
		if !strings.Contains(configs, want) {
			t.Errorf("configs lack %s:\n%s", want, configs)
		}
	}
	dirs := java(t, jars, "", "org.apache.kafka.tools.LogDirsCommand", append(at, "--describe", "--topic-list", "admin")...)
	if !strings.Contains(dirs, `"partition":"admin-2"`) {
		t.Errorf("log dirs lack admin-2:\n%s", dirs)
	}
	java(t, jars, "", "org.apache.kafka.tools.TopicCommand", append(at, "--delete", "--topic", "admin")...)
	if list := java(t, jars, "", "org.apache.kafka.tools.TopicCommand", append(at, "--list")...); strings.Contains(list, "admin") {
		t.Errorf("admin is still listed:\n%s", list)
	}
}

// kafka-reassign-partitions.sh moves replicas between the data directories of a node.
func TestJavaMovesReplicasBetweenDirectories(t *testing.T) {
	second := filepath.Join(t.TempDir(), "second")
	node, jars := startJava(t, process.Args("--data", second))
	at := []string{"--bootstrap-server", node.Bootstrap}
	java(t, jars, "", "org.apache.kafka.tools.TopicCommand", append(at, "--create", "--topic", "moved", "--partitions", "2")...)
	java(t, jars, "", "org.apache.kafka.tools.VerifiableProducer", append(at, "--topic", "moved", "--max-messages", "1000")...)
	before := java(t, jars, "", "org.apache.kafka.tools.GetOffsetShell", append(at, "--topic", "moved")...)
	for _, dir := range []string{second, node.Dir} {
		plan := filepath.Join(t.TempDir(), "plan.json")
		one := `{"topic":"moved","partition":%d,"replicas":[1],"log_dirs":["` + dir + `"]}`
		text := fmt.Sprintf(`{"version":1,"partitions":[`+one+`,`+one+`]}`, 0, 1)
		if err := os.WriteFile(plan, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		move := append(at, "--reassignment-json-file", plan)
		started := java(t, jars, "", "org.apache.kafka.tools.reassign.ReassignPartitionsCommand", append(move, "--execute")...)
		if strings.Count(started, "Successfully started moving log directory to "+dir) != 2 {
			t.Errorf("moving to %s was answered:\n%s", dir, started)
		}
		for tries := 0; ; tries++ {
			state := java(t, jars, "", "org.apache.kafka.tools.reassign.ReassignPartitionsCommand", append(move, "--verify")...)
			if strings.Count(state, "completed successfully") == 2 {
				break
			}
			if tries == 10 {
				t.Fatalf("the replicas don't move to %s:\n%s", dir, state)
			}
		}
	}
	if now := java(t, jars, "", "org.apache.kafka.tools.GetOffsetShell", append(at, "--topic", "moved")...); now != before {
		t.Errorf("after the moves, the end offsets are %q, want %q", now, before)
	}
}
