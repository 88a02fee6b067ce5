//go:build e2e

package queues

import (
	"bytes"
	"context"
	"crypto/sha512"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/ops/anygroup"
	"github.com/troupe/troupe/gateway/ops/kafkaclient"
	"github.com/troupe/troupe/test/cluster"
	"github.com/troupe/troupe/test/internal/franz"
	"github.com/troupe/troupe/test/poll"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func connectClient(t *testing.T, c *cluster.Cluster) client.Client {
	cl, err := client.Connect(t.Context(), "kafka://"+strings.Join(c.Bootstrap(), ","), client.WithTimeout(patience))
	must(t, err)
	t.Cleanup(func() { _ = cl.Close() })
	return cl
}

func connectKafka(t *testing.T, c *cluster.Cluster, opts ...kgo.Opt) *kgo.Client {
	cl, err := franz.NewClient(append(opts, kgo.SeedBrokers(c.Bootstrap()...))...)
	must(t, err)
	t.Cleanup(cl.Close)
	return cl
}

// createTopic takes configs as names and values in turn.
func createTopic(t *testing.T, c *cluster.Cluster, name string, partitions int32, replicas int16, pairs ...string) {
	configs := map[string]*string{}
	for i := 0; i < len(pairs); i += 2 {
		configs[pairs[i]] = &pairs[i+1]
	}
	_, err := franz.CreateTopic(t.Context(), connectKafka(t, c), partitions, replicas, configs, name)
	must(t, err)
}

// readAll returns the headers of each record of a topic with one partition, and its value under "".
func readAll(t *testing.T, c client.Client, topic string) (all []map[string]string) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for m, err := range c.Consumer(topic, client.From(client.Earliest()), client.UntilEnd()).Messages(ctx) {
		must(t, err)
		fields := map[string]string{"": string(m.Value)}
		for _, h := range m.Headers {
			fields[h.Key] = string(h.Value)
		}
		all = append(all, fields)
	}
	return all
}

// shop is a topic with one partition, and a share group of the same name, on a node that tests share.
type shop struct {
	*testing.T
	cluster *cluster.Cluster
	kafka   *kgo.Client
	name    string
}

func (s shop) configure(pairs ...string) error {
	resp, err := setConfigs(groupResource, s.name, pairs...).RequestWith(s.Context(), s.kafka)
	must(s.T, err)
	return kerr.ErrorForCode(resp.Resources[0].ErrorCode)
}

// open creates the topic and the group.
func (s shop) open(topicConfigs []string, groupConfigs ...string) {
	createTopic(s.T, s.cluster, s.name, 1, 1, topicConfigs...)
	must(s.T, s.configure("share.auto.offset.reset", "earliest"))
	must(s.T, s.configure(groupConfigs...))
	s.reset()
}

// reset sets the start offset, if there is one, and creates the group.
func (s shop) reset(start ...int64) {
	q := &kmsg.AlterShareGroupOffsetsRequest{GroupID: s.name}
	for _, offset := range start {
		q.Topics = []kmsg.AlterShareGroupOffsetsRequestTopic{{Topic: s.name,
			Partitions: []kmsg.AlterShareGroupOffsetsRequestTopicPartition{{StartOffset: offset}}}}
	}
	_, err := anygroup.AtCoordinator(s.Context(), kadm.NewClient(s.kafka), s.name, func() (any, error) {
		resp, err := q.RequestWith(s.Context(), s.kafka)
		must(s.T, err)
		return nil, kerr.ErrorForCode(resp.ErrorCode)
	})
	must(s.T, err)
}

func (s shop) publish(records ...*kgo.Record) {
	for _, r := range records {
		r.Topic = s.name
	}
	must(s.T, s.kafka.ProduceSync(s.Context(), records...).FirstErr())
}

func numbered(n int) (all []*kgo.Record) {
	for i := range n {
		all = append(all, kgo.KeyStringRecord(fmt.Sprint(i), fmt.Sprintf("%0100d", i)))
	}
	return all
}

