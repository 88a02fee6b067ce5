package record

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
)

// editedSample returns the sample batch with a change and a correct CRC.
func editedSample(edit func(b Batch)) []byte {
	b := sample()
	edit(b)
	b.putCRC()
	return b
}

// batchOf returns a batch with that payload and record count.
func batchOf(count int32, payload ...byte) []byte {
	b := append(bytes.Clone(sample()[:HeaderSize]), payload...)
	Batch(b).putInt32(lengthAt, int32(len(b)-lengthEnd))
	Batch(b).putInt32(countAt, count)
	Batch(b).putInt32(lastOffsetDeltaAt, count-1)
	Batch(b).putCRC()
	return b
}

// smallRecord is a small record: length 6, attributes, timestamp delta, offset delta 0, null key, empty value, no
// headers.
var smallRecord = []byte{12, 0, 0, 0, 1, 0, 0}

func TestValidateRejectsInvalidBatches(t *testing.T) {
	for _, c := range []struct {
		name  string
		batch []byte
		want  *kerr.Error
	}{
		{"nothing", nil, kerr.InvalidRecord},
		{"the beginning of a header", sample()[:16], kerr.InvalidRecord},
		{"a cut batch", sample()[:len(sample())-1], kerr.InvalidRecord},
		{"a byte behind the batch", append(sample(), 0), kerr.InvalidRecord},
		{"a second batch", append(sample(), sample()...), kerr.InvalidRecord},
		{"a negative length", editedSample(func(b Batch) { b.putInt32(lengthAt, -1) }), kerr.CorruptMessage},
		{"a length below any message's", editedSample(func(b Batch) { b.putInt32(lengthAt, 13); b[magicAt] = 1 }), kerr.CorruptMessage},
		{"a length below the header's", editedSample(func(b Batch) { b.putInt32(lengthAt, 48) }), kerr.CorruptMessage},
		{"a length beyond the bytes", editedSample(func(b Batch) { b.putInt32(lengthAt, math.MaxInt32) }), kerr.InvalidRecord},
		{"magic 0", editedSample(func(b Batch) { b[magicAt] = 0 }), kerr.InvalidRecord},
		{"magic 1", editedSample(func(b Batch) { b[magicAt] = 1 }), kerr.InvalidRecord},
		{"magic 3", editedSample(func(b Batch) { b[magicAt] = 3 }), kerr.CorruptMessage},
		{"magic -1", editedSample(func(b Batch) { b[magicAt] = 0xff }), kerr.CorruptMessage},
		{"a base offset", editedSample(func(b Batch) { b.Stamp(1, -1) }), kerr.InvalidRecord},
		{"a wrong CRC", func() []byte { b := sample(); b[len(b)-1] ^= 1; return b }(), kerr.CorruptMessage},
		{"codec 5", editedSample(func(b Batch) { b.putAttributes(5) }), kerr.UnsupportedCompressionType},
		{"codec 7", editedSample(func(b Batch) { b.putAttributes(7) }), kerr.UnsupportedCompressionType},
		{"a control batch", editedSample(func(b Batch) { b.putAttributes(controlBit) }), kerr.InvalidRecord},
		{"no records", batchOf(0), kerr.InvalidRecord},
		{"a negative count", batchOf(-1), kerr.InvalidRecord},
		{"the least count", batchOf(math.MinInt32), kerr.InvalidRecord},
		{"last offset delta other than count", editedSample(func(b Batch) { b.putInt32(lastOffsetDeltaAt, 3) }), kerr.InvalidRecord},
		{"a producer without a sequence", editedSample(func(b Batch) { b.StampProducer(1, 0, -1) }), kerr.InvalidRecord},
		{"transactional without a producer", editedSample(func(b Batch) { b.putAttributes(transactionalBit) }), kerr.InvalidRecord},
	} {
		b, err := Validate(c.batch)
		if !errors.Is(err, c.want) || b != nil {
			t.Errorf("%s: %v, want %s", c.name, err, c.want.Message)
		}
		var k *kerr.Error
		if !errors.As(err, &k) || k.Code != c.want.Code {
			t.Errorf("%s: no *kerr.Error of code %d in %v", c.name, c.want.Code, err)
		}
	}
}

