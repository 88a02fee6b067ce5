//go:build e2e

package publishing

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/nats/protocol"
	"github.com/troupe/troupe/test/long"
	"github.com/troupe/troupe/wal/record"
)

func TestKafkaClientsReadWhatNATSClientsPublish(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("eu.orders", 1, nil)
	to := protocol.PublishSubject("eu.orders")
	before := time.Now().UnixMilli()
	ack := h.publish(message(to, "plain"))
	if ack.Partition != 0 || ack.Offset != 0 || ack.Timestamp < before || ack.Timestamp > time.Now().UnixMilli() || ack.Duplicate {
		t.Errorf("the answer is %+v", ack)
	}
	b64 := base64.StdEncoding.EncodeToString
	h.publish(message(to, "keyed", protocol.Key, "k", "color", "red", "color", "blue", "Troupe-Offset", "77", "Nats-Stream", "x"))
	h.publish(message(protocol.PartitionSubject("eu.orders", 0), "binary", protocol.KeyBase64, b64([]byte{0, 255}), protocol.Timestamp,
		"1700000000000"))
	h.publish(message(to, "", protocol.Key, "", protocol.NullHeader, "1"))
	h.publish(message(to, "encoded", protocol.EncodedHeader, b64([]byte("a b"))+" "+b64([]byte{1}), protocol.EncodedHeader,
		b64([]byte("null"))))
	h.publish(message(to, "one", protocol.Acks, "1"))
	if err := h.nats.PublishMsg(message(to, "unasked", protocol.MessageID, "id")); err != nil {
		t.Fatal(err)
	}
	want := []string{
		`0/0 "plain"`,
		`0/1 "k"="keyed" color:red color:blue`,
		`0/2 "\x00\xff"="binary"`,
		`0/3 ""="" null`,
		"0/4 \"encoded\" a b:\x01 null:",
		`0/5 "one"`,
		`0/6 "unasked" Nats-Msg-Id:id`,
	}
	for i, r := range h.read("eu.orders", len(want)) {
		if got := show(r); got != want[i] {
			t.Errorf("record %d is %s, want %s", i, got, want[i])
		}
		if i == 2 && r.Timestamp.UnixMilli() != 1700000000000 {
			t.Errorf("its time is %v", r.Timestamp)
		}
	}
}

// Timestamps of 0 and below are valid, except -1, which is Kafka's "no timestamp".
func TestRecordsKeepAnyTimestamp(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 1, nil)
	times := []int64{-86_400_000, 0, -1, 1, 0}
	for _, ms := range times {
		if ack := h.publish(message("troupe.t", "x", protocol.Timestamp, strconv.FormatInt(ms, 10))); ack.Timestamp != ms {
			t.Errorf("published with timestamp %d, the answer says %d", ms, ack.Timestamp)
		}
	}
	for i, r := range h.read("t", len(times)) {
		if got := r.Timestamp.UnixMilli(); got != times[i] {
			t.Errorf("record %d has timestamp %d, want %d", i, got, times[i])
		}
	}
	for from, want := range map[int64]int64{-86_400_001: 0, -5: 1, 1: 3, 2: 5} {
		answer, err := h.nats.Request(protocol.FetchSubject("t", 0), fmt.Appendf(nil, `{"time":%d,"max_records":-1}`, from), patience)
		if err != nil {
			t.Fatal(err)
		}
		var status model.FetchStatus
		if err := json.Unmarshal(answer.Data, &status); err != nil || status.Offset != want {
			t.Errorf("the first record from time %d on is at %d, want %d: %s", from, status.Offset, want, answer.Data)
		}
	}
}

func TestManyMessagesKeepTheirOrder(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 1, nil)
	const n = 5000
	inbox := h.nats.NewInbox()
	answers, err := h.nats.SubscribeSync(inbox)
	if err != nil {
		t.Fatal(err)
	}
	for i := range n {
		m := message(protocol.PartitionSubject("t", 0), strconv.Itoa(i), protocol.Acks, []string{"all", "1", "all", "all"}[i/100%4])
		if m.Reply = inbox; i%3 == 0 {
			m.Reply = ""
		}
		if err := h.nats.PublishMsg(m); err != nil {
			t.Fatal(err)
		}
	}
	for range n - (n+2)/3 {
		if _, err := answers.NextMsg(patience); err != nil {
			t.Fatal(err)
		}
	}
	for i, r := range h.read("t", n) {
		if string(r.Value) != strconv.Itoa(i) {
			t.Fatalf("record %d is %s", i, r.Value)
		}
	}
}

