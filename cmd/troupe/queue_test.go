package main

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/due"
)

// newCreatedQueue has the queue jobs, with lines KEY:VALUE as jobs.
func newCreatedQueue(t *testing.T, flags, jobs string) *txnTest {
	t.Parallel()
	test := newTxnTest(t)
	test.want("", "queue create jobs "+flags, "jobs.delayed", "dlq.jobs")
	test.want(jobs, "produce jobs --key-separator :", "produced")
	return test
}

func rejectAll(*kgo.Record) kgo.AckStatus { return kgo.AckReject }

func (test *txnTest) deleteJobsBefore(offset int64) {
	test.Helper()
	before := kadm.Offsets{}
	before.AddOffset("jobs", 0, offset, -1)
	if _, err := test.admin.DeleteRecords(test.ctx, before); err != nil {
		test.Fatal(err)
	}
}

func TestAQueueIsCreatedAgainWithoutHarmAndDeletedWithoutItsTopics(t *testing.T) {
	test := newCreatedQueue(t, "", "a:1\nb:2\n")
	test.eventually("queue list", "jobs 2 none jobs jobs.delayed dlq.jobs")
	test.work("jobs", 2, rejecting(1))
	test.eventually("queue describe jobs", "1 dead letter so far")
	test.want("", "queue create jobs --json", `"lag": 0`, "warning: topic jobs exists")
	test.want("", "queue redrive jobs", "sent 1 record")
	test.want("", "group reset audit --topic jobs --to start --execute", "jobs")
	test.want("", "queue create audit", "a consumer group has this name", "exit 1")
	test.want("", "queue delete audit", "does not exist", "exit 1")
	test.want("", "queue delete jobs --delete-topics", "group audit uses topic jobs", "nothing was changed", "exit 1")
	test.eventually("queue delete jobs", "kept topic jobs.delayed kept topic jobs kept topic dlq.jobs")
	test.want("", "queue describe jobs", "does not exist", "exit 1")
	test.want("", "queue create jobs --json", `"lag": 2`)
	test.want("", "queue delete jobs --delete-topics --force", "group audit uses", "deleted topic dlq.jobs")
	test.want("", "topic describe jobs", "does not exist")
	test.want("", "topic create orders.delayed", "created")
	test.want("", "queue create orders", "orders.delayed exists without troupe.delay.target=orders", "exit 1")
	test.want("", "queue describe orders", "no worker has taken a job yet")
}

func TestRepeatedQueueCreateSetsOnlyWhatItsFlagsName(t *testing.T) {
	test := newCreatedQueue(t, "", "a:1\n")
	test.want("", "topic create dlq.all --set errors.deadletterqueue.group.enable=true", "created")
	test.want("", "group alter jobs --set share.retry.backoff.ms=600000 --set errors.deadletterqueue.topic.name=dlq.all", "jobs")
	test.want("", "queue create jobs --json", `"share.retry.backoff.ms": "600000"`, `"dead_letter_topic": "dlq.all"`)
	test.want("", "queue create jobs --json --set share.retry.backoff.ms=5", `"share.retry.backoff.ms": "5"`)
	test.want("", "queue create jobs --ordered", "give it misplaced.keys=reject", "exit 1")
	test.want("", "queue create jobs --ordered --set-topic misplaced.keys=reject --json", `"share.ordering": "key"`)
	test.want("", "queue create jobs --keep-unfinished --set-topic retention.ms=1d", "set finished.retention.ms instead", "exit")
	test.want("", "topic create latest --set cleanup.policy=compact", "created")
	test.want("", "queue create latest --keep-unfinished", "troupe topic alter latest --set cleanup.policy=delete")
}

