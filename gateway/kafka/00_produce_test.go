package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/clock"
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/poll"
	"github.com/troupe/troupe/wal/record"
)

// newProduceRequest returns a request with one batch for one partition.
func newProduceRequest(version int16, topic string, partition int32, acks int16, records []byte) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = version, acks, 10_000
	t := kmsg.NewProduceRequestTopic()
	t.Topic, t.TopicID = topic, topicID(topic)
	p := kmsg.NewProduceRequestTopicPartition()
	p.Partition, p.Records = partition, records
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	return req
}

func onlyProduced(t testing.TB, resp *kmsg.ProduceResponse) *kmsg.ProduceResponseTopicPartition {
	t.Helper()
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		t.Fatalf("an answer for %d topics, want one partition of one", len(resp.Topics))
	}
	return &resp.Topics[0].Partitions[0]
}

func TestProduceInEveryVersion(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	_, addr := env.startServer()
	c := dial(t, addr)
	for version := int16(3); version <= 13; version++ {
		base := p.View().State().LogEnd
		got := onlyProduced(t, roundTrip[*kmsg.ProduceResponse](c, newProduceRequest(version, "topic", 0, -1, newBatch("a", "b"))))
		if got.ErrorCode != 0 || got.BaseOffset != base || got.LogAppendTime != -1 || version >= 5 && got.LogStartOffset != 0 {
			t.Errorf("v%d: got %+v, want base offset %d", version, got, base)
		}
	}
	for version := int16(0); version < 3; version++ {
		c := dial(t, addr)
		c.send(newProduceRequest(version, "topic", 0, -1, newBatch("a")))
		c.expectClosed()
	}
}

// editBatch returns a copy of a batch, changed by f, with a correct CRC.
func editBatch(b record.Batch, f func(record.Batch)) []byte {
	b = append(record.Batch(nil), b...)
	f(b)
	b.StampProducer(b.ProducerID(), b.ProducerEpoch(), b.BaseSequence())
	return b
}

func compressZstd(t testing.TB, b record.Batch) record.Batch {
	t.Helper()
	created, err := b.Recompress(record.Zstd, 3)
	if err != nil {
		t.Fatal(err)
	}
	return created
}

// invalidCompressedBatch returns a batch that claims codec c, but whose records are not compressed.
func invalidCompressedBatch(c record.Compression) []byte {
	return editBatch(newBatch("neither compressed nor records"), func(b record.Batch) { b[22] |= byte(c) })
}

func newBatchWithTimestamp(ts int64) record.Batch {
	return record.Build([]record.Record{{Timestamp: 1, Key: []byte("k")}, {Timestamp: ts, Key: []byte("k")}}, time.UnixMilli(1))
}

