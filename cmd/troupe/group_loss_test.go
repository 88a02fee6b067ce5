package main

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/cmd/node"
	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/test/poll"
)

// Retention overtakes a group that stands still, and one whose consumer then skips the gap. DeleteRecords overtakes a third one.
func TestRecordsThatAGroupHasLostAreShown(t *testing.T) {
	long.Test(t)
	t.Parallel()
	kafka, operator, _ := nodetest.Serve(t, func(o *node.Options) { o.Static["log.retention.check.interval.ms"] = "200" })
	test := &txnTest{T: t, ctx: t.Context(), env: map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": operator}}
	test.admin = kadm.NewClient(test.connect())
	for _, topic := range []string{"logs", "purged"} {
		test.want("", "topic create "+topic, "created")
		test.want(strings.Repeat("x\n", 1000), "produce "+topic)
	}
	for _, line := range []string{"stands --topic logs", "skips --topic logs", "purge --topic purged"} {
		test.want("", "group reset --to 100 --execute "+line, "100")
	}
	test.eventuallyScrapes(`troupe_group_lag_records{group="purge",topic="purged"} 900`)
	deleted, err := test.admin.DeleteRecords(test.ctx, kadm.OffsetsList{{Topic: "purged", At: -1}}.Offsets())
	if err != nil || deleted.Error() != nil {
		t.Fatal(err, deleted)
	}
	test.want("", "topic alter logs --set retention.ms=1 --accept-loss", "altered")
	test.eventuallyScrapes("troupe_retention_deleted_offsets_total 1000")
	test.want("", "topic alter logs --unset retention.ms", "altered")
	test.want("x\n", "produce logs")
	consumer := test.connect(kgo.ConsumerGroup("skips"), kgo.ConsumeTopics("logs"), kgo.DisableAutoCommit())
	poll.Until(t, "the record after the gap", func() bool { return consumer.PollFetches(test.ctx).NumRecords() > 0 })
	if err := consumer.CommitUncommittedOffsets(test.ctx); err != nil {
		t.Fatal(err)
	}

	for _, group := range []string{"stands", "skips", "purge"} {
		test.eventually("group why "+group, "; it has lost 900 records to retention or DeleteRecords")
		test.want("", "group describe "+group, "; it has lost 900 records to retention or DeleteRecords")
	}
	test.eventuallyScrapes(`troupe_group_lost_records{group="skips",topic="logs"} 900`)
	got := test.eventuallyScrapes(`troupe_group_lost_records{group="stands",topic="logs"} 900`)
	if strings.Contains(got, `troupe_group_lost_records{group="purge"`) {
		t.Errorf("got %s, want no loss of the group that DeleteRecords has overtaken", got)
	}
}

// Retention deletes records between their fetch and their commit. The group unread shows that the coordinator has examined the gaps.
func TestRecordsThatWereFetchedInTimeAreNotLost(t *testing.T) {
	long.Test(t)
	t.Parallel()
	kafka, operator, natsAddress := nodetest.Serve(t, func(o *node.Options) {
		o.Static["log.retention.check.interval.ms"], o.Static["offsets.topic.num.partitions"] = "200", "1"
	})
	test := &txnTest{T: t, ctx: t.Context(), env: map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": operator}}
	topics := []string{"kafka", "nats", "unread"}
	for _, topic := range topics {
		test.want("", "topic create "+topic, "created")
		test.want(strings.Repeat("x\n", 1000), "produce "+topic)
		test.want("", "group reset --to 100 --execute "+topic+" --topic "+topic, "100")
	}
	test.fetchAt(1000, "kafka", "nats", natsAddress)
	for i, topic := range topics {
		test.want("", "topic alter "+topic+" --set retention.ms=1 --accept-loss", "altered")
		test.eventuallyScrapes(fmt.Sprint("troupe_retention_deleted_offsets_total ", 1000*(i+1)))
	}
	got := test.eventuallyScrapes(`troupe_group_lost_records{group="unread",topic="unread"} 900`)
	if lost := regexp.MustCompile(`troupe_group_lost_records{group="(kafka|nats)".*`).FindAllString(got, -1); lost != nil {
		t.Errorf("got %q, want no loss of the records that were fetched", lost)
	}
}

// fetchAt requests an offset of one topic with Kafka's protocol, and of another over NATS.
func (test *txnTest) fetchAt(offset int64, kafkaTopic, natsTopic, natsAddress string) {
	test.Helper()
	cl := test.connect()
	topics, err := kadm.NewClient(cl).ListTopics(test.ctx, kafkaTopic)
	if err != nil {
		test.Fatal(err)
	}
	q, p := kmsg.NewPtrFetchRequest(), kmsg.NewFetchRequestTopicPartition()
	p.FetchOffset = offset
	q.Topics = []kmsg.FetchRequestTopic{{TopicID: topics[kafkaTopic].ID, Partitions: []kmsg.FetchRequestTopicPartition{p}}}
	if _, err := q.RequestWith(test.ctx, cl.SeedBrokers()[0]); err != nil {
		test.Fatal(err)
	}
	conn, err := nats.Connect("nats://"+natsAddress, nats.Timeout(time.Minute))
	if err != nil {
		test.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Request("troupe.fetch."+natsTopic+".p0", fmt.Appendf(nil, `{"offset":%d}`, offset), time.Minute); err != nil {
		test.Fatal(err)
	}
}

// No request reaches the group's coordinator after CreateQueue, and the group does not exist.
func TestDeletedJobsOfAQueueFromCreateQueueAreCounted(t *testing.T) {
	long.Test(t)
	t.Parallel()
	kafka, operator, _ := nodetest.Serve(t, func(o *node.Options) {
		o.Static["log.retention.check.interval.ms"], o.Static["offsets.topic.num.partitions"] = "200", "50"
	})
	test := &txnTest{T: t, ctx: t.Context(), env: map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": operator}}
	c, err := client.Connect(test.ctx, "kafka://"+kafka)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	brief := client.TopicConfig{Configs: map[string]string{"retention.ms": "1"}}
	if err := client.CreateQueue(test.ctx, c, "emails", client.QueueConfig{Topic: brief}); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "a lost job is counted", func() bool {
		test.want("job\n", "produce emails")
		return regexp.MustCompile(`\ntroupe_share_lost_total [1-9]`).MatchString(test.wantHTTP("GET /metrics", ""))
	})
	if groups, err := c.Admin().Groups(test.ctx); err != nil || slices.Contains(groups, "emails") {
		t.Errorf("got the groups %q and %v, want none for the queue", groups, err)
	}
}

// eventuallyScrapes returns the first metrics that have a line.
func (test *txnTest) eventuallyScrapes(line string) (metrics string) {
	test.Helper()
	poll.Until(test, line, func() bool {
		metrics = test.wantHTTP("GET /metrics", "")
		return strings.Contains(metrics, line+"\n")
	})
	return metrics
}