func TestQueueCreateNamesTheCommandForJobsThatAnEarlyWorkerSkipped(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("", "topic create jobs", "created")
	test.want("1\n2\n", "produce jobs", "produced")
	test.want("", "group reset jobs --share --topic jobs --to end --execute", "jobs") // as a worker's first take does
	const remedy = "group reset jobs --to start --execute"
	test.want("", "queue create jobs", "up to 2 jobs never ran", remedy)
	test.want("", remedy, "jobs")
	test.eventually("queue list", "jobs 2")
	test.work("jobs", 2, acceptAll)
	if got := runShell(t, test.env, "", "queue", "create", "jobs"); strings.Contains(got, "never ran") {
		t.Errorf("got %q, want no warning of finished jobs", got)
	}
}

func TestTheRejectionOfAWorkerNamesTheCommandThatCreatesItsQueue(t *testing.T) {
	t.Parallel()
	test := newTxnTest(t)
	test.want("1\n", "produce orders", "produced")
	const take, remedy = "POST /queues/mailers/take/orders?wait=30", "queue create mailers --topic orders"
	test.wantHTTP(take, "", "`troupe "+remedy+"`")
	test.want("", remedy, "orders.delayed", "dlq.mailers", "to keep them, add --keep-unfinished")
	test.wantHTTP(take, "", `"offset":0`)
	if got := runShell(t, test.env, "", shellFields(remedy+" --keep-unfinished")...); strings.Contains(got, "deletes unfinished jobs") {
		t.Errorf("got %q, want no warning of the retention", got)
	}
}

func TestAQueueWithoutAWorkerIsListedAndKeepsItsTopic(t *testing.T) {
	test := newCreatedQueue(t, "", "a:1\n")
	test.want("", "topic create dlq.audit --set errors.deadletterqueue.group.enable=true", "created")
	test.want("", "group alter audit --set troupe.queue.topic=jobs --set share.auto.offset.reset=earliest", "altered")
	test.eventually("queue list", "audit 1 none jobs jobs.delayed")
	test.want("", "queue delete jobs --delete-topics", "group audit uses topic jobs", "nothing was changed", "exit 1")
	test.want("", "acl mode record", "record")
	for _, acl := range []string{"alter --cluster", "all --group other"} {
		test.want("", "acl add * "+acl, "PERMISSION")
	}
	test.want("", "acl mode on --force", "on")
	test.want("", "group alter other --set troupe.queue.topic=jobs", "has the topic keep its records", "exit 1")
}

func TestKeysStayInTheirPartitions(t *testing.T) {
	test := newCreatedQueue(t, "--ordered -p 2", "a:1\n")
	test.want("", "topic create users -p 2 --set conditional.writes=key --set misplaced.keys=auto", "created")
	cl, wrong := test.connect(kgo.RecordPartitioner(kgo.ManualPartitioner())), 1-model.PartitionOf([]byte("a"), 2)
	for topic, want := range map[string]error{"jobs": kerr.InvalidRecord, "jobs.delayed": kerr.InvalidRecord, "users": nil} {
		r := &kgo.Record{Topic: topic, Partition: wrong, Key: []byte("a"), Value: make([]byte, 1000),
			Headers: []kgo.RecordHeader{{Key: due.DelayHeader, Value: []byte("0")}}}
		if got := cl.ProduceSync(test.ctx, r).FirstErr(); !errors.Is(got, want) {
			t.Errorf("a misplaced key for %s: got %v, want %v", topic, got, want)
		}
	}
	test.wantHTTP("GET /metrics", "", "troupe_topic_misplaced_batches_total 3\n")
	test.wantHTTP(fmt.Sprint("POST /events/jobs?key=a&partition=", wrong), "1", "murmur2_random")
	test.want("", "topic alter jobs -p 4", "its keys would move", "exit 1")
	test.want("", "topic alter jobs -p 4 --set misplaced.keys=warn", "altered", "warning: group jobs keeps the order", "while jobs.delayed")
}