func newCompressedBatch(t testing.TB, c record.Compression) record.Batch {
	b, err := newBatch("aaaaaaaaaaaaaaaaaaaaaaaaa", "bbbbbbbbbbbbbbbbbbbbbbbbbbbbb").Recompress(c, 0)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestProduceErrors(t *testing.T) {
	env := newTestEnv(t)
	env.createTopic("topic", 1)
	env.createTopic("small", 1, "max.message.bytes=100")
	env.createTopic("trusting", 1, "validate.compressed.records=false")
	env.createTopic("unpacked", 1, "compression.type=uncompressed", "max.message.bytes=1000")
	env.createTopic("short", 1, "segment.bytes=1048576", "max.message.bytes=4000000")
	env.createTopic("compact", 1, "cleanup.policy=compact")
	env.createTopic("recent", 1, "message.timestamp.before.max.ms=3600000")
	env.createTopic("appendtime", 1, "message.timestamp.type=LogAppendTime")
	env.createTopic(msg.OffsetsTopic, 1)
	env.createTopic("follower", 1)[0].state.Role = msg.Follower
	env.createTopic("broken", 1)[0].state.Err = kerr.KafkaStorageError
	env.createTopic("refusing", 1)[0].appendErr = kerr.NotEnoughReplicas
	_, addr := env.startServer()
	c := dial(t, addr)

	good := newBatch("a", "b")
	keyless := record.Build([]record.Record{{Timestamp: 1, Key: []byte("k")}, {Timestamp: 1}, {Timestamp: 1}}, time.UnixMilli(1))
	tomorrow := time.Now().Add(24 * time.Hour).UnixMilli()
	for _, tt := range []struct {
		name    string
		version int16
		topic   string
		part    int32
		acks    int16
		records []byte
		want    *kerr.Error
		indexes []int32
	}{
		{"unknown topic", 12, "nowhere", 0, -1, good, kerr.UnknownTopicOrPartition, nil},
		{"unknown topic id", 13, "nowhere", 0, -1, good, kerr.UnknownTopicID, nil},
		{"unknown partition", 12, "topic", 1, -1, good, kerr.UnknownTopicOrPartition, nil},
		{"negative partition", 12, "topic", -1, -1, good, kerr.UnknownTopicOrPartition, nil},
		{"internal topic", 12, msg.OffsetsTopic, 0, -1, good, kerr.InvalidTopicException, nil},
		{"acks 2", 12, "topic", 0, 2, good, kerr.InvalidRequiredAcks, nil},
		{"acks -2", 12, "topic", 0, -2, good, kerr.InvalidRequiredAcks, nil},
		{"not the leader", 9, "follower", 0, -1, good, kerr.NotLeaderForPartition, nil},
		{"a damaged log", 9, "broken", 0, -1, good, kerr.KafkaStorageError, nil},
		{"refused by the partition", 9, "refusing", 0, -1, good, kerr.NotEnoughReplicas, nil},
		{"null records", 9, "topic", 0, -1, nil, kerr.InvalidRecord, nil},
		{"no records", 9, "topic", 0, -1, []byte{}, kerr.InvalidRecord, nil},
		{"two batches", 9, "topic", 0, -1, append(append([]byte{}, good...), good...), kerr.InvalidRecord, nil},
		{"cut batch", 9, "topic", 0, -1, good[:len(good)-1], kerr.InvalidRecord, nil},
		{"magic 1", 9, "topic", 0, -1, editBatch(good, func(b record.Batch) { b[16] = 1 }), kerr.InvalidRecord, nil},
		{"magic 3", 9, "topic", 0, -1, editBatch(good, func(b record.Batch) { b[16] = 3 }), kerr.CorruptMessage, nil},
		{"wrong CRC", 9, "topic", 0, -1, func() []byte { b := append([]byte{}, good...); b[len(b)-1]++; return b }(), kerr.CorruptMessage,
			nil},
		{"base offset 5", 9, "topic", 0, -1, editBatch(good, func(b record.Batch) { b[7] = 5 }), kerr.InvalidRecord, nil},
		{"control batch", 9, "topic", 0, -1, editBatch(good, func(b record.Batch) { b[22] |= 0x20 }), kerr.InvalidRecord, nil},
		{"garbage in gzip", 9, "topic", 0, -1, invalidCompressedBatch(record.Gzip), kerr.InvalidRecord, nil},
		{"garbage in snappy", 9, "topic", 0, -1, invalidCompressedBatch(record.Snappy), kerr.InvalidRecord, nil},
		{"garbage in lz4", 9, "topic", 0, -1, invalidCompressedBatch(record.Lz4), kerr.InvalidRecord, nil},
		{"garbage in zstd", 9, "topic", 0, -1, invalidCompressedBatch(record.Zstd), kerr.InvalidRecord, nil},
		{"garbage for a topic that trusts its producers", 9, "trusting", 0, -1, invalidCompressedBatch(record.Lz4), nil, nil},
		{"fewer compressed records than counted", 9, "topic", 0, -1,
			editBatch(newCompressedBatch(t, record.Gzip), func(b record.Batch) { b[26]++; b[60]++ }), kerr.InvalidRecord, nil},
		{"a record that is cut", 9, "topic", 0, -1, editBatch(good, func(b record.Batch) { b[record.HeaderSize] = 2 }), kerr.InvalidRecord,
			nil},
		{"LogAppendTime from a producer", 9, "topic", 0, -1, editBatch(good, func(b record.Batch) { b[22] |= 0x08 }), nil, nil},
		{"LogAppendTime from a producer, in a topic that has it", 9, "appendtime", 0, -1,
			editBatch(good, func(b record.Batch) { b[22] |= 0x08 }), kerr.InvalidTimestamp, []int32{0, 1}},
		{"no key in a compressed batch for a compacted topic", 9, "compact", 0, -1, compressZstd(t, keyless), kerr.InvalidRecord,
			[]int32{1, 2}},
		{"too late a timestamp in a compressed batch", 9, "topic", 0, -1,
			editBatch(compressZstd(t, newBatchWithTimestamp(tomorrow)), func(b record.Batch) { copy(b[35:43], b[27:35]) }),
			kerr.InvalidTimestamp, []int32{1}},
		{"too early a timestamp in a compressed batch", 9, "recent", 0, -1, compressZstd(t, newBatchWithTimestamp(time.Now().UnixMilli())),
			kerr.InvalidTimestamp, []int32{0}},
		{"larger than max.message.bytes after decompression", 9, "unpacked", 0, -1, compressZstd(t, newBatch(string(make([]byte, 1000)))),
			kerr.MessageTooLarge, nil},
		{"batch too large", 9, "small", 0, -1, newBatch(string(make([]byte, 100))), kerr.MessageTooLarge, nil},
		{"batch larger than a segment", 9, "short", 0, -1, newBatch(string(make([]byte, 2<<20))), kerr.RecordListTooLarge, nil},
		{"zstd before v7", 6, "topic", 0, -1, newCompressedBatch(t, record.Zstd), kerr.UnsupportedCompressionType, nil},
		{"zstd in v7", 7, "topic", 0, -1, newCompressedBatch(t, record.Zstd), nil, nil},
		{"no key for a compacted topic", 9, "compact", 0, -1, keyless, kerr.InvalidRecord, []int32{1, 2}},
		{"keys for a compacted topic", 9, "compact", 0, -1, good, nil, nil},
		{"no key elsewhere", 9, "topic", 0, -1, keyless, nil, nil},
		{"too late a timestamp", 9, "topic", 0, -1, newBatchWithTimestamp(tomorrow), kerr.InvalidTimestamp, []int32{1}},
		{"too late, for a topic with LogAppendTime", 9, "appendtime", 0, -1, newBatchWithTimestamp(tomorrow), nil, nil},
		{"too early a timestamp", 9, "recent", 0, -1, newBatchWithTimestamp(time.Now().UnixMilli()), kerr.InvalidTimestamp, []int32{0}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := onlyProduced(t, roundTrip[*kmsg.ProduceResponse](c,
				newProduceRequest(tt.version, tt.topic, tt.part, tt.acks, tt.records)))
			var code int16
			if tt.want != nil {
				code = tt.want.Code
			}
			if got.ErrorCode != code {
				t.Fatalf("error %v (%s), want %v", kerr.ErrorForCode(got.ErrorCode), messageText(got.ErrorMessage), tt.want)
			}
			if code != 0 && (got.BaseOffset != -1 || got.LogAppendTime != -1) {
				t.Errorf("an error with base offset %d, append time %d, want -1, -1", got.BaseOffset, got.LogAppendTime)
			}
			if len(got.ErrorRecords) != len(tt.indexes) {
				t.Fatalf("%d records are named, want %v", len(got.ErrorRecords), tt.indexes)
			}
			for i, r := range got.ErrorRecords {
				if r.RelativeOffset != tt.indexes[i] || r.ErrorMessage == nil {
					t.Errorf("record %d is named, want %d", r.RelativeOffset, tt.indexes[i])
				}
			}
		})
	}
}

