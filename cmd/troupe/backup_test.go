package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/auth"
)

// listing returns what a read_committed consumer gets of a topic's partition 0, and the partition's offsets.
func listing(t *testing.T, kafka, topic string) string {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(kafka), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var out strings.Builder
	for last := false; !last; {
		fetched := cl.PollFetches(t.Context())
		if err := fetched.Err(); err != nil {
			t.Fatal(err)
		}
		fetched.EachRecord(func(r *kgo.Record) {
			fmt.Fprintf(&out, "%d: time %d, %s=%s %v\n", r.Offset, r.Timestamp.UnixMilli(), r.Key, r.Value, r.Headers)
			last = string(r.Value) == "last"
		})
	}
	// Only now is the marker of the last transaction known to be written: a commit is acknowledged before that.
	admin := kadm.NewClient(cl)
	starts, err := admin.ListStartOffsets(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	ends, err := admin.ListCommittedOffsets(t.Context(), topic)
	if err != nil {
		t.Fatal(err)
	}
	start, _ := starts.Lookup(topic, 0)
	end, _ := ends.Lookup(topic, 0)
	return fmt.Sprintf("offsets %d to %d\n%s", start.Offset, end.Offset, &out)
}

// writeHistory gives a topic records of several batches and codecs, with a committed and an aborted transaction between
// them. The first records are deleted, and the last offset is that of a marker.
func writeHistory(t *testing.T, kafka, topic string) {
	t.Helper()
	send := func(cl *kgo.Client, values ...string) {
		t.Helper()
		for _, v := range values {
			r := &kgo.Record{Topic: topic, Key: []byte("k"), Value: []byte(v), Headers: []kgo.RecordHeader{{Key: "h", Value: []byte(v)}}}
			if err := cl.ProduceSync(t.Context(), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
		}
	}
	plain, err := kgo.NewClient(kgo.SeedBrokers(kafka), kgo.ProducerBatchCompression(kgo.ZstdCompression()))
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	transactional, err := kgo.NewClient(kgo.SeedBrokers(kafka), kgo.TransactionalID("mover"))
	if err != nil {
		t.Fatal(err)
	}
	defer transactional.Close()
	within := func(end kgo.TransactionEndTry, values ...string) {
		t.Helper()
		if err := transactional.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		send(transactional, values...)
		if err := transactional.EndTransaction(t.Context(), end); err != nil {
			t.Fatal(err)
		}
	}
	send(plain, "deleted", "deleted, too", "first")
	within(kgo.TryAbort, "aborted")
	send(plain, strings.Repeat("long ", 1000))
	within(kgo.TryCommit, "committed", "last")
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: topic, At: 2})
	if deleted, err := kadm.NewClient(plain).DeleteRecords(t.Context(), offsets); err != nil || deleted.Error() != nil {
		t.Fatal(err, deleted.Error())
	}
}

func TestRestoredTopicIsLikeTheOneThatWasBackedUp(t *testing.T) {
	kafka, http, _ := nodetest.Serve(t)
	otherKafka, otherHTTP, _ := nodetest.Serve(t)
	env := map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": http}
	other := map[string]string{"TROUPE_BOOTSTRAP": otherKafka, "TROUPE_OPERATOR": otherHTTP}
	dir := filepath.Join(t.TempDir(), "backup")
	run := func(env map[string]string, line string) {
		t.Helper()
		if out := runShell(t, env, "", strings.Fields(line)...); strings.Contains(out, "exit ") {
			t.Fatalf("troupe %s: %s", line, out)
		}
	}
	run(env, "topic create orders --partitions 1 --set message.timestamp.type=LogAppendTime --set segment.bytes=1048576")
	writeHistory(t, kafka, "orders")
	want := listing(t, kafka, "orders")
	run(env, "topic backup orders --to "+dir)
	run(other, "topic restore "+dir)
	run(env, "topic restore "+dir+" --as copy")
	if got := listing(t, otherKafka, "orders"); got != want {
		t.Errorf("in another cluster, got\n%s\nwant\n%s", got, want)
	}
	if got := listing(t, kafka, "copy"); got != want {
		t.Errorf("in the same cluster, got\n%s\nwant\n%s", got, want)
	}
	described := runShell(t, other, "", "topic", "describe", "orders")
	for _, config := range []string{"message.timestamp.type=LogAppendTime", "segment.bytes=1048576"} {
		if !strings.Contains(described, config) {
			t.Errorf("the restored topic lacks %s: %s", config, described)
		}
	}
	if strings.Contains(described, "stored.batches") {
		t.Errorf("the restored topic has configs that only the restore needs: %s", described)
	}
	if topics := runShell(t, other, "", "topic", "list"); strings.Contains(topics, auth.RestoringSuffix) {
		t.Errorf("the staging topic is left: %s", topics)
	}
}