func TestCopiesOfGoneRecordsArePublishedOnceAndOnlyOnRequest(t *testing.T) {
	test := newCreatedQueue(t, "", "a:1\nb:2\n")
	test.work("jobs", 2, rejectAll)
	test.eventually("queue list", "jobs 0")
	test.deleteJobsBefore(1)
	test.want("", "queue redrive jobs", "sent 1 record", "a copy of 1 gone record; --republish", "exit 1")
	test.work("jobs", 1, rejectAll)
	test.eventually("queue list", "jobs 0")
	test.want("", "topic delete jobs", "deleted")
	test.eventually("queue create jobs --json", `"started": true`)
	test.want("x:3\ny:4\n", "produce jobs --key-separator :", "produced")
	test.work("jobs", 2, acceptAll)
	test.want("", "queue redrive jobs", "sent 0 records", "gone: jobs:0 at offset 1", "exit 1")
	test.want("", "acl mode record", "record")
	for _, acl := range []string{"alter --cluster", "read --group jobs", "read --topic dlq.jobs", "read --topic jobs"} {
		test.want("", "acl add * "+acl, "PERMISSION")
	}
	test.want("", "acl mode on --force", "on")
	test.wantHTTP("POST /admin/groups/jobs/redrive", `{"republish":true}`, "401")
	test.want("", "acl add * write --topic jobs", "PERMISSION")
	test.want("", "queue redrive jobs --republish", "sent 0 records", "published 2 records again")
	test.wantHTTP("POST /admin/groups/jobs/redrive", `{"republish":true}`, `"examined":0`)
	test.want("", "consume jobs --until-end --format %k%v,", "x3,y4,a1,b2,")
}

func TestDeadLettersOmitWhatTheirTopicRejects(t *testing.T) {
	test := newCreatedQueue(t, "", "first:1\n")
	test.work("jobs", 1, acceptAll)
	for i, c := range []struct{ configs, want string }{
		{"cleanup.policy=compact", "a=v,jobs:jobs:0:2=v,"},
		{"confluent.value.schema.validation=true", "a=,jobs:jobs:0:4=,"},
		{"max.message.bytes=400", "jobs:jobs:0:5=,jobs:jobs:0:6=,"},
		{"max.message.bytes=9000 --unset cleanup.policy --set confluent.key.schema.validation=true", ":6=,=,=,"},
	} {
		test.want("", "topic alter dlq.jobs --set "+c.configs, "altered")
		test.want("v\n", "produce jobs --key a", "produced")
		test.want("v\n", "produce jobs", "produced")
		test.work("jobs", 2, rejectAll)
		test.eventually("queue describe jobs", fmt.Sprint(2*i+2, " dead letters so far"))
		test.want("", "consume dlq.jobs --until-end --format %k=%v,", c.want)
	}
	test.want("", "queue redrive jobs", "sent 8 records")
}

func TestADeadLetterTopicIsCreatedIfTheClusterAllowsIt(t *testing.T) {
	test := newCreatedQueue(t, "", "a:1\n")
	const direct = "group alter jobs --set errors.deadletterqueue.topic.name="
	test.want("", direct+"dlq.new", "does not exist", "exit 1")
	cl, upgrade := test.connect(), kmsg.NewPtrUpdateFeaturesRequest()
	upgrade.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{{Feature: "share.version", MaxVersionLevel: 2, UpgradeType: 1}}
	if got, err := upgrade.RequestWith(test.ctx, cl); err != nil || got.ErrorCode != 0 {
		t.Fatalf("got %+v (%v), want an upgrade", got, err)
	}
	if got, err := kmsg.NewPtrApiVersionsRequest().RequestWith(test.ctx, cl); !strings.Contains(fmt.Sprint(got), "{share.version 2 2") {
		t.Errorf("got %v (%v), want share.version finalized at 2", got, err)
	}
	enable := []kadm.AlterConfig{{Name: "errors.deadletterqueue.auto.create.topics.enable", Value: new("true")}}
	if _, err := test.admin.AlterBrokerConfigs(test.ctx, enable); err != nil {
		t.Fatal(err)
	}
	test.want("", direct+"new", "begins with", "exit 1")
	test.want("", direct+"dlq.new", "altered")
	test.work("jobs", 1, rejectAll)
	test.eventually("queue list", "jobs 0")
	test.want("", "consume dlq.new --until-end --format %k=%v,", "a=1,")
}

