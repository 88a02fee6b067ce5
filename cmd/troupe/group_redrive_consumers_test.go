package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe/troupe/cmd/troupe/nodetest"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
	"github.com/troupe/troupe/gateway/client/streams"
	"github.com/troupe/troupe/gateway/ops/redrive"
	"github.com/troupe/troupe/test/poll"
)

const redriveBilling = "group redrive billing --dead-letter-topic orders.dlq"

// letterTest has the topics orders, with three partitions, and orders.dlq. Its letters are written over NATS, which omits large values.
type letterTest struct {
	*txnTest
	kafka, nats client.Client
}

func newLetterTest(t *testing.T) *letterTest {
	t.Parallel()
	kafka, operator, nats := nodetest.Serve(t)
	ctx, cancel := context.WithTimeout(t.Context(), hangAfter)
	t.Cleanup(cancel)
	connect := func(url string) client.Client {
		c, err := client.Connect(ctx, url, client.WithLogger(slog.New(slog.DiscardHandler)))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		return c
	}
	test := &letterTest{&txnTest{T: t, ctx: ctx, env: map[string]string{"TROUPE_BOOTSTRAP": kafka, "TROUPE_OPERATOR": operator}},
		connect("kafka://" + kafka), connect("nats://" + strings.TrimPrefix(nats, "nats://"))}
	test.admin = kadm.NewClient(test.connect())
	test.want("", "topic create orders -p 3 --set max.message.bytes=3000000", "created")
	test.want("", "topic create orders.dlq -p 1 --set max.message.bytes=3000000", "created")
	return test
}

func orderIn(partition int32, key, value string) client.Message {
	return client.Message{Topic: "orders", Partition: partition, Key: []byte(key), Value: []byte(value)}
}

func (test *letterTest) publish(messages ...client.Message) {
	test.Helper()
	p := test.kafka.Publisher(client.PartitionBy(client.ByPartition), client.BatchBytes(3000000))
	for _, m := range messages {
		if _, err := p.Publish(test.ctx, m); err != nil {
			test.Fatal(err)
		}
	}
}

// handle runs a group until it has handled all that its topics have. It returns the messages, sorted.
func (test *letterTest) handle(group, topics string, fails func(client.Message) bool) string {
	test.Helper()
	var got []string
	handle := client.DeadLetter(test.nats, "orders.dlq", func(_ context.Context, m client.Message) error {
		text := fmt.Sprintf("%s:%d %s=%.10s", m.Topic, m.Partition, m.Key, m.Value)
		if m.Value == nil {
			text += "null"
		}
		for _, h := range m.Headers {
			text += fmt.Sprintf(" %s=%s", h.Key, h.Value)
		}
		got = append(got, text)
		if fails(m) {
			return errors.New("the database is down")
		}
		return nil
	})
	test.runUntilCommitted(group, strings.Fields(topics), func(ctx context.Context) error {
		return test.kafka.Group(group, strings.Fields(topics), client.CommitEvery(10*time.Millisecond)).Run(ctx, handle)
	})
	slices.Sort(got)
	return strings.Join(got, ", ")
}

func (test *letterTest) runUntilCommitted(group string, topics []string, run func(context.Context) error) {
	test.Helper()
	ctx, stop := context.WithCancel(test.ctx)
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- run(ctx) }()
	ends, err := test.admin.ListEndOffsets(test.ctx, topics...)
	if err != nil {
		test.Fatal(err)
	}
	poll.NoError(test, func() error {
		committed, err := test.admin.FetchOffsets(test.ctx, group)
		ends.Each(func(end kadm.ListedOffset) {
			got, _ := committed.Lookup(end.Topic, end.Partition)
			err = errors.Join(err, poll.Want(end.Offset == 0 || got.At == end.Offset, "got the commit %+v, want %d", got, end.Offset))
		})
		return err
	})
	stop()
	if err := <-ended; err != nil && !errors.Is(err, context.Canceled) {
		test.Fatal(err)
	}
}

func (test *letterTest) wantHandled(group, topics string, fails func(client.Message) bool, want string) {
	test.Helper()
	if got := test.handle(group, topics, fails); got != want {
		test.Errorf("group %s: got the messages %q, want %q", group, got, want)
	}
}

func (test *letterTest) wantRecords(topic string, want int64) {
	test.Helper()
	ends, err := test.admin.ListEndOffsets(test.ctx, topic)
	var got int64
	ends.Each(func(end kadm.ListedOffset) { got += end.Offset })
	if err != nil || got != want {
		test.Errorf("got %d records in %s (%v), want %d", got, topic, err, want)
	}
}

