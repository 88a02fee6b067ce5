package main

import (
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/test/long"
)

// produceAged writes a record of each age in days to a partition.
func (test *txnTest) produceAged(topic string, partition int32, days ...int) {
	test.Helper()
	cl := test.connect(kgo.RecordPartitioner(kgo.ManualPartitioner()))
	for _, age := range days {
		r := &kgo.Record{Topic: topic, Partition: partition, Key: []byte("k"), Value: fmt.Append(nil, age),
			Timestamp: time.Now().AddDate(0, 0, -age)}
		if err := cl.ProduceSync(test.ctx, r).FirstErr(); err != nil {
			test.Fatal(err)
		}
	}
}

// wantOutput is want for the whole output.
func (test *txnTest) wantOutput(line, want string) {
	test.Helper()
	if got := runShell(test.T, test.env, "", shellFields(line)...); got != want {
		test.Errorf("troupe %s: got\n%s\nwant\n%s", line, got, want)
	}
}

func TestOnlyChangesOfConfigsThatDeleteRecordsNeedAConfirmation(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("", "topic create archive --set retention.ms=-1", "created")
	test.want("", "topic create table --set cleanup.policy=compact", "created")
	test.want("", "topic create empty", "created")
	test.want("", "topic create history --set cleanup.policy=compact --set min.compaction.lag.ms=60d", "created")
	test.produceAged("history", 0, 30, 20, 0)
	test.produceAged("orders", 0, 5, 3, 0)
	test.produceAged("archive", 0, 30, 20, 0, 40)
	test.produceAged("table", 0, 30, 0)
	state := func() string {
		described := runShell(t, test.env, "", "topic", "describe", "--configs")
		return regexp.MustCompile(`(?m) +\d+$`).ReplaceAllString(described, "") // without the bytes, which an election changes
	}
	before := state()
	for change, loss := range map[string]string{
		"topic alter orders --set retention.ms=7":                   "3 records of orders by age",
		"topic alter orders --set retention.ms=2m":                  "3 records of orders by age",
		"topic alter orders --set retention.ms=4d --partitions 2":   "1 record of orders by age",
		"topic alter orders --set finished.retention.ms=1d":         "2 records of orders by age",
		"topic alter orders --set retention.bytes=1":                "about 3 records of orders by size",
		"topic alter orders --set cleanup.policy=compact":           "up to 3 records of orders by compaction",
		"topic alter archive --unset retention.ms":                  "2 records of archive by age",
		"topic alter table --set cleanup.policy=compact,delete":     "1 record of table by age",
		"topic alter table --unset cleanup.policy":                  "1 record of table by age",
		"cluster config --set log.retention.ms=1d":                  "2 records of orders by age",
		"cluster config --node 1 --set log.retention.ms=1d":         "2 records of orders by age",
		"cluster config --set log.retention.bytes=1":                "about 4 records of archive by size, about 3 records of orders",
		"cluster config --set log.cleanup.policy=compact":           "up to 4 records of archive by compaction, up to 3 records",
		"topic alter history --set min.compaction.lag.ms=25d":       "up to 1 record of history by compaction",
		"topic alter history --unset min.compaction.lag.ms":         "up to 3 records of history by compaction",
		"topic alter table --set delete.retention.ms=1h":            "up to 1 record of table by compaction",
		"cluster config --set log.cleaner.delete.retention.ms=1h":   "up to 2 records of history by compaction, up to 1 record of table",
		"topic alter history --set min.compaction.lag.ms=40d":       "",
		"topic alter table --set delete.retention.ms=2d":            "",
		"topic alter orders --set delete.retention.ms=1":            "",
		"topic alter orders --set retention.ms=6d":                  "",
		"topic alter orders --set retention.bytes=1GiB":             "",
		"topic alter orders --set cleanup.policy=":                  "",
		"topic alter archive --set retention.ms=50d":                "",
		"topic alter table --set retention.ms=1":                    "",
		"topic alter empty --set retention.ms=1":                    "",
		"topic alter empty --set cleanup.policy=compact":            "",
		"cluster config --set log.retention.ms=6d":                  "",
		"topic alter archive --set conditional.writes=key":          "",
		"topic alter orders --set max.message.bytes=1":              "",
		"topic alter orders --set retention.ms=-1 --unset flush.ms": "",
	} {
		if loss == "" {
			test.want("", change+" --dry-run", "the change deletes no records")
			continue
		}
		test.want("", change+" --dry-run", "dry run: nothing was changed; the change deletes "+loss)
		test.want("", change, "the change deletes "+loss, "nothing was changed: add --accept-loss", "exit 1")
	}
	const settings = "POST /console/api/topics/orders/settings"
	test.wantHTTP(settings, `{"retention.ms":"7"}`, "409", "This change deletes 3 records of orders by age")
	test.wantHTTP("POST /console/api/settings", `{"log.retention.ms":"7"}`, "409", "This change deletes 3 records of orders by age")
	test.wantHTTP(settings, `{"retention.ms":"7","segment.ms":"soon"}`, "422", "segment.ms")
	test.wantHTTP(settings, `{"retention_ms":null}`, "422", "there is no config")
	if got := state(); got != before || strings.Count(got, "PARTITION") != 5 {
		t.Errorf("after dry runs and unconfirmed changes: got\n%s\nwant the 5 topics as before:\n%s", got, before)
	}

	test.want("", "topic alter orders --set retention.ms=6d", "altered orders")
	test.want("", "cluster config --set log.retention.ms=60d", "altered")
	test.want("", "topic alter archive --unset retention.ms", "altered archive")
	test.want("", "cluster config --unset log.retention.ms", "deletes 2 records of archive by age", "exit 1")
	test.want("", "cluster config --unset log.retention.ms --accept-loss", "warning: the change deletes 2 records", "altered")
	test.want("", "topic alter orders --set retention.ms=4d --accept-loss --json", `"old": "518400000"`, `"records": 1`)
	test.wantHTTP(settings+"?accept_loss=true", `{"retention.ms":"7"}`, "204")
}