func TestKeysChoosePartitionsAsInKafka(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 7, nil)
	for i := range 50 {
		key := "key" + strconv.Itoa(i)
		if ack := h.publish(message("troupe.t", "x", protocol.Key, key)); ack.Partition != model.PartitionOf([]byte(key), 7) {
			t.Errorf("key %s went to partition %d", key, ack.Partition)
		}
	}
	seen := map[int32]int{}
	for range 60 { // 16 KiB, then the next partition
		seen[h.publish(message("troupe.t", strings.Repeat("x", 5000))).Partition]++
	}
	if len(seen) != 7 || seen[0] > 20 {
		t.Errorf("messages without a key went to %v", seen)
	}
}

func batchOf(values ...string) record.Batch {
	var all []record.Record
	for _, v := range values {
		all = append(all, record.Record{Value: []byte(v), Timestamp: 1})
	}
	return record.Build(all, time.Now())
}

// A batch that takes long to decompress keeps its place in its partition. Messages for other partitions are answered
// before it.
func TestSlowDecompressionDelaysOnlyItsPartition(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 2, nil)
	slow, err := batchOf(string(make([]byte, long.Size(16, 64)<<20))).Recompress(record.Gzip, 1)
	if err != nil {
		t.Fatal(err)
	}
	slow[26]++ // the last offset delta and the count say one record more: it is refused at its end
	slow[60]++
	slow.StampProducer(-1, -1, -1) // makes the CRC right
	inbox := nats.NewInbox()
	answers, err := h.nats.SubscribeSync(inbox + ".*")
	if err != nil {
		t.Fatal(err)
	}
	// On a busy machine the last message may arrive only after the batch's response. A node that waits for the batch never responds first.
	for offset := range 20 {
		got := responsesTo(h, inbox, answers,
			message(protocol.PartitionSubject("t", 0), string(slow), protocol.Batch, protocol.BatchMagic),
			message(protocol.PartitionSubject("t", 0), "behind it"),
			message(protocol.PartitionSubject("t", 1), "refused", protocol.Acks, "2"))
		const other = "7: offset 0"
		own := slices.DeleteFunc(slices.Clone(got), func(response string) bool { return response == other })
		if want := []string{fmt.Sprintf("%d: offset 0", len(slow)), fmt.Sprintf("9: offset %d", offset)}; !slices.Equal(own, want) {
			t.Fatalf("got the responses %q, want %q in this order, and %q", got, want, other)
		}
		if got[0] == other {
			return
		}
	}
	t.Error("got the response for the batch first each time, want that for the other partition")
}

// responsesTo publishes messages, and returns their sizes and offsets in the order of the responses.
func responsesTo(h *testNode, inbox string, responses *nats.Subscription, messages ...*nats.Msg) (got []string) {
	h.t.Helper()
	for _, m := range messages {
		m.Reply = inbox + "." + strconv.Itoa(len(m.Data))
		if err := h.nats.PublishMsg(m); err != nil {
			h.t.Fatal(err)
		}
	}
	for range messages {
		m, err := responses.NextMsg(patience)
		if err != nil {
			h.t.Fatal(err)
		}
		var ack model.Ack
		_ = json.Unmarshal(m.Data, &ack) // a refusal is text
		got = append(got, fmt.Sprintf("%s: offset %d", strings.TrimPrefix(m.Subject, inbox+"."), ack.Offset))
	}
	return got
}

func TestGarbageInCompressedBatchesIsRefused(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 1, nil)
	for _, codec := range []record.Compression{record.Gzip, record.Snappy, record.Lz4, record.Zstd} {
		b := batchOf("neither compressed nor records")
		b[22] |= byte(codec)
		b.StampProducer(-1, -1, -1) // makes the CRC right
		_, err := publish(h.nats, message(protocol.PartitionSubject("t", 0), string(b), protocol.Batch, protocol.BatchMagic))
		if !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("%s: got %v, want INVALID_RECORD", codec, err)
		}
	}
	if ack := h.publish(message(protocol.PartitionSubject("t", 0), "good")); ack.Offset != 0 {
		t.Errorf("the next message has offset %d, want 0", ack.Offset)
	}
}