func failAll(client.Message) bool  { return true }
func failNone(client.Message) bool { return false }

func TestRedriveSendsEachLetterOfAConsumerToItsPartitionOnce(t *testing.T) {
	test := newLetterTest(t)
	traced := orderIn(0, "ann", "1")
	traced.Headers = []client.Header{{Key: "trace", Value: []byte("x")}}
	test.publish(traced, orderIn(1, "ann", "2"), orderIn(1, "bob", "good"),
		client.Message{Topic: "orders", Partition: 2, Key: []byte("cy")})
	fails := func(m client.Message) bool { return string(m.Value) != "good" }
	test.handle("billing", "orders", fails)
	test.want("", "group reset billing --to start --execute", "orders") // as after a crash before the commit
	test.handle("billing", "orders", fails)
	test.want("", "topic create parcels -p 1", "created")
	test.publish(client.Message{Topic: "parcels", Value: []byte("p")})
	test.handle("shipping", "parcels", failAll)

	test.want("", redriveBilling, "sent 3 records back to group billing\nskipped 1 record that this group did not write\n")
	test.wantHandled("billing", "orders", func(m client.Message) bool { return m.Partition == 1 },
		"orders:0 ann=1 trace=x, orders:1 ann=2, orders:2 cy=null")
	test.want("", redriveBilling, "sent 1 record back")
	test.wantHandled("billing", "orders", failNone, "orders:1 ann=2")
	test.want("", redriveBilling+" --json", `"sent": 0`)
	test.wantRecords("orders", 8)
	test.wantRecords("parcels", 1)
}

func TestRedriveNeedsARetryTopicIfAnotherGroupReadsTheSource(t *testing.T) {
	test := newLetterTest(t)
	test.publish(orderIn(1, "ann", "1"))
	test.handle("billing", "orders", failAll)
	test.handle("shipping", "orders", failNone)
	const twice = `group "shipping" reads it, too, and would get the records twice`
	test.want("", redriveBilling, twice, "create a topic for retries, let the group read it, and name it with --retry-topic", "exit 1")
	test.want("", redriveBilling+" --retry-topic orders", twice, "name another topic", "exit 1")
	test.want("", redriveBilling+" --retry-topic orders.retry", "orders.retry", "exit 1")
	test.want("", "topic create orders.retry -p 1", "created")
	const retried = "orders.retry:0 ann=1 " + redrive.SourceHeader + "=orders"
	for _, fails := range []func(client.Message) bool{failAll, failNone} {
		test.want("", redriveBilling+" --retry-topic orders.retry", "sent 1 record of group billing to topic orders.retry\n")
		test.wantHandled("billing", "orders orders.retry", fails, retried)
	}
	test.wantRecords("orders", 1)
}

func TestRedriveReplacesNoNewerState(t *testing.T) {
	test := newLetterTest(t)
	test.publish(orderIn(1, "ann", "old"), orderIn(1, "ann", "new"))
	test.handle("billing", "orders", func(m client.Message) bool { return string(m.Value) == "old" })
	for _, change := range []string{"--set cleanup.policy=compact", "--set cleanup.policy=delete --set conditional.writes=partition"} {
		test.want("", "topic alter orders --accept-loss "+change, "altered")
		test.want("", redriveBilling, "an old record would take the place of a newer one", "--retry-topic", "exit 1")
	}
	test.wantRecords("orders", 2)
}

func TestRedriveLeavesLettersWithOmittedPartsAndRetriesRejectedOnes(t *testing.T) {
	test := newLetterTest(t)
	large := make([]byte, 1100000)
	_, _ = rand.Read(large)
	test.publish(orderIn(0, "ann", string(large)), orderIn(0, "bob", string(large[:2000])), orderIn(0, "cy", "small"))
	test.handle("billing", "orders", failAll)
	test.want("", "topic alter orders --set max.message.bytes=1000", "altered")
	test.want("", redriveBilling, "sent 1 record back", "not sent: orders:0 at offset 0\nnot sent: orders:0 at offset 1\n",
		"parts of the record are omitted in 1 letter", "not published: ", "2 records could not be sent back", "exit 1")
	test.want("", "topic alter orders --set max.message.bytes=9000", "altered")
	test.want("", redriveBilling+" --json", `"sent": 1`, `"gone": 0`)
	test.wantRecords("orders", 5)
}