func (s shop) member(id string) *member {
	m, err := connect(s.Context(), new(net.Dialer).DialContext, s.cluster.Bootstrap()[0], patience, s.name, member{group: s.name, id: id})
	must(s.T, err)
	s.Cleanup(func() { m.Close() })
	return m
}

// take wants up to n records, shown as OFFSET:DELIVERIES.
func (s shop) take(m *member, n int32, want string) []job {
	s.Helper()
	jobs, _, err := m.fetch(n, 0)
	for deadline := time.Now().Add(patience); want != "" && jobs == nil && err == nil && time.Now().Before(deadline); {
		jobs, _, err = m.fetch(n, time.Second)
	}
	must(s.T, err)
	var got []string
	for _, j := range jobs {
		got = append(got, fmt.Sprint(j.Offset, ":", j.deliveries))
	}
	if strings.Join(got, " ") != want {
		s.Fatalf("member %s: got %v, want [%s]", m.id, got, want)
	}
	return jobs
}

func all(outcome int8) func(job) int8 { return func(job) int8 { return outcome } }

func (s shop) awaitLag(want int64) {
	s.Helper()
	poll.NoError(s, func() error {
		q := &kmsg.DescribeShareGroupOffsetsRequest{Groups: []kmsg.DescribeShareGroupOffsetsRequestGroup{{GroupID: s.name}}}
		resp, err := q.RequestWith(s.Context(), s.kafka)
		must(s.T, err)
		got := resp.Groups[0]
		return poll.Want(len(got.Topics) > 0 && got.Topics[0].Partitions[0].Lag == want, "got %+v, want the lag %d", got, want)
	})
}

func TestQueuesOnOneNode(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.Set("offsets.topic.num.partitions", "1"),
		cluster.Set("transaction.state.log.num.partitions", "1"), cluster.Set("log.cleaner.backoff.ms", "100"),
		cluster.Set("group.share.max.record.lock.duration.ms", "3600000"))
	for name, test := range map[string]func(shop){
		"twenty-clients-all-get-work":             twentyClientsAllGetWork,
		"large-batch-is-trimmed":                  largeBatchIsTrimmed,
		"compressed-batch-is-taken-one-by-one":    compressedBatchIsTakenOneByOne,
		"deleted-records-are-skipped":             deletedRecordsAreSkipped,
		"compacted-records-are-skipped":           compactedRecordsAreSkipped,
		"aborted-records-leave-no-lag":            abortedRecordsLeaveNoLag,
		"reset-takes-effect-at-once":              resetTakesEffectAtOnce,
		"fetch-that-is-fenced-gets-no-records":    fencedFetchGetsNoRecords,
		"session-has-a-limit-on-its-partitions":   sessionHasALimitOnItsPartitions,
		"isolation-level-can-be-raised":           isolationLevelCanBeRaised,
		"group-begins-a-duration-ago":             groupBeginsADurationAgo,
		"dead-letters-wait-for-their-topic":       deadLettersWaitForTheirTopic,
		"copy-waits-for-its-dead-letter-topic":    copyWaitsForItsDeadLetterTopic,
		"dead-letter-topic-has-to-consent":        deadLetterTopicHasToConsent,
		"failing-key-is-named-and-stops-no-other": failingKeyIsNamedAndStopsNoOther,
		"compacted-retry-frees-its-key":           compactedRetryFreesItsKey,
		"limits-are-raised-without-a-restart":     limitsAreRaisedWithoutARestart,
		"key-order-can-be-turned-on-while-in-use": keyOrderCanBeTurnedOn,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(shop{t, c, connectKafka(t, c), name})
		})
	}
}

// No client acknowledges anything, and no lock expires.
func twentyClientsAllGetWork(s shop) {
	s.open(nil, "share.record.lock.duration.ms", "3600000")
	s.publish(numbered(5000)...)
	for range 20 {
		fetches := franz.Poll(s, connectKafka(s.T, s.cluster, kgo.ShareGroup(s.name), kgo.ConsumeTopics(s.name)), 0)
		must(s.T, fetches.Err())
	}
}

