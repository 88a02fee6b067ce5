package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/gateway/broker/queue"
)

// writeLetters writes dead letters for offsets of a partition, as the broker would.
func (test *txnTest) writeLetters(group, topic string, partition int, offsets ...int) {
	test.Helper()
	var records []*kgo.Record
	for _, offset := range offsets {
		records = append(records, &kgo.Record{Topic: "dlq.jobs", Headers: []kgo.RecordHeader{
			{Key: queue.GroupHeader, Value: []byte(group)}, {Key: queue.TopicHeader, Value: []byte(topic)},
			{Key: queue.PartitionHeader, Value: fmt.Append(nil, partition)}, {Key: queue.OffsetHeader, Value: fmt.Append(nil, offset)},
		}})
	}
	if err := test.connect().ProduceSync(test.ctx, records...).FirstErr(); err != nil {
		test.Fatal(err)
	}
}

func TestRedriveSendsEachDeadLetterOfTheGroupOnce(t *testing.T) {
	t.Parallel()
	test := newQueueTest(t, 6, 3)
	test.work("mailer", 9, rejecting(0, 2, 4))
	test.eventually("group describe mailer", "lag 0,")
	test.writeLetters("another", "jobs", 0, 5)
	test.writeLetters("mailer", "jobs", 0, 4)
	test.writeLetters("mailer", "orders", 0, 0)
	before := kadm.Offsets{}
	before.AddOffset("jobs", 0, 1, -1)
	if _, err := test.admin.DeleteRecords(test.ctx, before); err != nil {
		t.Fatal(err)
	}
	test.want("", "group redrive mailer", "sent 4 records back to group mailer\n", "skipped 1 record", "gone: jobs:0 at offset 0\n",
		"gone: orders:0 at offset 0\n", "! 8 of 8 offsets of dlq.jobs examined, 4 sent back", "2 records could not be sent back", "exit 1")
	test.want("", "group describe mailer", "Empty, 0 members, lag 4,")
	if got, want := test.work("mailer", 4, rejecting(4)), "0@2 0@4 1@0 1@2"; got != want {
		t.Errorf("got the records %s again, want %s", got, want)
	}
	test.eventually("group describe mailer", "lag 0,")
	test.wantHTTP("POST /console/api/groups/mailer/redrive", "{}", `"sent":1,"gone":0`, `"remaining":0`)
	if got, want := test.work("mailer", 1, acceptAll), "0@4"; got != want {
		t.Errorf("after it has failed again: got %s, want %s", got, want)
	}
	test.want("", "group redrive mailer --json", `"sent": 0`)
	test.want("", "group describe mailer", "lag 0,")
	test.want("", "group redrive nobody", "not found", "exit 1")
	for _, body := range []string{`{"topic":"jobs"}`, `{"topic":"dlq.jobs","ranges":[{"partition":1}]}`, `{"all":true}`} {
		test.wantHTTP("POST /admin/groups/mailer/redrive", body, "INVALID_REQUEST")
	}
}

func TestRedriveSendsMoreLettersThanOneRoundHas(t *testing.T) {
	t.Parallel()
	test := newQueueTest(t, 2500)
	test.work("mailer", 2500, func(*kgo.Record) kgo.AckStatus { return kgo.AckReject })
	test.eventually("group describe mailer", "lag 0,")
	test.want("", "group redrive mailer", "sent 2500 records back")
	test.want("", "group describe mailer", "lag 2500,")
}

func TestRedriveRemembersWhatItHasSentAheadOfALetterThatWaits(t *testing.T) {
	t.Parallel()
	test := newQueueTest(t, 3, 1)
	test.want("", "topic alter dlq.jobs --set errors.deadletterqueue.group.enable=false", "altered")
	test.work("mailer", 4, rejecting(1))
	test.eventually("group why mailer", "verdict: group mailer is held up in jobs:0: dead letters can't be written")
	const failures = "\ntroupe_share_dead_letter_failures_total "
	if strings.Contains(test.wantHTTP("GET /metrics", "", failures), failures+"0\n") {
		t.Errorf("got%s0, want more", failures)
	}
	test.writeLetters("mailer", "jobs", 0, 2, 1) // the second is still dying, so neither is sent
	test.writeLetters("mailer", "jobs", 1, 0)
	test.wantHTTP("POST /admin/groups/mailer/redrive", "", `"sent":1,`, `"remaining":3`, `"waiting":"`)
	if got, want := test.work("mailer", 1, acceptAll), "1@0"; got != want {
		t.Errorf("got the records %s again, want %s", got, want)
	}
	test.wantHTTP("POST /admin/groups/mailer/redrive", "", `"sent":0,`, `"remaining":3`)
	test.want("", "topic alter dlq.jobs --set errors.deadletterqueue.group.enable=true", "altered")
	test.eventually("group describe mailer", "lag 0,")
	test.want("", "group redrive mailer", "sent 2 records back")
	if got, want := test.work("mailer", 2, acceptAll), "0@1 0@2"; got != want {
		t.Errorf("got the records %s again, want %s", got, want)
	}
}

func TestRedriveNeedsReadOnTheGroupAndBothTopics(t *testing.T) {
	t.Parallel()
	test := newQueueTest(t, 1)
	test.work("mailer", 1, rejecting(0))
	test.eventually("group describe mailer", "lag 0,")
	test.want("", "acl mode record", "record")
	for _, acl := range []string{"alter --cluster", "describe --group mailer"} {
		test.want("", "acl add * "+acl, "PERMISSION")
	}
	test.want("", "acl mode on --force", "on")
	test.wantHTTP("GET /admin/groups/mailer/queue", "", `"drops":false`, `"partitions":[],"partial":true`)
	for _, acl := range []string{"read --group mailer", "read --topic dlq.jobs", "read --topic jobs"} {
		test.wantHTTP("POST /admin/groups/mailer/redrive", "", "401")
		test.wantHTTP("POST /console/api/groups/mailer/redrive", "{}", "401")
		test.want("", "acl add * "+acl, "PERMISSION")
	}
	test.want("", "group redrive mailer", "sent 1 record back")
}