func TestGroupsGoOnWithRestoredTopicWhereTheyWere(t *testing.T) {
	kafka, _, _ := nodetest.Serve(t)
	otherKafka, otherHTTP, _ := nodetest.Serve(t)
	env := map[string]string{"TROUPE_BOOTSTRAP": kafka}
	other := map[string]string{"TROUPE_BOOTSTRAP": otherKafka, "TROUPE_OPERATOR": otherHTTP}
	dir := filepath.Join(t.TempDir(), "backup")
	runShell(t, env, "", "topic", "create", "orders", "--partitions", "1")
	runShell(t, env, "one\ntwo\nthree\n", "produce", "orders")
	runShell(t, env, "", "group", "reset", "billing", "--topic", "orders", "--to", "2", "--execute")
	runShell(t, env, "", "group", "alter", "billing", "--set", "consumer.session.timeout.ms=51000")
	runShell(t, env, "", "topic", "backup", "orders", "--to", dir)
	runShell(t, other, "", "topic", "restore", dir, "--groups")
	if got := runShell(t, other, "", "topic", "backup", "orders", "--to", t.TempDir(), "--json"); !strings.Contains(got, `"51000"`) {
		t.Errorf("got %s, want the group's config in the other cluster", got)
	}
	if got := runShell(t, other, "", "consume", "orders", "--group", "billing", "--count", "1"); got != "three\n" {
		t.Errorf("got %q, want only the record that the group had not read", got)
	}
}