func TestRedriveRepublishesNoLetterWithOmittedParts(t *testing.T) {
	t.Parallel()
	test := newQueueTest(t, 0)
	letter := &kgo.Record{Topic: "dlq.jobs", Value: []byte{}, Headers: []kgo.RecordHeader{{Key: queue.OmittedHeader, Value: []byte("all")}}}
	for _, h := range (queue.Dying{Offset: 0}).Headers("mailer", "jobs", 7) {
		letter.Headers = append(letter.Headers, kgo.RecordHeader{Key: h[0], Value: []byte(h[1])})
	}
	if err := test.connect().ProduceSync(test.ctx, letter).FirstErr(); err != nil {
		t.Fatal(err)
	}
	test.want("", "group redrive mailer --republish", "sent 0 records back to group mailer\ngone: jobs:7 at offset 0\n", "exit 1")
	test.want("", "group redrive mailer --dead-letter-topic dlq.jobs", "leave out --dead-letter-topic", "exit 1")
}

func TestRedriveSaysWhyStreamsGetNone(t *testing.T) {
	test := newLetterTest(t)
	test.publish(orderIn(0, "ann", "no number"))
	topology := streams.NewTopology("billing")
	streams.From(topology, serde.Topic[string, int]{Name: "orders", Key: serde.String(), Value: serde.JSON[int]()}).
		ForEach(func(context.Context, streams.Record[string, int]) error { return nil })
	test.runUntilCommitted("billing", []string{"orders"}, streams.New(test.kafka, topology, streams.DeadLetters("orders.dlq")).Run)
	for range 2 {
		test.want("", redriveBilling, "skipped 1 letter: a stream application gets no redrive, since its other steps have already counted "+
			"the record, and would count it twice", "nothing was sent back", "exit 1")
	}
	test.wantRecords("orders", 1)
}

func TestRedriveOfAConsumerRejectsMistakes(t *testing.T) {
	test := newLetterTest(t)
	test.publish(orderIn(0, "ann", "1"))
	test.handle("billing", "orders", failAll)
	for line, want := range map[string]string{
		"group redrive billing":                               "name the topic of its letters with --dead-letter-topic",
		"group redrive biling --dead-letter-topic orders.dlq": "group biling not found",
		"group redrive billing --dead-letter-topic dlq":       "dlq",
		"group redrive billing --retry-topic orders":          "--retry-topic needs --dead-letter-topic",
		redriveBilling + " --republish":                       "--republish has no effect",
		redriveBilling + " --retry-topic orders.dlq":          "invalid retry topic",
	} {
		test.want("", line, want, "exit 1")
	}
	test.want("", "topic create payments -p 1", "created")
	forged := client.DeadLetter(test.nats, "orders.dlq", func(context.Context, client.Message) error { return errors.New("forged") })
	test.publish(orderIn(0, "bob", "2"))
	test.runUntilCommitted("billing", []string{"orders"}, func(ctx context.Context) error {
		return test.kafka.Group("billing", []string{"orders"}, client.CommitEvery(10*time.Millisecond)).Run(ctx,
			func(ctx context.Context, m client.Message) error {
				m.Topic = "payments"
				return forged(ctx, m)
			})
	})
	test.want("", redriveBilling, "sent 1 record back", "not published: the group has no offsets in topic payments", "exit 1")
	test.wantRecords("payments", 0)
}

func TestRedriveOfAConsumerNeedsPermissionsAndNamesNoHiddenGroup(t *testing.T) {
	test := newLetterTest(t)
	test.publish(orderIn(0, "ann", "1"))
	test.handle("billing", "orders", failAll)
	test.handle("shipping", "orders", failNone)
	test.want("", "acl mode record", "record")
	test.want("", "acl add * alter --cluster", "PERMISSION")
	test.want("", "acl mode on --force", "on")
	for _, acl := range []string{"read --group billing", "read --topic orders.dlq", "write --topic orders"} {
		test.wantHTTP("POST /admin/groups/billing/redrive", `{"dead_letter_topic":"orders.dlq"}`, "401")
		test.want("", "acl add * "+acl, "PERMISSION")
	}
	test.want("", redriveBilling, "a group that you may not describe reads it, too", "exit 1")
	test.wantHTTP("POST /admin/groups/billing/redrive", `{"dead_letter_topic":"orders.dlq","retry_topic":"retries"}`, "401")
	test.wantRecords("orders", 1)
}
