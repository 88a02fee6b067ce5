package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/node/restore"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/test/scratch"
	"github.com/troupe/troupe/wal/objects"
)

var keepPoint = flag.String("keep-point", "", "copy a store with a restore point of this build to `DIR`")

// storedPoint was written by newOriginal with -keep-point, in the first format. Later releases must restore it.
const storedPoint = "testdata/restore-point-1"

// pointCluster is a node whose object store is a directory.
type pointCluster struct {
	*testing.T
	store   string
	options node.Options
	node    *node.Node
}

func newPointCluster(t *testing.T, store string) *pointCluster {
	return &pointCluster{T: t, store: store, options: node.Options{ID: 1, Dir: scratch.Dir(t), HTTP: "127.0.0.1:0",
		Kafka: []node.Listener{{Name: "PLAINTEXT", Bind: "127.0.0.1:0"}}, ObjectStore: objects.Directory(store),
		Static: map[string]string{"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1",
			"group.initial.rebalance.delay.ms": "0", "log.retention.check.interval.ms": "50", "remote.log.gc.grace.ms": "1000"}}}
}

// restoredFrom returns a node that is not started, on two disks.
func restoredFrom(t *testing.T, store string) *pointCluster {
	c := newPointCluster(t, store)
	ids, err := restore.StorageIDs(t.Context(), c.options.ObjectStore)
	c.must(err)
	c.options.ID, c.options.RestoreFrom.Storage, c.options.OtherDirs = 7, ids[0], []string{scratch.Dir(t)}
	return c
}

func fromStoredPoint(t *testing.T) *pointCluster {
	t.Parallel()
	store := scratch.Dir(t)
	if err := os.CopyFS(store, os.DirFS(storedPoint)); err != nil {
		t.Fatal(err)
	}
	return restoredFrom(t, store)
}

func (c *pointCluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *pointCluster) start() error {
	ctx, cancel := context.WithTimeout(c.Context(), hangAfter)
	defer cancel()
	n, err := node.Start(ctx, c.options)
	if err == nil {
		c.node = n
		c.Cleanup(func() { n.Stop(context.Background()) })
	}
	return err
}

func (c *pointCluster) run(line string) string {
	env := map[string]string{"TROUPE_OBJECT_STORE": c.store}
	if c.node != nil {
		env["TROUPE_BOOTSTRAP"], env["TROUPE_OPERATOR"] = c.node.KafkaAddr(), c.node.HTTPAddr()
	}
	line, in, _ := strings.Cut(line, " < ")
	return "^" + runShell(c.T, env, in, strings.Fields(line)...) + "$"
}

// expect runs a command, with the input after " < ". ^ and $ stand for the ends of its output.
func (c *pointCluster) expect(line string, wanted ...string) {
	c.Helper()
	got := c.run(line)
	if len(wanted) == 0 && strings.Contains(got, "\nexit ") {
		c.Fatalf("%s: got %s, want success", line, got)
	}
	for _, want := range wanted {
		if !strings.Contains(got, want) {
			c.Errorf("%s: got %s, want %q", line, got, want)
		}
	}
}

func (c *pointCluster) await(line, want string) {
	c.Helper()
	poll.NoError(c, func() error {
		got := c.run(line)
		return poll.Want(strings.Contains(got, want), "troupe %s: got %s, want %q in it", line, got, want)
	})
}

func (c *pointCluster) expectFailedStart(want string) {
	c.Helper()
	if got := fmt.Sprint(c.start()); !strings.Contains(got, want) {
		c.Fatalf("starting: got %s, want %q", got, want)
	}
}