func TestBatchesArePublishedWhole(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 1, nil)
	to := protocol.PartitionSubject("t", 0)
	two := append(append([]byte{}, batchOf("a", "b")...), batchOf("c")...)
	if ack := h.publish(message(to, string(two), protocol.Batch, protocol.BatchMagic)); ack.Offset != 0 || ack.Timestamp != 1 {
		t.Errorf("the answer is %+v", ack)
	}
	own := batchOf("d", "e")
	own.StampProducer(7000, 0, 0)
	for _, again := range []bool{false, true} {
		if ack := h.publish(message(to, string(own), protocol.Batch, "2")); ack.Offset != 3 || ack.Duplicate != again {
			t.Errorf("the answer is %+v, sent again: %v", ack, again)
		}
	}
	if n := len(h.read("t", 5)); n != 5 {
		t.Errorf("%d records", n)
	}
}

func TestIdempotentProducerPublishesSingleRecords(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 1, nil)
	send := func(sequence string) (model.Ack, error) {
		return publish(h.nats, message("troupe.t", "x"+sequence, protocol.ProducerID, "9000", protocol.ProducerEpoch, "0",
			protocol.Sequence, sequence))
	}
	for _, tt := range []struct {
		sequence  string
		offset    int64
		duplicate bool
		err       *kerr.Error
	}{{"0", 0, false, nil}, {"1", 1, false, nil}, {"1", 1, true, nil}, {"0", 0, true, nil}, {"3", 0, false, kerr.OutOfOrderSequenceNumber},
		{"2", 2, false, nil}} {
		ack, err := send(tt.sequence)
		if tt.err != nil && !errors.Is(err, tt.err) || tt.err == nil &&
			(err != nil || ack.Offset != tt.offset || ack.Duplicate != tt.duplicate) {
			t.Errorf("sequence %s: %+v, %v", tt.sequence, ack, err)
		}
	}
}

func pair(name, value string) map[string]*string { return map[string]*string{name: &value} }