func TestValidateReturnsInvalidRecordsIndex(t *testing.T) {
	second := func(p ...byte) []byte { return append(bytes.Clone(smallRecord), p...) }
	for _, c := range []struct {
		name  string
		batch []byte
		index int32
	}{
		{"fewer records than counted", batchOf(2, smallRecord...), 1},
		{"more records than counted", batchOf(1, second(smallRecord...)...), 0},
		{"a byte behind the records", batchOf(1, second(0)...), 0},
		{"a negative length", batchOf(2, second(11, 0, 0, 2, 1, 0, 0)...), 1},
		{"a length beyond the batch", batchOf(2, second(14, 0, 0, 2, 1, 0, 0)...), 1},
		{"a length that takes more than five bytes", batchOf(2, second(0x8c, 0x80, 0x80, 0x80, 0x80, 0, 0, 0, 2, 1, 0, 0)...), 1},
		{"a length beyond 32 bits", batchOf(2, second(0x8c, 0x80, 0x80, 0x80, 0x10, 0, 0, 2, 1, 0, 0)...), 1},
		{"a length of no record", batchOf(2, second(0)...), 1},
		{"an endless timestamp delta", batchOf(1, 24, 0, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 1, 0), 0},
		{"a key length below -1", batchOf(1, 12, 0, 0, 0, 3, 0, 0), 0},
		{"a key beyond the record", batchOf(1, 12, 0, 0, 0, 8, 0, 0), 0},
		{"a value length below -1", batchOf(1, 12, 0, 0, 0, 1, 3, 0), 0},
		{"a value beyond the record", batchOf(1, 12, 0, 0, 0, 1, 4, 0), 0},
		{"no header count", batchOf(1, 10, 0, 0, 0, 1, 0), 0},
		{"a negative header count", batchOf(1, 12, 0, 0, 0, 1, 0, 1), 0},
		{"more headers than bytes", batchOf(1, 16, 0, 0, 0, 1, 0, 4, 0, 0), 0},
		{"a null header key", batchOf(1, 16, 0, 0, 0, 1, 0, 2, 1, 0), 0},
		{"a null header key that is the value too", batchOf(1, 14, 0, 0, 0, 1, 0, 2, 1), 0},
		{"a header key beyond the record", batchOf(1, 16, 0, 0, 0, 1, 0, 2, 4, 0), 0},
		{"a header value beyond the record", batchOf(1, 16, 0, 0, 0, 1, 0, 2, 0, 2), 0},
		{"a byte behind the fields", batchOf(1, 14, 0, 0, 0, 1, 0, 0, 0), 0},
	} {
		_, err := Validate(c.batch)
		var invalid *InvalidRecord
		if !errors.As(err, &invalid) || !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("%s: %v, want INVALID_RECORD", c.name, err)
		} else if invalid.Index != c.index {
			t.Errorf("%s: record %d is blamed (%v), want %d", c.name, invalid.Index, err, c.index)
		}
	}
}

// The error for control batches differs from that for other attributes.
func TestValidateNamesControlAttribute(t *testing.T) {
	_, err := Validate(editedSample(func(b Batch) { b.putAttributes(controlBit) }))
	if err == nil || !strings.Contains(err.Error(), "control records") {
		t.Error(err)
	}
}