func TestARejectedDelayedRecordIsReportedAndItsCursorIsProtected(t *testing.T) {
	test := newCreatedQueue(t, "", "a:1\n")
	cl := test.connect(kgo.TransactionalID("t"))
	r := &kgo.Record{Topic: "jobs.delayed", Value: []byte("v"), Headers: []kgo.RecordHeader{{Key: due.DelayHeader, Value: []byte("0")}}}
	if err := errors.Join(cl.BeginTransaction(), cl.ProduceSync(test.ctx, r).FirstErr()); err != nil {
		t.Fatal(err)
	}
	test.want("", "topic alter jobs --set confluent.value.schema.validation=true", "altered")
	if err := cl.EndTransaction(test.ctx, kgo.TryCommit); err != nil {
		t.Fatal(err)
	}
	test.eventually("topic delayed jobs", "1 record held back")
	test.want("", "topic delayed jobs", "rejected: partition 0, offset 0: the value does not begin with the id of a schema")
	test.wantHTTP("GET /metrics", "", `troupe_delay_held_keys{topic="jobs.delayed"} 1`)
	for _, command := range []string{"delete", "delete-offsets --topic jobs.delayed", "reset --to end --execute"} {
		test.want("", "group "+command+" __troupe_delay.jobs.delayed", "exit 1", "says which delayed records were delivered")
	}
	test.want("", "topic delayed jobs", "1 record held back")
	test.want("", "queue delete jobs --delete-topics", "deleted topic jobs.delayed")
}

func TestAPurgeAffectsOnlyItsGroupUnlessItIsForced(t *testing.T) {
	test := newCreatedQueue(t, "--ordered", "a:1\na:2\na:3\n")
	test.want("later\n", "produce jobs --delay 1h", "produced")
	test.want("", "group reset audit --share --topic jobs --to start --execute", "jobs")
	test.wantHTTP("POST /queues/jobs/take/jobs?wait=30", "", `"offset":0`)
	test.want("", "queue purge jobs --delete-records", "group audit uses topic jobs", "nothing was changed", "exit 1")
	test.want("", "queue purge jobs", "whose lag was 3", "delayed jobs still arrive")
	test.eventually("queue list", "audit 3 none jobs jobs.delayed - jobs 0 key")
	test.want("4\n", "produce jobs --key a", "produced")
	test.wantHTTP("POST /queues/jobs/take/jobs?wait=30", "", `"offset":3`)
	test.want("", "queue purge jobs --delete-records --force", "whose lag was 1", "deleted the records of jobs\n")
	test.want("", "topic delayed jobs", "0 records pending")
	test.want("", "acl mode record", "record")
	test.want("", "acl add * alter --cluster", "PERMISSION")
	test.want("", "acl mode on --force", "on")
	for _, acl := range []string{"read --group jobs", "describe --topic jobs", "read --topic jobs"} {
		test.wantHTTP("POST /admin/groups/jobs/purge", "", "401")
		test.want("", "acl add * "+acl, "PERMISSION")
	}
	test.wantHTTP("POST /admin/groups/jobs/purge", "", `"offsets":0`)
}

// After a purge, the partition's leader still holds the state that a reset then replaces.
func TestAPurgeSucceedsRightAfterAReset(t *testing.T) {
	test := newCreatedQueue(t, "", "a:1\na:2\n")
	for range 3 {
		test.want("", "queue purge jobs", "whose lag was 2")
		test.want("", "group reset jobs --to start --execute", "repeats 2")
	}
}