// newOriginal returns a cluster with a point, in which a transaction is open. It commits that afterwards.
func newOriginal(t *testing.T) *pointCluster {
	t.Parallel()
	c := newPointCluster(t, scratch.Dir(t))
	c.options.Static["log.retention.hours"], c.options.Static["log.retention.check.interval.ms"] = "1000000", "3600000"
	c.must(c.start())
	for _, line := range []string{
		"topic create orders -p 1", "topic create history -p 1 --set remote.storage.enable=true", "topic create empty -p 2",
		"topic create brief -p 1 --set retention.ms=1", "topic create cache -p 1 --set restore.points.exclude=true",
		"topic create later -p 1 --set troupe.delay.source=staged", "topic create staged -p 1 --set troupe.delay.target=later",
		"produce orders < first", "produce history < first", "produce brief < old", "produce cache < lost",
		"consume orders --group billing --until-end", "consume cache --group billing --until-end",
		"acl mode record", "acl add eve read --topic orders --deny", "quota set user:bob producer_byte_rate=12345",
	} {
		c.expect(line)
	}
	producer, err := kgo.NewClient(kgo.SeedBrokers(c.node.KafkaAddr()), kgo.TransactionalID("shop"), kgo.TransactionTimeout(10*time.Minute))
	c.must(err)
	defer producer.Close()
	for _, value := range []string{"aborted", "committed", "open"} {
		c.must(producer.BeginTransaction())
		c.must(producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(value)},
			&kgo.Record{Topic: "history", Value: []byte(value)}).FirstErr())
		if value != "committed" {
			c.expect("cluster backup")
		}
		c.must(producer.EndTransaction(t.Context(), value != "aborted"))
	}
	return c
}

// expectRestored checks the records of orders or history, and that more can follow.
func (c *pointCluster) expectRestored(topic string) {
	c.Helper()
	c.expect("produce " + topic + " < new")
	c.expect("consume "+topic+" --read-committed --count 3", "^first\ncommitted\nnew\n")
}

func TestDrillBesideTheOriginalLosesNothingInEither(t *testing.T) {
	original := newOriginal(t)
	if *keepPoint != "" {
		original.must(os.CopyFS(*keepPoint, os.DirFS(original.store)))
	}
	drill := restoredFrom(t, original.store)
	drill.must(drill.start())
	original.await("storage adopt < no", "unknown claim")
	drill.expect("storage adopt < no", "restored from point")
	drill.expect("cluster backup", "adopt", "exit 1")
	drill.expectRestored("orders")
	drill.expectRestored("history")
	drill.expect("topic delete history")
	drill.must(drill.node.Stop(t.Context()))

	original.expect("storage adopt --yes", "deletion resumes")
	original.expect("consume history --read-committed --count 3", "^first\ncommitted\nopen\n")
	original.expect("storage points --verify-records")
}

func TestTopicComesBackIntoARunningCluster(t *testing.T) {
	long.Test(t)
	c := newOriginal(t)
	c.expect("storage restore orders", "overwrites nothing", "exit 1")
	c.expect(c.remedies("storage restore orders --as before", "`troupe (acl add User:eve .*?)`", "exit 1")[0])
	c.expect("storage restore orders --as before", "restored before", "offsets of groups")
	c.expect("storage restore orders --as open "+c.remedies("storage restore orders --as open", "add (--skip acls)")[0], "restored open")
	c.expectRestored("before")
	c.expect("topic delete history")
	c.expect("cluster backup")
	c.expect("storage restore history", "nothing has to be downloaded", "restored history")
	c.expect("storage restore history --as local --set remote.storage.enable=false", "B downloaded", "restored local")
	c.expectRestored("history")
	c.expectRestored("local")
	c.expect("storage restore brief --as kept", "gets retention.ms=-1", "restored kept")
	for arguments, want := range map[string]string{
		"cache": "was excluded", "unknown": "has a topic unknown", "orders --at 2001-01-01T00:00:00Z": "the oldest is",
		"orders --at noon": "invalid --at", "orders --set cleanup.policy=no": "cleanup.policy", "__consumer_offsets": "whole cluster",
	} {
		c.expect("storage restore --as other --skip acls "+arguments, want, "\nexit ")
	}
}