// Invalid messages are refused with Kafka's error codes, and nothing of them is stored.
func TestInvalidMessagesAreRefusedWithKafkasCodes(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	h.topic("t", 1, nil)
	h.topic("compact", 1, pair("cleanup.policy", "compact"))
	h.topic("small", 1, pair("max.message.bytes", "1000"))
	good := batchOf("a")
	flipped := append([]byte{}, good...)
	flipped[len(flipped)-1]++
	control := append(record.Batch{}, good...)
	control[22] |= 0x20
	control.StampProducer(-1, -1, -1)
	transactional := append(record.Batch{}, good...)
	transactional[22] |= 0x10
	transactional.StampProducer(1, 0, 0)
	two := batchOf("a")
	two.StampProducer(1, 0, 0)
	to := protocol.PartitionSubject("t", 0)
	for _, tt := range []struct {
		name string
		m    *nats.Msg
		want error
	}{
		{"no topic's name", message("troupe.a=b", ""), kerr.InvalidTopicException},
		{"no partition's name", message("troupe.t.0", ""), kerr.InvalidTopicException},
		{"an internal topic", message("troupe.__consumer_offsets", ""), kerr.InvalidTopicException},
		{"a partition that isn't there", message(protocol.PartitionSubject("t", 1), ""), kerr.UnknownTopicOrPartition},
		{"a topic that isn't there, by partition", message(protocol.PartitionSubject("nowhere", 0), ""), kerr.UnknownTopicOrPartition},
		{"acks", message(to, "", protocol.Acks, "2"), kerr.InvalidRequiredAcks},
		{"time", message(to, "", protocol.Timestamp, "soon"), kerr.InvalidRequest},
		{"no time", message(to, "", protocol.Timestamp, ""), kerr.InvalidRequest},
		{"a time beyond 64 bits", message(to, "", protocol.Timestamp, "9223372036854775808"), kerr.InvalidRequest},
		{"too far a time", message(to, "", protocol.Timestamp, "900000000000000000"), kerr.InvalidTimestamp},
		{"base64", message(to, "", protocol.KeyBase64, "?"), kerr.InvalidRequest},
		{"an encoded header", message(to, "", protocol.EncodedHeader, "? ?"), kerr.InvalidRequest},
		{"timeout", message(to, "", protocol.TimeoutMillis, "soon"), kerr.InvalidRequest},
		{"half a sequence", message(to, "", protocol.ProducerID, "1"), kerr.InvalidRequest},
		{"a sequence that is none", message(to, "", protocol.ProducerID, "1", protocol.ProducerEpoch, "0", protocol.Sequence, "2147483648"),
			kerr.InvalidRequest},
		{"an empty id", message(to, "", protocol.MessageID, ""), kerr.InvalidRequest},
		{"a long id", message(to, "", protocol.MessageID, strings.Repeat("x", 256)), kerr.InvalidRequest},
		{"magic", message(to, string(good), protocol.Batch, "1"), kerr.InvalidRequest},
		{"no batch", message(to, "", protocol.Batch, "2"), kerr.CorruptMessage},
		{"a lying batch", message(to, string(flipped), protocol.Batch, "2"), kerr.CorruptMessage},
		{"half a batch", message(to, string(good[:len(good)-1]), protocol.Batch, "2"), kerr.CorruptMessage},
		{"a batch and a half", message(to, string(good)+string(good[:65]), protocol.Batch, "2"), kerr.CorruptMessage},
		{"a control batch", message(to, string(control), protocol.Batch, "2"), kerr.InvalidRecord},
		{"a transaction", message(to, string(transactional), protocol.Batch, "2"), kerr.InvalidTxnState},
		{"two batches of a producer", message(to, string(two)+string(two), protocol.Batch, "2"), kerr.InvalidRecord},
		{"a batch with a producer's headers", message(to, string(good), protocol.Batch, "2", protocol.ProducerID, "1",
			protocol.ProducerEpoch, "0", protocol.Sequence, "0"), kerr.InvalidRequest},
		{"no key for a compacted topic", message("troupe.compact", "x"), kerr.InvalidRecord},
		{"too large", message("troupe.small", strings.Repeat("x", 1000)), kerr.MessageTooLarge},
	} {
		if _, err := publish(h.nats, tt.m); !errors.Is(err, tt.want) {
			t.Errorf("%s: %v, want %v", tt.name, err, tt.want)
		}
	}
	for _, topic := range []string{"t", "compact", "small"} {
		if end := h.end(topic, 0); end != 0 {
			t.Errorf("%s has %d records", topic, end)
		}
	}
	if err := h.nats.Publish("troupe.t", make([]byte, protocol.MaxPayload+1)); err != nats.ErrMaxPayload {
		t.Errorf("a payload above the limit: %v", err)
	}
	h.publish(message("troupe.t", "still here"))
}

func TestTopicsAreCreatedAutomatically(t *testing.T) {
	t.Parallel()
	h := newTestNode(t)
	inbox := h.nats.NewInbox()
	answers, err := h.nats.SubscribeSync(inbox)
	if err != nil {
		t.Fatal(err)
	}
	for i := range 10 {
		if err := h.nats.PublishRequest("troupe.fresh", inbox, []byte(strconv.Itoa(i))); err != nil {
			t.Fatal(err)
		}
	}
	for range 10 {
		if a, err := answers.NextMsg(patience); err != nil || a.Header.Get(protocol.ErrorName) != "" {
			t.Fatalf("%v %v", a, err)
		}
	}
	for i, r := range h.read("fresh", 10) {
		if string(r.Value) != strconv.Itoa(i) {
			t.Errorf("record %d is %s", i, r.Value)
		}
	}
}

func TestDisabledAutoCreationCreatesNoTopics(t *testing.T) {
	t.Parallel()
	h := newTestNode(t, "auto.create.topics.enable=false")
	if _, err := publish(h.nats, message("troupe.other", "x")); !errors.Is(err, kerr.UnknownTopicOrPartition) {
		t.Errorf("it says %v", err)
	}
}