func largeBatchIsTrimmed(s shop) {
	s.open(nil)
	s.kafka = connectKafka(s.T, s.cluster, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerLinger(time.Second))
	s.publish(numbered(1000)...)
	if jobs, size, err := s.member("a").fetch(2, time.Minute); err != nil || len(jobs) != 2 || size > 2<<10 {
		s.Errorf("got %d records in %d bytes and %v, want 2 in less than 2 KiB", len(jobs), size, err)
	}
}

// The batch is larger than what a node keeps of it decoded.
func compressedBatchIsTakenOneByOne(s shop) {
	s.open(nil)
	s.kafka = connectKafka(s.T, s.cluster, kgo.ProducerBatchCompression(kgo.GzipCompression()), kgo.ProducerLinger(time.Second))
	records := numbered(40)
	for _, r := range records {
		r.Value = fmt.Appendf(make([]byte, 10_000), "%x%s", sha512.Sum512(r.Key), r.Key)
	}
	s.publish(records...)
	m := s.member("a")
	first := s.take(m, 1, "0:1")
	for i := 1; i <= len(records); i++ {
		offset, deliveries := i, 1
		if i == len(records) {
			must(s.T, m.acknowledge(first, all(release)))
			offset, deliveries = 0, 2
		}
		if got := s.take(m, 1, fmt.Sprint(offset, ":", deliveries))[0]; !bytes.Equal(got.Value, records[offset].Value) {
			s.Errorf("offset %d: got the value with the key %s, want the one that was published", offset, got.Key)
		}
	}
}

func (s shop) deleteBefore(offset int64) {
	deleted, err := kadm.NewClient(s.kafka).DeleteRecords(s.Context(), kadm.Offsets{s.name: {0: {At: offset}}})
	must(s.T, errors.Join(err, deleted.Error()))
}

func deletedRecordsAreSkipped(s shop) {
	s.open(nil)
	s.publish(numbered(6)...)
	m := s.member("a")
	must(s.T, m.acknowledge(s.take(m, 2, "0:1 1:1"), all(release)))
	s.deleteBefore(4)
	must(s.T, m.acknowledge(s.take(m, 10, "4:1 5:1"), all(accept)))
	s.awaitLag(0)
}

func compactedRecordsAreSkipped(s shop) {
	s.open([]string{"cleanup.policy", "compact", "segment.ms", "1", "min.cleanable.dirty.ratio", "0", "max.compaction.lag.ms", "100"})
	s.publish(numbered(3)...)
	cl := connectClient(s.T, s.cluster)
	for deadline := time.Now().Add(patience); strings.HasSuffix(readAll(s.T, cl, s.name)[1][""], "01"); time.Sleep(100 * time.Millisecond) {
		if s.publish(kgo.KeyStringRecord("1", "newer")); time.Now().After(deadline) {
			s.Fatal("got the record at offset 1, want it compacted")
		}
	}
	s.take(s.member("a"), 2, "0:1 2:1")
}

func abortedRecordsLeaveNoLag(s shop) {
	s.open(nil, "share.isolation.level", "read_committed")
	producer := s
	producer.kafka = connectKafka(s.T, s.cluster, kgo.TransactionalID(s.name))
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit, kgo.TryAbort} {
		must(s.T, producer.kafka.BeginTransaction())
		producer.publish(numbered(1)...)
		must(s.T, producer.kafka.EndTransaction(s.Context(), end))
	}
	must(s.T, producer.kafka.BeginTransaction())
	producer.publish(numbered(1)...) // it waits for the marker before it
	m := s.member("a")
	must(s.T, m.acknowledge(s.take(m, 10, "2:1"), all(accept)))
	s.take(m, 10, "")
	s.awaitLag(1)
}