func TestValidateAcceptsValidBatches(t *testing.T) {
	huge := Build([]Record{{Key: make([]byte, 1<<17), Value: make([]byte, 1<<22)}}, testTime)
	transactional := editedSample(func(b Batch) {
		b.StampProducer(0, 0, 0)
		b.putAttributes(transactionalBit)
	})
	for _, c := range []struct {
		name  string
		batch []byte
	}{
		{"three records", sample()},
		{"the smallest record", batchOf(1, smallRecord...)},
		{"two of them", batchOf(2, append(bytes.Clone(smallRecord), 12, 0, 0, 2, 1, 0, 0)...)},
		{"thousands of them", manyRecords(10_000, 20)},
		{"a large record", huge},
		{"no timestamps", Build([]Record{{Timestamp: -1}}, testTime)},
		{"an idempotent producer's", editedSample(func(b Batch) { b.StampProducer(9, 1, math.MaxInt32) })},
		{"epoch and sequence without a producer", editedSample(func(b Batch) { b.StampProducer(-1, 0, 0) })},
		{"a transaction's", transactional},
		{"a producer id below -1, which is none", editedSample(func(b Batch) { b.StampProducer(-2, 0, 0) })},
		{"a producer without an epoch", editedSample(func(b Batch) { b.StampProducer(1, -1, 0) })},
		{"LogAppendTime, which the topic decides about", editedSample(func(b Batch) { b.putAttributes(logAppendTimeBit) })},
		{"a record with attributes, which Kafka ignores", batchOf(1, 12, 255, 0, 0, 1, 0, 0)},
	} {
		before := bytes.Clone(c.batch)
		b, err := Validate(c.batch)
		if err != nil || !bytes.Equal(b, before) && c.batch[HeaderSize] != 12 {
			t.Errorf("%s: %v, left as it was %v", c.name, err, bytes.Equal(b, before))
		}
	}
}

// Kafka does the same for clients that don't set the max timestamp.
func TestValidateCorrectsMaxTimestamp(t *testing.T) {
	b, err := Validate(editedSample(func(b Batch) { b.putInt64(maxTimestampAt, -1) }))
	if err != nil || !bytes.Equal(b, sample()) {
		t.Errorf("max timestamp %d, %v; want 3000 and the right CRC", b.MaxTimestamp(), err)
	}
}

func TestValidateClearsBrokerAttributes(t *testing.T) {
	for name, bits := range map[string]uint16{"delete horizon": deleteHorizonBit, "unknown": 1 << 15} {
		b, err := Validate(editedSample(func(b Batch) { b.putAttributes(bits) }))
		if err != nil || !bytes.Equal(b, sample()) {
			t.Errorf("%s: got attributes %#04x, %v; want 0 and the right CRC", name, b.attributes(), err)
		}
	}
}

// Kafka stores records from before 1970. A batch with only such records has no max timestamp.
func TestRecordsBefore1970AreAccepted(t *testing.T) {
	for _, c := range []struct {
		timestamps []int64
		max        int64
	}{
		{[]int64{-2}, NoTimestamp},
		{[]int64{-86_400_000, -5, -3000}, NoTimestamp},
		{[]int64{-5, NoTimestamp}, NoTimestamp},
		{[]int64{-5, 0}, 0},
		{[]int64{7, -5}, 7},
		{[]int64{0}, 0},
	} {
		records := make([]Record, len(c.timestamps))
		for i, ts := range c.timestamps {
			records[i].Timestamp = ts
		}
		for _, codec := range codecs {
			b := mustRecompress(t, BuildTimed(records), codec, -1)
			if got := b.MaxTimestamp(); got != c.max {
				t.Errorf("%v, %s: built with max timestamp %d, want %d", c.timestamps, codec, got, c.max)
			}
			if c.max == NoTimestamp { // clients put the greatest timestamp into the header as it is
				b.putInt64(maxTimestampAt, slices.Max(c.timestamps))
				b.putCRC()
			}
			b, err := Validate(b)
			if err != nil {
				t.Errorf("%v, %s: %v", c.timestamps, codec, err)
				continue
			}
			if got := b.MaxTimestamp(); got < NoTimestamp {
				t.Errorf("%v, %s: validated with max timestamp %d", c.timestamps, codec, got)
			}
			found, err := new(Checker).Check(b, nil)
			if got, want := found.MaxTimestamp, slices.Max(c.timestamps); err != nil || got != want {
				t.Errorf("%v, %s: the records' max timestamp is %d, %v; want %d", c.timestamps, codec, got, err, want)
			}
			b.PutMaxTimestamp(found.MaxTimestamp)
			if got := b.MaxTimestamp(); got != c.max || b.storedCRC() != b.crc() {
				t.Errorf("%v, %s: stored with max timestamp %d, want %d and the right CRC", c.timestamps, codec, got, c.max)
			}
			for i, r := range allRecords(t, b) {
				if r.Timestamp != c.timestamps[i] {
					t.Errorf("%v, %s: record %d has timestamp %d", c.timestamps, codec, i, r.Timestamp)
				}
			}
		}
	}
}