func TestStoredPointRestoresACluster(t *testing.T) {
	c := fromStoredPoint(t)
	c.must(c.start())
	c.expectRestored("orders")
	c.expectRestored("history")
	c.expect("consume orders --group billing --read-committed --count 2", "^committed\nnew\n")
	c.expect("produce cache < a\nb")
	c.expect("consume cache --group billing --count 1", "^a\n")
	c.expect("acl list", "eve")
	c.expect("quota list", "12345")
	c.expect("cluster config", "3600000000000") // log.retention.hours was static
	c.expect("cluster doctor", "the cluster was restored", "delayed records are held")

	c.must(c.node.Stop(t.Context()))
	c.options.AdminAnywhere = true
	c.expectFailedStart("more open than the original")
	c.options.AdminAnywhere = false
	c.must(c.start())
	c.expect("consume orders --read-committed --count 3", "^first\ncommitted\nnew\n")
	c.expect("consume brief --until-end", "^old\n")
	c.expect("storage adopt --yes", "deletion resumes")
	c.await("consume brief --until-end", "^$")
	c.expect("cluster backup")
}

func TestFailedRestoreNamesItsCauseAndCanBeCorrected(t *testing.T) {
	c := fromStoredPoint(t)
	from := c.options.RestoreFrom
	c.options.RestoreFrom.Storage = strings.Repeat("0", 24)
	c.expectFailedStart("troupe storage points")
	c.options.RestoreFrom = restore.Source{Storage: from.Storage, At: "2001-01-01T00:00:00Z"}
	c.expectFailedStart("the oldest is")
	c.options.RestoreFrom = from

	marker := filepath.Join(c.store, from.Storage, "marker")
	c.must(os.Remove(marker))
	c.expectFailedStart("put the id, without a newline, into the object " + from.Storage + "/marker")
	c.must(os.WriteFile(marker, []byte(from.Storage), 0o600))

	c.expect("storage points --verify", from.Storage+"@", " present\n", "verified 2 of 2 points", "records were not read")
	files, _ := filepath.Glob(filepath.Join(c.store, from.Storage, "*", "0", "*"))
	for _, file := range files {
		if data, _ := os.ReadFile(file); strings.HasPrefix(string(data), "TF") && strings.Contains(string(data), "\x06old") {
			c.must(os.WriteFile(file, []byte(strings.Replace(string(data), "\x06old", "\x06odd", 1)), 0o600))
			c.expect("storage points --verify-records", "partition 0 of topic brief", "exit 1")
			c.must(os.Remove(file))
		}
	}
	c.expect("storage points --verify", "corrupt", "partition 0 of topic brief", "exit 1")
	c.expectFailedStart("--restore-skip=brief")
	c.options.RestoreSkip = []string{"brief", "__consumer_offsets"}
	c.must(c.start())
	c.expect("consume orders --group billing --count 1", "^first\n")
	c.expectRestored("orders")
}

func TestRestoreIsAuditedWithTheOutcomeOfItsEnd(t *testing.T) {
	t.Parallel()
	c := newPointCluster(t, scratch.Dir(t))
	logged := c.recordLog()
	c.must(c.start())
	c.expect("topic create orders -p 1")
	c.expect("cluster backup")
	c.expect("storage restore never", "exit 1")
	c.expect("storage restore orders --as copy")
	got := ""
	for _, line := range regexp.MustCompile(`"restore-topic".*"name":"(\w+)".*"outcome":"(\w+)"`).FindAllStringSubmatch(logged(), -1) {
		got += fmt.Sprintf("%s", line[1:])
	}
	if want := "[never failed][copy ok]"; got != want {
		t.Errorf("got the lines %s, want %s", got, want)
	}
}

func TestClusterWithoutAModeIsRestoredOnASecuredNodeAndRestarts(t *testing.T) {
	original := newPointCluster(t, t.TempDir())
	original.must(original.start())
	original.await("cluster backup --json", "storage_id")
	original.must(original.node.Stop(t.Context()))
	c := restoredFrom(t, original.store)
	c.options.Kafka[0].Name = "SASL_PLAINTEXT"
	c.must(c.start())
	c.must(c.node.Stop(t.Context()))
	c.options.RestoreFrom = restore.Source{}
	c.must(c.start())
}