func isolationLevelCanBeRaised(s shop) {
	s.open(nil)
	producer := s
	producer.kafka = connectKafka(s.T, s.cluster, kgo.TransactionalID(s.name))
	must(s.T, producer.kafka.BeginTransaction())
	producer.publish(numbered(1)...)
	m := s.member("a")
	must(s.T, m.acknowledge(s.take(m, 10, "0:1"), all(release)))
	must(s.T, s.configure("share.isolation.level", "read_committed"))
	s.take(m, 10, "")
	must(s.T, producer.kafka.EndTransaction(s.Context(), kgo.TryCommit))
	s.take(m, 10, "0:2")
}

func resetTakesEffectAtOnce(s shop) {
	s.open(nil)
	s.publish(numbered(4)...)
	m := s.member("a")
	must(s.T, m.acknowledge(s.take(m, 3, "0:1 1:1 2:1"), all(accept)))
	s.reset(1)
	s.take(s.member("b"), 10, "1:1 2:1 3:1")
}

// The fetch acquires records at once, and learns of the reset only when its acknowledgement is saved.
func fencedFetchGetsNoRecords(s shop) {
	s.open(nil)
	s.publish(numbered(4)...)
	m := s.member("a")
	s.take(m, 1, "0:1")
	s.reset(4)
	resp, err := call[*kmsg.ShareFetchResponse](m.connection, 2, &kmsg.ShareFetchRequest{GroupID: &m.group, MemberID: &m.id,
		ShareSessionEpoch: m.epoch, MaxBytes: 1 << 20, MaxRecords: 10,
		Topics: []kmsg.ShareFetchRequestTopic{{TopicID: m.topic, Partitions: []kmsg.ShareFetchRequestTopicPartition{{
			AcknowledgementBatches: []kmsg.ShareFetchRequestTopicPartitionAcknowledgementBatch{{AcknowledgeTypes: []int8{accept}}}}}}}})
	must(s.T, err)
	if p := resp.Topics[0].Partitions[0]; p.AcknowledgeErrorCode != kerr.InvalidRecordState.Code || len(p.AcquiredRecords) > 0 {
		s.Errorf("got the code %d and the records %v, want INVALID_RECORD_STATE and none", p.AcknowledgeErrorCode, p.AcquiredRecords)
	}
}

func sessionHasALimitOnItsPartitions(s shop) {
	s.open(nil)
	m, unknown := s.member("a"), kmsg.ShareFetchRequestTopic{TopicID: [16]byte{1}}
	for n := range int32(20_001) {
		unknown.Partitions = append(unknown.Partitions, kmsg.ShareFetchRequestTopicPartition{Partition: n})
	}
	resp, err := call[*kmsg.ShareFetchResponse](m.connection, 2,
		&kmsg.ShareFetchRequest{GroupID: &m.group, MemberID: &m.id, Topics: []kmsg.ShareFetchRequestTopic{unknown}})
	if must(s.T, err); resp.ErrorCode != kerr.ShareSessionLimitReached.Code {
		s.Errorf("got the code %d, want SHARE_SESSION_LIMIT_REACHED", resp.ErrorCode)
	}
}

func groupBeginsADurationAgo(s shop) {
	s.open(nil, "share.auto.offset.reset", "by_duration:PT1H30M")
	s.publish(&kgo.Record{Timestamp: time.Now().Add(-2 * time.Hour)}, &kgo.Record{Timestamp: time.Now().Add(-time.Hour)})
	s.take(s.member("a"), 10, "1:1")
}