// The partition asks the coordinator about the transaction. Producers that use the first version of the protocol don't expect
// the coordinator's errors here.
func TestTransactionalBatchCarriesItsTransaction(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	_, addr := env.startServer()
	c := dial(t, addr)
	id := "transfers"
	for _, tt := range []struct {
		version int16
		err     *kerr.Error
		want    *kerr.Error
	}{
		{11, nil, nil}, {12, nil, nil},
		{10, kerr.TransactionAbortable, kerr.InvalidTxnState}, {11, kerr.TransactionAbortable, kerr.TransactionAbortable},
		{12, kerr.ProducerFenced, kerr.InvalidProducerEpoch}, {12, kerr.NotCoordinator, kerr.NotEnoughReplicas},
		{11, kerr.ConcurrentTransactions, kerr.NotEnoughReplicas}, {12, kerr.ConcurrentTransactions, kerr.ConcurrentTransactions},
	} {
		p.update(func(p *fakePartition) { p.holdAppends = true })
		req := newProduceRequest(tt.version, "topic", 0, -1,
			editBatch(newBatch("b"), func(b record.Batch) { b[22] |= 0x10; b.StampProducer(7, 0, 0) }))
		req.TransactionID = &id
		c.send(req)
		poll.Until(t, "the append", func() bool { return p.heldAppend() != nil })
		want := msg.AppendTransaction{TransactionalID: id, Version: msg.TransactionV1}
		if tt.version >= 12 {
			want.Version = msg.TransactionV2
		}
		if got := p.heldAppend().Transaction; got == nil || *got != want {
			t.Errorf("v%d: got transaction %+v, want %+v", tt.version, got, want)
		}
		p.update(func(p *fakePartition) {
			if p.appendErr = nil; tt.err != nil {
				p.appendErr = tt.err
			}
		})
		p.answerHeld()
		resp := req.ResponseKind().(*kmsg.ProduceResponse)
		_, body := c.receive()
		if err := resp.ReadFrom(body[1:]); err != nil {
			t.Fatal(err)
		}
		if err := kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode); tt.want == nil && err != nil || tt.want != nil &&
			err != tt.want {
			t.Errorf("v%d: %v became %v, want %v", tt.version, tt.err, err, tt.want)
		}
	}
}