func TestQueueCreateShortensTheRetentionOfAnExistingTopicOnlyWithAConfirmation(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.produceAged("orders", 0, 5, 3, 0)
	const create = "queue create mailers --topic orders --keep-unfinished --set-topic "
	test.want("", create+"finished.retention.ms=4d", "deletes 1 record of orders by age", "add --accept-loss", "exit 1")
	test.want("", create+"retention.bytes=1", "deletes about 3 records of orders by size", "nothing was changed", "exit 1")
	test.want("", "topic describe dlq.mailers", "does not exist")
	test.want("", create+"finished.retention.ms=4d --accept-loss", "warning: the change deletes 1 record", "dlq.mailers")
	test.want("", create+"retention.bytes=1", "dlq.mailers") // a repeat leaves the limits alone

	test.want("", "topic create young", "created")
	test.produceAged("young", 0, 1)
	test.want("", "queue create young --keep-unfinished --set-topic finished.retention.ms=4d", "dlq.young")
}

func TestTopicAlterSaysWhatItChanges(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	for _, key := range []string{"retention_ms", "log.retention.ms", "retention.ms=1", "retention.ms,segment.ms"} {
		test.want("", "topic alter orders --unset "+key, "is not a topic config", "exit 2")
	}
	test.want("", "topic alter orders --set segment.ms=5000 --partitions 0", "invalid --partitions", "exit 2")
	test.wantOutput("topic alter orders --unset retention.ms --set segment.ms=5000 --partitions 1",
		"altered orders\n! retention.ms was not set for topic orders\n! topic orders already has 1 partition\n")
	test.wantOutput("topic alter orders --unset segment.ms --partitions 3 --dry-run", "would change segment.ms from 5000 to the default\n"+
		"would change partitions from 1 to 3\ndry run: nothing was changed; the change deletes no records\n")
	test.want("", "topic alter orders --set segment.ms=6000 --partitions 2 --replication-factor 1 --operator "+test.env["TROUPE_BOOTSTRAP"],
		"changed nevertheless: segment.ms from 5000 to 6000", "changed nevertheless: partitions from 1 to 2", "exit 1")
	test.want("", "topic describe missing orders", "topic orders, 2 partitions", "topic missing does not exist", "exit 1")
}

func TestDeleteRecordsKeepsEveryRecordThatIsNewerThanTheTime(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("", "topic create log -p 3 --set retention.ms=-1", "created")
	test.produceAged("log", 0, 30, 20, 1, 40, 2)
	test.produceAged("log", 1, 30, 30)
	const plan = "PARTITION  START  NEW-START  RECORDS\nlog:0      0      2          2\nlog:1      0      2          2\n" +
		"log:2      0      0          0\n"
	test.want("", "topic delete-records log --before 10d", "this deletes 4 records of log", "add --accept-loss", "exit 1")
	test.wantOutput("topic delete-records log log:0 --before 10d --dry-run", plan+"would delete 4 records\n")
	test.wantOutput("topic delete-records log --before 10d --accept-loss", plan+"deleted 4 records\n")
	test.want("", "topic delete-records log --before 10d", "deleted 0 records")
	test.want("", "consume log --until-end", "1\n40\n2\n")

	test.want("", "topic delete-records log --before 3 --accept-loss", "each partition has offsets of its own", "exit 2")
	test.want("", "topic delete-records log --accept-loss", "invalid --before", "exit 2")
	test.want("", "topic delete-records log:0 log:1 --before 3 --accept-loss", "deleted 1 record", "log:1: invalid offset", "exit 1")
	test.want("", "topic delete-records log --before end --accept-loss --json", `"records": 2`, `"new_start": 5`)
	test.want("", "topic create table --set cleanup.policy=compact", "created")
	test.want("", "topic delete-records table --before end --dry-run", "only compaction deletes", "exit 1")
}