// The deltas of sample are 0 to 2000. Only the sum can show that a timestamp doesn't fit.
func TestTimestampsThatExceed64BitsAreRefused(t *testing.T) {
	for _, c := range []struct {
		base int64
		want error
	}{
		{math.MaxInt64 - 2000, nil},
		{math.MaxInt64 - 1999, kerr.InvalidTimestamp},
		{math.MinInt64, nil},
	} {
		for _, codec := range codecs {
			b := mustRecompress(t, sample(), codec, -1)
			b.putInt64(baseTimestampAt, c.base)
			b.putCRC()
			b, err := Validate(b)
			if err == nil {
				_, err = new(Checker).Check(b, nil)
			}
			if !errors.Is(err, c.want) {
				t.Errorf("base timestamp %d, %s: got %v, want %v", c.base, codec, err, c.want)
			}
		}
	}
}

func TestTimestampsBelow64BitsAreRefused(t *testing.T) {
	b := BuildTimed([]Record{{Timestamp: 0}, {Timestamp: -1}})
	b.putInt64(baseTimestampAt, math.MinInt64)
	b.putCRC()
	if _, err := Validate(b); !errors.Is(err, kerr.InvalidTimestamp) {
		t.Errorf("got %v, want %v", err, kerr.InvalidTimestamp)
	}
}

func TestValidateRenumbersRecords(t *testing.T) {
	want, err := Validate(batchOf(3, recordsWithDeltas(0, 1, 2)...))
	if err != nil {
		t.Fatal(err)
	}
	for name, deltas := range map[string][]int{"all 0": {0, 0, 0}, "a gap": {0, 2, 1000}, "negative": {0, -2, 1}} {
		if got, err := Validate(batchOf(3, recordsWithDeltas(deltas...)...)); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: got %x, %v; want %x", name, got, err, want)
		}
	}
}

// recordsWithDeltas returns small records with these offset deltas.
func recordsWithDeltas(deltas ...int) []byte {
	var p []byte
	for _, d := range deltas {
		p = appendRecord(p, Record{Value: []byte{}}, 0, d)
	}
	return p
}

func TestValidateDoesNotAllocate(t *testing.T) {
	b := manyRecords(1000, 100)
	if n := testing.AllocsPerRun(10, func() { _, _ = Validate(b) }); n != 0 {
		t.Errorf("%v allocations", n)
	}
}

func BenchmarkValidate(b *testing.B) {
	for name, batch := range map[string]Batch{"100B": manyRecords(1000, 80), "1KiB": manyRecords(1000, 1004),
		"10B": manyRecords(10_000, 2)} {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(len(batch)))
			b.ReportAllocs()
			for b.Loop() {
				if _, err := Validate(batch); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(batch.Count()), "ns/record")
		})
		b.Run(name+"/walk", func(b *testing.B) {
			b.SetBytes(int64(len(batch)))
			for b.Loop() {
				walk(batch.payload(), batch.Count())
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(batch.Count()), "ns/record")
		})
	}
}