// Without a transactional id the whole request fails, including the batches for other partitions.
func TestTransactionalRecordsRequireTransactionalID(t *testing.T) {
	id := "transfers"
	for _, tt := range []struct {
		id          *string
		plain, txnl *kerr.Error
	}{
		{nil, kerr.TransactionalIDAuthorizationFailed, kerr.TransactionalIDAuthorizationFailed},
		{&id, nil, nil},
	} {
		env := newTestEnv(t)
		partitions := env.createTopic("topic", 2)
		_, addr := env.startServer()
		c := dial(t, addr)
		req := newProduceRequest(9, "topic", 0, -1, newBatch("a"))
		req.TransactionID = tt.id
		other := kmsg.NewProduceRequestTopicPartition()
		other.Partition = 1
		other.Records = editBatch(newBatch("b"), func(b record.Batch) { b[22] |= 0x10; b.StampProducer(7, 0, 0) })
		req.Topics[0].Partitions = append(req.Topics[0].Partitions, other)
		got := roundTrip[*kmsg.ProduceResponse](c, req).Topics[0].Partitions
		for i, want := range []*kerr.Error{tt.plain, tt.txnl} {
			if err := kerr.ErrorForCode(got[i].ErrorCode); want == nil && err != nil || want != nil && err != want {
				t.Errorf("transactional id %s, partition %d: got %v, want %v", messageText(tt.id), i, err, want)
			}
			if n := len(partitions[i].storedBatches()); n > 1 || (n == 1) != (want == nil) {
				t.Errorf("partition %d: got %d stored batches after %v, want one, or none after an error", i, n, want)
			}
		}
	}
}

func messageText(s *string) string {
	if s == nil {
		return "no message"
	}
	return *s
}

func TestProduceStoresTopicCompressionType(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("packed", 1, "compression.type=lz4")[0]
	_, addr := env.startServer()
	c := dial(t, addr)
	for _, sent := range []record.Batch{newBatch("aaaaaaaaaaaaaaaaaaaaaa"), newCompressedBatch(t, record.Gzip),
		newCompressedBatch(t, record.Lz4)} {
		if got := onlyProduced(t, roundTrip[*kmsg.ProduceResponse](c, newProduceRequest(9, "packed", 0, 1, sent))); got.ErrorCode != 0 {
			t.Fatalf("error %d: %s", got.ErrorCode, messageText(got.ErrorMessage))
		}
	}
	for i, b := range p.storedBatches() {
		if b.Compression() != record.Lz4 {
			t.Errorf("batch %d is stored with codec %d, want %d", i, b.Compression(), record.Lz4)
		}
	}
}

func TestProduceReturnsCurrentLeader(t *testing.T) {
	env := newTestEnv(t)
	env.registerNode(2, "", 9192)
	p := env.createTopic("topic", 1)[0]
	p.state.Role, p.state.Leader, p.state.Epoch = msg.Follower, 2, 8
	_, addr := env.startServer()
	c := dial(t, addr)
	resp := roundTrip[*kmsg.ProduceResponse](c, newProduceRequest(10, "topic", 0, -1, newBatch("a")))
	got := onlyProduced(t, resp)
	if got.ErrorCode != kerr.NotLeaderForPartition.Code || got.CurrentLeader.LeaderID != 2 || got.CurrentLeader.LeaderEpoch != 8 {
		t.Errorf("got %+v, want leader 2 in epoch 8", got)
	}
	if len(resp.Brokers) != 1 || resp.Brokers[0].NodeID != 2 || resp.Brokers[0].Port != 9192 {
		t.Errorf("got nodes %+v, want node 2 at port 9192", resp.Brokers)
	}
}