func TestReadsPassOverANodeThatNeverResponds(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	frozen, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer frozen.Close()
	cl, err := kgo.NewClient(kgo.SeedBrokers(frozen.Addr().String(), test.env["TROUPE_BOOTSTRAP"]))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	m, err := kafkaclient.Cluster{Client: cl, Timeout: hangAfter}.Metadata(test.ctx)
	if err != nil || !m.Topics.Has("orders") {
		t.Errorf("got %+v, %v, want the topic orders", m, err)
	}
}

func TestCommandsMissNoStoppedNodeOrHiddenTopic(t *testing.T) {
	long.Test(t)
	t.Parallel()
	s, nodes := startACLCluster(t)
	s.want("admin", "topic create pay -p 2 -r 3", "-exit")
	s.want("admin", "cluster move pay:0 --to 1 --to 2 --to 3", "moved 1 partition")
	s.want("admin", "cluster move pay:1 --to 3", "lowers the replication factor of pay:1 from 3 to 1", "nothing was changed", "exit 1")
	s.want("admin", "cluster move pay:1 --to 3 --dry-run", "would move pay:1 from ", " to 3\n", "needs --accept-loss", "-exit")
	s.want("admin", "cluster move pay:1 --to 9 --dry-run", "there is no node 9", "exit 1")
	s.want("admin", "cluster move pay:1 --to 3 --accept-loss", "moved 1 partition")
	s.await("admin", "topic list --json", `"replication_factor": 1`)
	if got := runShell(t, s.envOf("admin"), "a\nb\n", "produce", "pay", "--partition", "0"); !strings.Contains(got, "produced 2") {
		t.Fatalf("got %s, want 2 records produced", got)
	}

	s.want("admin", "group reset billing --topic pay:0 --to start --execute", "-exit") // no retention applies to its compacted offsets
	s.want("admin", "acl add hidden all --cluster", "-exit")
	s.await("hidden", "cluster config --set log.retention.ms=1h --dry-run", "may delete records of hidden topics")
	s.want("hidden", "cluster config --set log.retention.ms=1h", "nothing was changed", "-pay", "exit 1")

	s.want("admin", "cluster config --node 3 --set log.retention.ms=1h", "-exit")
	if err := nodes[2].Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.await("admin", "cluster status", " 1 without a leader")
	s.await("admin", "cluster config --json", `"source": "node"`)
	s.want("admin", "cluster config", "3600000", "super.users", "incomplete", "node 3", "exit 1")
	s.want("admin", "cluster config --set log.retention.ms=30d", "the nodes [3] keep their own value", "-exit")
	s.want("admin", "cluster config --node 3 --unset log.retention.ms", "-was not set", "-exit")
	s.await("admin", "topic describe pay --configs", "retention.ms=2592000000")
	s.want("admin", "cluster config --unset log.retention.ms", "pay:0, which can't be counted", "may have a default of its own",
		"-"+msg.OffsetsTopic, "exit 1")
	s.want("admin", "topic alter pay --set retention.ms=1d", "may delete records of pay:1", "no leader", "exit 1")
	s.want("admin", "cluster config --node 3 --set log.retention.ms=-1", "-exit")
	s.await("admin", "topic alter pay --set retention.ms=40d --dry-run", "may delete records of pay:1")
	s.want("admin", "cluster config --node 3 --unset log.retention.ms --accept-loss", "-exit")
	s.await("admin", "topic alter pay --set retention.ms=40d", "altered pay")
	s.want("admin", "topic delete-records pay --before end --accept-loss", "deleted 2 records", "pay:1: it has no leader", "exit 1")
}

func TestStoppedNodeMayHaveALongerStaticRetention(t *testing.T) {
	long.Test(t)
	t.Parallel()
	s, nodes := startACLClusterWith(t, func(o *node.Options) {
		if o.ID == 3 {
			o.Static["log.retention.ms"] = "-1"
		}
	})
	s.want("admin", "topic create archive -r 1", "-exit")
	s.want("admin", "cluster move archive:0 --to 3", "-exit")
	s.want("admin", "topic create orders -r 3", "-exit")
	if err := nodes[2].Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	nodes[2] = nil
	s.await("admin", "cluster status", " 1 without a leader")
	for _, change := range []string{"topic alter archive --set retention.ms=30d", "cluster config --set log.retention.ms=30d"} {
		s.want("admin", change, "may delete records of archive:0", "nothing was changed", "exit 1")
	}
	s.await("admin", "topic alter orders --set retention.ms=30d", "altered orders")
	s.await("admin", "topic alter archive --set retention.ms=-1", "altered archive")
}