func deadLettersWaitForTheirTopic(s shop) {
	const consent = "errors.deadletterqueue.group.enable"
	letters := "dlq." + s.name
	createTopic(s.T, s.cluster, letters, 1, 1, consent, "true", "max.message.bytes", "2000")
	s.open(nil, "errors.deadletterqueue.topic.name", letters, "errors.deadletterqueue.copy.record.enable", "true")
	setConsent := func(value string) {
		_, err := setConfigs(kmsg.ConfigResourceTypeTopic, letters, consent, value).RequestWith(s.Context(), s.kafka)
		must(s.T, err)
	}
	s.publish(&kgo.Record{Value: []byte("small"), Headers: []kgo.RecordHeader{{Key: "own", Value: []byte("x")}, {Key: "Nats-Msg-Id"}}},
		&kgo.Record{Value: make([]byte, 3000)})
	setConsent("false")
	m := s.member("a")
	must(s.T, m.acknowledge(s.take(m, 10, "0:1 1:1"), all(reject)))
	s.take(m, 10, "")
	s.awaitLag(2)
	setConsent("true")
	s.awaitLag(0)
	got := readAll(s.T, connectClient(s.T, s.cluster), letters)
	want := map[string]string{"": "small", "own": "x", queue.TopicHeader: s.name, queue.PartitionHeader: "0", queue.OffsetHeader: "0",
		queue.GroupHeader: s.name, queue.DeliveriesHeader: "1", queue.ReasonHeader: "rejected by a member of the group",
		queue.CopyHeader: "keyless"}
	for _, letter := range got { // the ids are random
		delete(letter, queue.TopicIDHeader)
		delete(letter, queue.HomeIDHeader)
	}
	if len(got) != 2 || fmt.Sprint(got[0]) != fmt.Sprint(want) || got[1][""] != "" || !strings.Contains(got[1][queue.ReasonHeader],
		"too large") {
		s.Errorf("got %v, want %v and one without its value, which says why", got, want)
	}
}

// Links, imports and restores copy a group's configs like this, also if they leave its dead-letter topic behind.
func copyWaitsForItsDeadLetterTopic(s shop) {
	letters := "dlq." + s.name
	wanted := map[string]string{"errors.deadletterqueue.topic.name": letters, "errors.deadletterqueue.copy.record.enable": "true"}
	must(s.T, kafkaclient.CopyGroupConfigs(s.Context(), s.kafka, s.name, wanted, nil, false))
	s.open(nil)
	s.publish(numbered(1)...)
	m := s.member("a")
	must(s.T, m.acknowledge(s.take(m, 1, "0:1"), all(reject)))
	s.awaitLag(1)
	createTopic(s.T, s.cluster, letters, 1, 1, "errors.deadletterqueue.group.enable", "true")
	s.awaitLag(0)
	if got := readAll(s.T, connectClient(s.T, s.cluster), letters); len(got) != 1 {
		s.Errorf("got the dead letters %v, want one", got)
	}
}

func deadLetterTopicHasToConsent(s shop) {
	createTopic(s.T, s.cluster, "dlq.plain", 1, 1)
	createTopic(s.T, s.cluster, "unprefixed", 1, 1, "errors.deadletterqueue.group.enable", "true")
	for _, topic := range []string{"dlq.missing", "dlq.plain", "unprefixed"} {
		if err := s.configure("errors.deadletterqueue.topic.name", topic); !errors.Is(err, kerr.InvalidConfig) {
			s.Errorf("%s: got %v, want INVALID_CONFIG", topic, err)
		}
	}
}

func keyOrderCanBeTurnedOn(s shop) {
	s.open(nil)
	s.publish(kgo.KeyStringRecord("k", ""), kgo.KeyStringRecord("k", ""), kgo.KeyStringRecord("other", ""))
	m := s.member("a")
	must(s.T, m.acknowledge(s.take(m, 10, "0:1 1:1 2:1"), all(release)))
	must(s.T, s.configure("share.ordering", "key"))
	must(s.T, m.acknowledge(s.take(m, 10, "0:2 2:2"), all(accept)))
	s.take(m, 10, "1:2")
}