func TestProduceWithoutAcksGetsNoReply(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	_, addr := env.startServer()
	c := dial(t, addr)
	c.send(newProduceRequest(9, "topic", 0, 0, newBatch("a")))
	if resp := roundTrip[*kmsg.ApiVersionsResponse](c, newAPIVersionsRequest(3)); resp.ErrorCode != 0 {
		t.Fatalf("error %d", resp.ErrorCode)
	}
	if end := p.View().State().LogEnd; end != 1 {
		t.Errorf("the log ends at %d, want 1: the batch was not appended before the next answer", end)
	}
	c.send(newProduceRequest(9, "nowhere", 0, 0, newBatch("a")))
	c.expectClosed()
}

func TestProduceTimesOut(t *testing.T) {
	env := newTestEnv(t)
	parts := env.createTopic("topic", 2)
	parts[0].holdAppends = true
	s, addr := env.startServer()
	c := dial(t, addr)
	req := newProduceRequest(9, "topic", 0, -1, newBatch("a"))
	req.TimeoutMillis = 20
	other := newProduceRequest(9, "topic", 1, -1, newBatch("b"))
	req.Topics[0].Partitions = append(req.Topics[0].Partitions, other.Topics[0].Partitions...)
	resp := roundTrip[*kmsg.ProduceResponse](c, req)
	if a, b := resp.Topics[0].Partitions[0], resp.Topics[0].Partitions[1]; a.ErrorCode != kerr.RequestTimedOut.Code || b.ErrorCode != 0 {
		t.Fatalf("errors %d and %d, want %d and 0", a.ErrorCode, b.ErrorCode, kerr.RequestTimedOut.Code)
	}
	if s.requestBudget.InUse() == 0 {
		t.Error("the frame was released while the partition may still read its batch")
	}
	parts[0].answerHeld() // the call is answered already
	poll.Until(t, "the frame", func() bool { return s.requestBudget.InUse() == 0 })
	if got := onlyProduced(t, roundTrip[*kmsg.ProduceResponse](c,
		newProduceRequest(9, "topic", 0, -1, newBatch("c")))); got.BaseOffset != 1 {
		t.Errorf("base offset %d, want 1", got.BaseOffset)
	}
}

// The timeout applies to the other replicas, for which acks=1 does not wait. A slow disk is no error.
func TestProduceWithAcksOneIgnoresTimeout(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	p.holdAppends = true
	_, addr := env.startServer()
	c := dial(t, addr)
	req := newProduceRequest(9, "topic", 0, 1, newBatch("a"))
	req.TimeoutMillis = 0
	c.send(req)
	time.AfterFunc(50*time.Millisecond, p.answerHeld)
	_, body := c.receive()
	if got := onlyProduced(t, decodeReply[*kmsg.ProduceResponse](t, req, body)); got.ErrorCode != 0 {
		t.Errorf("error %d, want none", got.ErrorCode)
	}
}

func TestRepliesKeepRequestOrder(t *testing.T) {
	env := newTestEnv(t)
	parts := env.createTopic("topic", 2)
	parts[0].holdAppends = true
	_, addr := env.startServer()
	c := dial(t, addr)
	const n = 50
	for i := range n { // alternately to the partition that holds appends and to the other one
		c.send(newProduceRequest(9, "topic", int32(i%2), -1, newBatch("x")))
	}
	c.send(newAPIVersionsRequest(3)) // starts when all the others are answered
	poll.Until(t, "all appends", func() bool {
		parts[0].mu.Lock()
		defer parts[0].mu.Unlock()
		return parts[0].appendCount == n/2
	})
	parts[0].answerHeld()
	for i := range int32(n) {
		id, body := c.receive()
		if id != i+1 {
			t.Fatalf("got reply %d, want %d", id, i+1)
		}
		got := onlyProduced(t, decodeReply[*kmsg.ProduceResponse](t, newProduceRequest(9, "", 0, 0, nil), body))
		if got.BaseOffset != int64(i/2) {
			t.Errorf("request %d got offset %d, want %d: appends do not begin in the order of requests", i, got.BaseOffset, i/2)
		}
	}
	if id, _ := c.receive(); id != n+1 {
		t.Fatalf("got reply %d last, want the one to the last request", id)
	}
}

