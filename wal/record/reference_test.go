package record

import (
	"bytes"
	"encoding/binary"
	"math/rand"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The reference implementations are franz-go's generated codec, and walk without its fast path.

// buildWithFranzGo is like Build, but uses franz-go's codec. Every record must have a timestamp.
func buildWithFranzGo(records []Record) Batch {
	k := kmsg.RecordBatch{
		PartitionLeaderEpoch: -1, Magic: 2, LastOffsetDelta: int32(len(records) - 1), NumRecords: int32(len(records)),
		FirstTimestamp: records[0].Timestamp, MaxTimestamp: records[0].Timestamp, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
	}
	for i, r := range records {
		k.MaxTimestamp = max(k.MaxTimestamp, r.Timestamp)
		k.Records = append(k.Records, recordWithFranzGo(r, k.FirstTimestamp, i)...)
	}
	return encoded(k)
}

func recordWithFranzGo(r Record, base int64, index int) []byte {
	k := kmsg.Record{TimestampDelta64: r.Timestamp - base, OffsetDelta: int32(index), Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		k.Headers = append(k.Headers, kmsg.Header{Key: h.Key, Value: h.Value})
	}
	const zeroLength = 1
	k.Length = int32(len(k.AppendTo(nil)) - zeroLength)
	return k.AppendTo(nil)
}

// readWithFranzGo reads the records of a valid, uncompressed batch with franz-go's codec.
func readWithFranzGo(t testing.TB, b Batch) []Record {
	t.Helper()
	var k kmsg.RecordBatch
	if err := k.ReadFrom(b); err != nil {
		t.Fatalf("franz-go can't read the batch: %v", err)
	}
	var records []Record
	for rest := k.Records; len(rest) > 0; {
		length, n := binary.Varint(rest)
		var kr kmsg.Record
		if err := kr.ReadFrom(rest[:n+int(length)]); err != nil {
			t.Fatalf("franz-go can't read record %d: %v", len(records), err)
		}
		rest = rest[n+int(length):]
		r := Record{Offset: k.FirstOffset + int64(kr.OffsetDelta), Timestamp: k.FirstTimestamp + kr.TimestampDelta64, Key: kr.Key,
			Value: kr.Value}
		if k.Attributes&8 != 0 { // LogAppendTime, which the codec leaves to the consumer
			r.Timestamp = k.MaxTimestamp
		}
		for _, h := range kr.Headers {
			r.Headers = append(r.Headers, Header{Key: h.Key, Value: h.Value})
		}
		records = append(records, r)
	}
	return records
}

// slowWalk is like walk, but uses checkRecord for every record.
func slowWalk(p []byte, count int32) (deltas span, misnumbered bool, index int32, ok bool) {
	deltas = noSpan
	for i := range count {
		length, at := varint(p, 0)
		if at == broken || length < 0 || length > len(p)-at {
			return span{}, false, i, false
		}
		f, flaw := checkRecord(p[at : at+length])
		if flaw != "" {
			return span{}, false, i, false
		}
		deltas = deltas.with(f.timestampDelta)
		misnumbered = misnumbered || f.offsetDelta != int(i)
		p = p[at+length:]
	}
	return deltas, misnumbered, count - 1, len(p) == 0
}

// someRecords returns records of all kinds, with lengths around the boundaries of varints.
func someRecords(r *rand.Rand) []Record {
	lengths := []int{0, 1, 2, 31, 32, 63, 64, 65, 127, 128, 8191, 8192, 8193}
	some := func() []byte {
		if r.Intn(4) == 0 {
			return nil
		}
		return bytes.Repeat([]byte{byte(r.Intn(256))}, lengths[r.Intn(len(lengths))])
	}
	records := make([]Record, 1+r.Intn(150))
	for i := range records {
		records[i] = Record{Offset: int64(i), Timestamp: 1 + r.Int63n(1<<r.Intn(60)), Key: some(), Value: some()}
		for range max(0, r.Intn(6)-3) {
			records[i].Headers = append(records[i].Headers, Header{string(some()), some()})
		}
	}
	return records
}

func TestBuildMatchesFranzGo(t *testing.T) {
	for seed := range int64(200) {
		records := someRecords(rand.New(rand.NewSource(seed)))
		b := Build(records, testTime)
		if !bytes.Equal(b, buildWithFranzGo(records)) {
			t.Fatalf("seed %d: franz-go lays the batch out otherwise", seed)
		}
		if _, err := Validate(bytes.Clone(b)); err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		if !reflect.DeepEqual(allRecords(t, b), records) || !reflect.DeepEqual(readWithFranzGo(t, b), records) {
			t.Fatalf("seed %d: other records come out than went in", seed)
		}
	}
}

// The test changes each byte of a batch to every value. The fast and the slow check and the readers of records must
// accept the same batches.
func TestReadersAgreeOnCorruptRecords(t *testing.T) {
	good := append(bytes.Clone(sample().payload()), 12, 0, 0, 6, 1, 0, 0)
	claims := batchOf(1, 22, 0, 0, 0, 1, 0, 0x80, 0x80, 0x80, 0x80, 8) // 2^30 headers
	small := Build([]Record{{Timestamp: 1, Key: []byte("k"), Value: []byte("v")}, {Timestamp: 1, Headers: []Header{{"", []byte{}}}},
		{Timestamp: 1}}, testTime)
	for _, original := range []Batch{batchOf(4, good...), small, batchOf(1, smallRecord...),
		batchOf(2, append(bytes.Clone(smallRecord), 12, 0, 0, 2, 1, 0, 0)...), claims} {
		for at := HeaderSize; at < len(original); at++ {
			for v := range 256 {
				b := bytes.Clone(original)
				b[at] = byte(v)
				checkWalks(t, b)
			}
		}
	}
}

func checkWalks(t *testing.T, b Batch) {
	deltas, odd, index, flaw := walk(b.payload(), b.Count())
	slowDeltas, slowMisnumbered, slowIndex, ok := slowWalk(b.payload(), b.Count())
	if ok != (flaw == "") || !ok && index != slowIndex || ok && (deltas != slowDeltas || odd.misnumbered != slowMisnumbered) {
		t.Fatalf("%x: walk %v, misnumbered %v, record %d, %q; slow walk %v, %v, record %d, %v",
			b.payload(), deltas, odd, index, flaw, slowDeltas, slowMisnumbered, slowIndex, ok)
	}
	var err error
	for _, err = range b.Records() {
	}
	if err == nil && flaw != "" {
		t.Fatalf("%x: Records finds nothing wrong, walk says %q", b.payload(), flaw)
	}
	if _, skimmed := b.KeylessRecords(); err == nil && skimmed != nil || flaw == "" && err != nil {
		t.Fatalf("%x: walk %q, Records %v, KeylessRecords %v", b.payload(), flaw, err, skimmed)
	}
}

func TestBuildSetsMissingTimestamps(t *testing.T) {
	b := Build([]Record{{}, {Timestamp: 5}}, testTime)
	got := allRecords(t, b)
	if got[0].Timestamp != testTime.UnixMilli() || got[1].Timestamp != 5 || b.MaxTimestamp() != testTime.UnixMilli() {
		t.Errorf("%v, max %d", got, b.MaxTimestamp())
	}
	if got := allRecords(t, BuildTimed([]Record{{}, {Timestamp: 5}})); got[0].Timestamp != 0 || got[1].Timestamp != 5 {
		t.Errorf("built with their own timestamps: %v, want 0 and 5", got)
	}
	if Build(nil, testTime) != nil {
		t.Error("there is a batch of no records")
	}
}

func TestBuildAllocatesOnce(t *testing.T) {
	records := someRecords(rand.New(rand.NewSource(1)))
	if n := testing.AllocsPerRun(10, func() { Build(records, testTime) }); n != 1 {
		t.Errorf("%v allocations, want the batch alone", n)
	}
}

// The test compares the results with encoding/binary at every boundary.
func TestVarintMatchesEncodingBinary(t *testing.T) {
	for bit := range 32 {
		for _, v := range []int64{1<<bit - 1, -1 << bit, 1 << bit, -1<<bit - 1} {
			p := binary.AppendVarint(nil, v)
			if varintSize(v) != len(p) {
				t.Errorf("%d: size %d, want %d", v, varintSize(v), len(p))
			}
			for _, room := range []int{0, 1, 8} {
				got, next := varint(append(p, make([]byte, room)...), 0)
				fits := int64(int32(v)) == v
				if fits && (int64(got) != v || next != len(p)) || !fits && next != broken {
					t.Errorf("%d with %d bytes behind: %d, next %d", v, room, got, next)
				}
			}
			if _, next := varint(p[:len(p)-1], 0); next != broken {
				t.Errorf("%d cut: next %d", v, next)
			}
		}
	}
	if _, next := varint([]byte{0, 0, 0}, broken); next != broken {
		t.Error("a read at broken is not broken")
	}
	if _, next := varlong([]byte{0, 0, 0}, broken); next != broken {
		t.Error("a long read at broken is not broken")
	}
}