// Each member has a connection of its own, which no earlier response has paused.
func TestShareFetchAcquiresNothingWhileTheQuotaIsOverdrawn(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.Set("offsets.topic.num.partitions", "1"))
	s := shop{t, c, connectKafka(t, c), "jobs"}
	alterQuota := func(op kadm.AlterClientQuotaOp) {
		op.Key = "consumer_byte_rate"
		altered, err := kadm.NewClient(s.kafka).AlterClientQuotas(t.Context(),
			[]kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "user"}}, Ops: []kadm.AlterClientQuotaOp{op}}})
		must(t, err)
		must(t, altered[0].Err)
	}
	alterQuota(kadm.AlterClientQuotaOp{Value: 1})
	s.open(nil)
	const members = 5
	acquired := make(chan int, members)
	for i := range members {
		m := s.member(fmt.Sprint(i))
		s.take(m, 1, "")
		go func() {
			jobs, _, err := m.fetch(1, patience/2)
			if err != nil {
				t.Error(err)
			}
			acquired <- len(jobs)
		}()
	}
	s.publish(numbered(2 * members)...)
	total := 0
	for range members {
		total += <-acquired
	}
	if total != 1 {
		t.Errorf("the waiting members: got %d records, want 1", total)
	}
	s.take(s.member("late"), 1, "")
	alterQuota(kadm.AlterClientQuotaOp{Remove: true})
	s.take(s.member("free"), 1, "1:1")
}

func TestQueueContinuesInAClosedPartitionAfterARestart(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.Set("offsets.topic.num.partitions", "1"))
	s := shop{t, c, connectKafka(t, c), "jobs"}
	s.open(nil, "share.ordering", "key")
	s.publish(kgo.KeyStringRecord("k", ""), kgo.KeyStringRecord("other", ""), kgo.KeyStringRecord("k", ""))
	m := s.member("a")
	must(t, m.acknowledge(s.take(m, 10, "0:1 1:1"), func(j job) int8 { return []int8{release, accept}[j.Offset] }))
	must(t, c.Node(1).Stop())
	c.Node(1).Start()
	s.awaitLag(2)
	m = s.member("b")
	must(t, m.acknowledge(s.take(m, 10, "0:2"), all(accept)))
	s.take(m, 10, "2:1")
}

func TestStopOfANodeCostsAShareConsumerNoAttempt(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.Set("offsets.topic.num.partitions", "1"))
	s := shop{t, c, connectKafka(t, c), "jobs"}
	s.open(nil)
	s.publish(numbered(1)...)
	s.take(s.member("a"), 1, "0:1")
	must(t, c.Node(1).Stop())
	c.Node(1).Start()
	s.awaitLag(1)
	m := s.member("b")
	s.take(m, 1, "0:1")
	m.Close() // this does cost one
	s.take(s.member("c"), 1, "0:2")
}

func TestOnlyAUserWhoMayWriteToATopicMakesItADeadLetterTopic(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Nodes(1), cluster.Room(0), cluster.Users(map[string]string{"ops": "secret", "app": "secret"}),
		cluster.SuperUsers("ops"))
	as := func(user string) *kgo.Client {
		return connectKafka(t, c, kgo.DialTLSConfig(c.TLSConfig()), kgo.SASL(plain.Auth{User: user, Pass: "secret"}.AsMechanism()))
	}
	ops, app := as("ops"), shop{t, c, as("app"), "g"}
	allow := func(b *kadm.ACLBuilder) {
		_, err := kadm.NewClient(ops).CreateACLs(t.Context(), b.Allow("User:app").ResourcePatternType(kadm.ACLPatternLiteral))
		must(t, err)
	}
	allow(kadm.NewACLs().Groups("g").Operations(kadm.OpAlterConfigs))
	allow(kadm.NewACLs().Topics("dlq.own").Operations(kadm.OpWrite))
	for topic, want := range map[string]error{"dlq.own": nil, "dlq.others": kerr.TopicAuthorizationFailed} {
		_, err := franz.CreateTopic(t.Context(), ops, 1, 1, map[string]*string{"errors.deadletterqueue.group.enable": new("true")}, topic)
		must(t, err)
		if got := app.configure("errors.deadletterqueue.topic.name", topic); got != want {
			t.Errorf("%s: got %v, want %v", topic, got, want)
		}
	}
}