func TestFullMailboxBlocksOnlyItsOwnClient(t *testing.T) {
	env := newTestEnv(t)
	parts := env.createTopic("topic", 2)
	parts[0].mailboxFull = true
	s, addr := env.startServer(func(o *Options) { o.Limits.BytesInFlight = 1 << 20 })
	stuck, free := dial(t, addr), dial(t, addr)
	payload := string(make([]byte, 100_000))
	sent := make(chan int, 1)
	go func() { // far more than the budget and the socket's buffers hold
		frame := kmsg.NewRequestFormatter().AppendRequest(nil, newProduceRequest(9, "topic", 0, -1, newBatch(payload)), 1)
		n := 0
		_ = stuck.SetWriteDeadline(time.Now().Add(300 * time.Millisecond))
		for ; n < 1000; n++ {
			if _, err := stuck.Write(frame); err != nil {
				break
			}
		}
		sent <- n
	}()
	for range 20 {
		if got := onlyProduced(t, roundTrip[*kmsg.ProduceResponse](free,
			newProduceRequest(9, "topic", 1, -1, newBatch(payload)))); got.ErrorCode != 0 {
			t.Fatalf("the other client got error %d", got.ErrorCode)
		}
	}
	if n := <-sent; n == 1000 {
		t.Error("the server read 100 MB for a partition whose mailbox is full")
	}
	if used := s.requestBudget.InUse(); used > 1<<20 {
		t.Errorf("%d bytes in flight, beyond the budget", used)
	}
	parts[0].mu.Lock()
	parts[0].mailboxFull = false
	parts[0].mu.Unlock()
	if id, body := stuck.receive(); id != 1 || onlyProduced(t, decodeReply[*kmsg.ProduceResponse](t, newProduceRequest(9, "", 0, 0, nil),
		body)).ErrorCode != 0 {
		t.Error("the stuck client's first request did not succeed when the mailbox had room again")
	}
}

func TestProduceRejectsTooManyPartitions(t *testing.T) {
	for version := int16(3); version <= 13; version++ {
		req := newProduceRequest(version, "topic", 0, -1, newBatch("a"))
		req.TransactionID = kmsg.StringPtr("tx")
		if _, err := measureRequest(req); err != nil {
			t.Errorf("v%d: %v", version, err)
		}
		req.Topics[0].Partitions = make([]kmsg.ProduceRequestTopicPartition, maxProduceElements+1)
		if _, err := measureRequest(req); err == nil {
			t.Errorf("v%d: %d partitions are accepted", version, maxProduceElements+1)
		}
	}
}

// A connection that waits for a mailbox is not read, so that only its idle timeout ends it.
func TestIdleTimeoutDuringFullMailboxReleasesBudget(t *testing.T) {
	env := newTestEnv(t)
	p := env.createTopic("topic", 1)[0]
	p.mailboxFull = true
	virtual := clock.NewVirtual(time.Now())
	s, addr := env.startServer(func(o *Options) { o.Clock, o.Limits.IdleTimeout = virtual, 500*time.Millisecond })
	c := dial(t, addr)
	req := newProduceRequest(9, "topic", 0, -1, newBatch("a"))
	req.TimeoutMillis = 1 << 30
	c.send(req)
	poll.Until(t, "the request", func() bool { return s.requestBudget.InUse() > 0 })
	poll.Until(t, "the budget to be returned", func() bool {
		virtual.Advance(100 * time.Millisecond)
		return s.requestBudget.InUse() == 0
	})
}

func TestProduceRejectsTooManyTaggedFields(t *testing.T) {
	req := newProduceRequest(9, "topic", 0, -1, newBatch("a"))
	for key := range uint32(maxTags + 1) {
		req.Topics[0].Partitions[0].UnknownTags.Set(key, nil)
	}
	if _, err := measureRequest(req); err == nil {
		t.Errorf("%d tagged fields are accepted", maxTags+1)
	}
}

func TestProduceReturnsPartitionErrorMessage(t *testing.T) {
	env := newTestEnv(t)
	env.createTopic("broken", 1)[0].state.Err = msg.Errorf(kerr.KafkaStorageError, "a bit of segment 3 has flipped")
	_, addr := env.startServer()
	got := onlyProduced(t, roundTrip[*kmsg.ProduceResponse](dial(t, addr), newProduceRequest(9, "broken", 0, -1, newBatch("a"))))
	if messageText(got.ErrorMessage) != "a bit of segment 3 has flipped" {
		t.Errorf("got message %q, want the partition's own error", messageText(got.ErrorMessage))
	}
}