func TestRestoreKeepsTimestampsWhereTheClusterReplacesThem(t *testing.T) {
	kafka, http, _ := nodetest.Serve(t)
	env := map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": http}
	cl, err := kgo.NewClient(kgo.SeedBrokers(kafka))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	config := kadm.AlterConfig{Name: "log.message.timestamp.type", Value: kadm.StringPtr("LogAppendTime")}
	altered, err := kadm.NewClient(cl).AlterBrokerConfigs(t.Context(), []kadm.AlterConfig{config})
	if err != nil || altered[0].Err != nil {
		t.Fatal(err, altered)
	}
	runShell(t, env, "", "topic", "create", "orders", "--partitions", "1")
	runShell(t, env, "last\n", "produce", "orders")
	want := listing(t, kafka, "orders")
	dir := filepath.Join(t.TempDir(), "backup")
	runShell(t, env, "", "topic", "backup", "orders", "--to", dir)
	runShell(t, env, "", "topic", "restore", dir, "--as", "copy")
	if got := listing(t, kafka, "copy"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestPinnedTopicIsRestoredInAClusterWithoutItsRack(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "backup")
	for rack, lines := range [][]string{
		{"topic create orders --set leader.racks=0", "topic backup orders --to " + dir},
		{"topic restore " + dir},
	} {
		kafka, http, _ := nodetest.Serve(t, func(o *node.Options) { o.Rack = strconv.Itoa(rack) })
		env := map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": http}
		for _, line := range lines {
			if got := runShell(t, env, "", strings.Fields(line)...); strings.Contains(got, "exit ") {
				t.Fatalf("troupe %s: got %s, want success", line, got)
			}
		}
	}
}

func TestDamagedBackupIsRefusedBeforeAnythingIsCreated(t *testing.T) {
	kafka, http, _ := nodetest.Serve(t)
	env := map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": http}
	runShell(t, env, "", "topic", "create", "orders", "--partitions", "1")
	runShell(t, env, "one\ntwo\n", "produce", "orders")
	for _, c := range []struct {
		name, want string
		damage     func(dir string) error
	}{
		{"no index", "it is no backup, or one that was not completed",
			func(dir string) error { return os.Remove(filepath.Join(dir, "backup.json")) }},
		{"a file is missing", "the backup is incomplete",
			func(dir string) error { return os.Remove(filepath.Join(dir, "0-00000.batches")) }},
		{"a file is cut", "bytes instead of", func(dir string) error { return os.Truncate(filepath.Join(dir, "0-00000.batches"), 40) }},
		{"a changed byte", "the checksum of", func(dir string) error { return flipByte(filepath.Join(dir, "0-00000.batches")) }},
		{"a changed index", "is corrupt", func(dir string) error { return flipByte(filepath.Join(dir, "backup.json")) }},
	} {
		dir := filepath.Join(t.TempDir(), "backup")
		if out := runShell(t, env, "", "topic", "backup", "orders", "--to", dir); strings.Contains(out, "exit ") {
			t.Fatal(out)
		}
		if err := c.damage(dir); err != nil {
			t.Fatal(err)
		}
		if out := runShell(t, env, "", "topic", "restore", dir, "--as", "copy"); !strings.Contains(out, c.want) ||
			!strings.Contains(out, "exit 1") {
			t.Errorf("%s: got %s, want %q", c.name, out, c.want)
		}
	}
	if out := runShell(t, env, "", "topic", "list"); strings.Contains(out, "copy") {
		t.Errorf("a topic was created from a damaged backup: %s", out)
	}
}

// flipByte changes the byte in the middle of a file.
func flipByte(path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	text[len(text)/2] ^= 1
	return os.WriteFile(path, text, 0o640)
}

// A backup and a fork need Read on the source, a fork and a restore Create on the target. A backup then lacks configs and offsets.
func TestBackupForkAndRestoreNeedFewRights(t *testing.T) {
	kafka, http, _ := nodetest.Serve(t, func(o *node.Options) {
		o.Kafka = []node.Listener{{Name: "SASL_PLAINTEXT", Bind: "127.0.0.1:0"}}
		o.Static["sasl.jaas.config"] = `PlainLoginModule required user_admin="pw" user_reader="pw" user_creator="pw";`
		o.Static["super.users"] = "User:admin"
	})
	as := func(user, line string) string {
		login := filepath.Join(t.TempDir(), "client.properties")
		properties := "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n" +
			"sasl.jaas.config=PlainLoginModule required username=\"" + user + "\" password=\"pw\";\n"
		if err := os.WriteFile(login, []byte(properties), 0o600); err != nil {
			t.Fatal(err)
		}
		return runShell(t, map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": http, "TROUPE_CLIENT_CONFIG": login},
			"one\ntwo\n", strings.Fields(line)...)
	}
	backup := filepath.Join(t.TempDir(), "backup")
	for _, step := range []struct {
		user, command string
		refused       string
	}{
		{"admin", "topic create orders --partitions 1 --set segment.bytes=1048576", ""},
		{"admin", "produce orders", ""},
		{"reader", "topic backup orders --to " + backup, "TOPIC_AUTHORIZATION_FAILED"},
		{"admin", "acl add reader read --topic orders", ""},
		{"reader", "topic backup orders --to " + backup, "the backup has no configs"},
		{"reader", "topic backup orders --to " + backup, "the backup has no offsets"},
		{"reader", "topic backup orders --accept-loss --to " + backup, ""},
		{"reader", "topic fork orders copy", "needs CREATE on TOPIC copy, which"},
		{"creator", "topic restore " + backup + " --as copy", "TOPIC_AUTHORIZATION_FAILED"},
		{"admin", "acl add creator create --topic copy", ""},
		{"creator", "topic fork orders copy", "needs READ on TOPIC orders, which"},
		{"admin", "acl test creator write --topic copy-restoring", ""},
		{"creator", "topic restore " + backup + " --as copy", ""},
		{"admin", "topic create copy-restoring --partitions 1", ""}, // which belongs to somebody else
		{"admin", "acl test creator write --topic copy-restoring", "no rule allows it"},
		{"creator", "topic delete copy-restoring", "(TOPIC_AUTHORIZATION_FAILED)\n! an administrator can grant the permission"},
		{"admin", "topic delete copy", ""},
		{"admin", "topic restore " + backup + " --as copy", "topic copy-restoring exists: another restore is in progress"},
		{"admin", "topic delete copy-restoring", ""},
		{"admin", "topic create copy-restoring --partitions 1 --set accept.stored.batches=true", ""},
		{"admin", "acl test creator write --topic copy-restoring", ""},
		{"admin", "acl add reader create --topic forked", ""},
		{"reader", "topic fork orders forked", ""},
	} {
		out := as(step.user, step.command)
		if refused := strings.Contains(out, "exit "); refused != (step.refused != "") || !strings.Contains(out, step.refused) {
			t.Errorf("%s: troupe %s: got %swant %q", step.user, step.command, out, step.refused)
		}
	}
	out := as("creator", "topic restore "+backup+" --dry-run --groups")
	if !strings.Contains(out, "made without the DescribeConfigs permission") || !strings.Contains(out, "--groups commits nothing") {
		t.Errorf("restoring the reader's backup: got %swant warnings of the missing configs and groups", out)
	}
}
