package record

import (
	"bytes"
	"errors"
	"io"
	"math"
	"math/rand"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/test/fuzzing"
)

// seeds returns the initial inputs of the fuzz tests.
func seeds(t testing.TB) []Batch {
	all := []Batch{sample(), manyRecords(3, 100), batchOf(1, smallRecord...), batchOf(2, smallRecord...),
		Build(someRecords(rand.New(rand.NewSource(7)))[:3], testTime)}
	for _, c := range codecs[1:] {
		all = append(all, mustRecompress(t, sample(), c, -1), mustRecompress(t, manyRecords(50, 100), c, -1))
	}
	return all
}

func reserveNothing(int) error { return errors.New("no memory") }

// decompressedSize returns how many bytes the records of a batch expand to, before their first error.
func decompressedSize(b Batch) int {
	from, err := newUnpacker(b.Compression(), b.payload())
	if err != nil {
		return len(b)
	}
	size, _ := io.CopyN(io.Discard, from, MaxDecompressed)
	return len(b) + int(size)
}

// FuzzValidate checks that no input causes a panic, that errors have a Kafka error code, and that franz-go reads
// accepted batches in the same way.
func FuzzValidate(f *testing.F) {
	for _, b := range seeds(f) {
		f.Add([]byte(b), true)
		f.Add([]byte(b), false)
	}
	for _, base := range []int64{math.MinInt64, -3000, math.MaxInt64} {
		f.Add([]byte(editedSample(func(b Batch) { b.putInt64(baseTimestampAt, base) })), true)
	}
	f.Add([]byte(editedSample(func(b Batch) { b.StampAppendTime(3000) })), true)
	f.Fuzz(func(t *testing.T, p []byte, mend bool) {
		if mend && len(p) >= HeaderSize {
			b := Batch(p)
			b.Stamp(0, -1)
			b.putInt32(lengthAt, int32(len(p)-lengthEnd))
			b.putCRC()
		}
		// Only an error allocates: nothing is decompressed or copied.
		fuzzing.CheckMemory(t, 2<<10, func() { _, _ = Validate(p) })
		b, err := Validate(p)
		if err != nil {
			var k *kerr.Error
			if !errors.As(err, &k) {
				t.Fatalf("no Kafka code: %v", err)
			}
			return
		}
		if same, err := Validate(bytes.Clone(b)); err != nil || !bytes.Equal(same, b) {
			t.Fatalf("a second look sees another batch: %v", err)
		}
		if b.Compression() == None {
			checkAgainstFranzGo(t, b)
		}
	})
}

// checkAgainstFranzGo compares all functions that read an uncompressed batch with franz-go.
func checkAgainstFranzGo(t *testing.T, b Batch) {
	want := readWithFranzGo(t, b)
	if !reflect.DeepEqual(allRecords(t, b), want) || int(b.Count()) != len(want) {
		t.Fatal("franz-go reads other records")
	}
	var keyless []int32
	latest := want[0]
	for i, r := range want {
		if r.Key == nil && len(keyless) < maxKeyless {
			keyless = append(keyless, int32(i))
		}
		if r.Timestamp > latest.Timestamp {
			latest = r
		}
	}
	if got, err := b.KeylessRecords(); err != nil || !reflect.DeepEqual(got, keyless) {
		t.Fatalf("keyless %v, %v; want %v", got, err, keyless)
	}
	if want := max(latest.Timestamp, NoTimestamp); b.MaxTimestamp() != want {
		t.Fatalf("max timestamp %d, want %d", b.MaxTimestamp(), want)
	}
	offset, _, ok, err := b.FirstAtOrAfter(latest.Timestamp, 0)
	if err != nil || !ok || offset != latest.Offset {
		t.Fatalf("first at the max timestamp is %d, %v; want %d", offset, err, latest.Offset)
	}
	packed := mustRecompress(t, b, Snappy, -1)
	if !reflect.DeepEqual(allRecords(t, packed), want) {
		t.Fatal("other records after snappy")
	}
}

// FuzzWalk checks that walk returns the same result with and without its fast path.
func FuzzWalk(f *testing.F) {
	for _, b := range seeds(f) {
		f.Add([]byte(b.payload()), b.Count())
	}
	f.Fuzz(func(t *testing.T, p []byte, count int32) {
		if count <= 0 || int(count) > len(p)+1 {
			return
		}
		fuzzing.CheckMemory(t, 256, func() { walk(p, count) })
		deltas, odd, index, flaw := walk(p, count)
		slowDeltas, slowMisnumbered, slowIndex, ok := slowWalk(p, count)
		if ok != (flaw == "") || !ok && index != slowIndex || ok && (deltas != slowDeltas || odd.misnumbered != slowMisnumbered) {
			t.Fatalf("walk: %v, %v, record %d, %q; slow walk: %v, %v, record %d, %v", deltas, odd, index, flaw, slowDeltas,
				slowMisnumbered, slowIndex, ok)
		}
	})
}

// FuzzNext checks that no input causes a panic, and that the batch and the rest together are the input.
func FuzzNext(f *testing.F) {
	for _, b := range seeds(f) {
		f.Add([]byte(append(b, sample()...)))
	}
	f.Fuzz(func(t *testing.T, p []byte) {
		// Only an error allocates.
		fuzzing.CheckMemory(t, 2<<10, func() { _, _, _ = Next(p) })
		b, rest, err := Next(p)
		if err != nil {
			if b != nil || len(rest) != len(p) {
				t.Fatalf("%d bytes of batch and %d of %d left after %v", len(b), len(rest), len(p), err)
			}
			return
		}
		if len(b) < HeaderSize || !bytes.Equal(append(b, rest...), p) {
			t.Fatal("batch and rest are not the input")
		}
	})
}

// FuzzRecords decompresses any payload with any codec. No input may cause a panic, all readers must accept the same
// records, and what can be decompressed can be compressed again.
func FuzzRecords(f *testing.F) {
	for _, b := range seeds(f) {
		f.Add(uint8(b.Compression()), b.Count(), []byte(b.payload()))
	}
	f.Fuzz(func(t *testing.T, codec uint8, count int32, payload []byte) {
		b := withPayload(batchOf(count), Compression(codec&codecBits), payload)
		// What a batch has not reserved is a buffer, a decoder, and a window that has doubled up to the size of a record.
		fuzzing.CheckMemory(t, 2*len(payload)+6*unreservedMemory, func() {
			for range b.RecordsWithin(reserveNothing) {
				break
			}
		})
		fuzzing.CheckMemory(t, 2*len(payload)+6*unreservedMemory, func() { _, _ = new(Checker).Check(b, reserveNothing) })
		var err error
		records := 0
		for _, err = range b.Records() {
			records++
		}
		_, skimmed := b.KeylessRecords()
		if err == nil && skimmed != nil {
			t.Fatalf("%d records are whole, and yet: %v", records, skimmed)
		}
		if _, checked := new(Checker).Check(b, nil); checked == nil && err != nil {
			t.Fatalf("Check finds nothing wrong, and yet: %v", err)
		}
		_, _, _, _ = b.FirstAtOrAfter(1, 0)
		other := None
		if b.Compression() == None {
			other = Snappy
		}
		var k *kerr.Error
		if _, err := b.Recompress(other, 0); err != nil && !errors.As(err, &k) {
			t.Fatalf("no Kafka code: %v", err)
		}
	})
}

// FuzzFilter checks that a filtered batch has the same records as one that Records reads, and that no input causes a
// panic.
func FuzzFilter(f *testing.F) {
	for _, b := range seeds(f) {
		f.Add([]byte(b), uint64(5), int64(0))
		f.Add([]byte(b), uint64(6), int64(1_700_000_000_000))
	}
	f.Fuzz(func(t *testing.T, p []byte, kept uint64, horizon int64) {
		b, _, err := Next(p)
		if err != nil || b.Count() > 1000 {
			return
		}
		stays := func(offset int64) bool { return kept>>((offset-b.BaseOffset())&63)&1 == 1 }
		// The window and the copy of the records that stay grow by doubling.
		fuzzing.CheckMemory(t, 2*b.DecoderMemory()+10*decompressedSize(b)+2<<20, func() {
			_ = new(Filter).Select(b, func(e Entry) bool { return stays(e.Offset) })
		})
		fuzzing.CheckMemory(t, 2*b.DecoderMemory()+10*decompressedSize(b)+2<<20, func() {
			_, _, _ = new(Filter).Excerpt(b, b.BaseOffset()+int64(kept&7), 1<<10)
		})
		var want []Record
		valid := true
		for r, err := range b.Records() {
			if valid = valid && err == nil; valid && stays(r.Offset) {
				want = append(want, r)
			}
		}
		var filter Filter
		if err := filter.Select(b, func(e Entry) bool { return stays(e.Offset) }); err != nil {
			if valid {
				t.Fatalf("Records accepts a batch that Select refuses: %v", err)
			}
			return
		}
		out, err := filter.AppendTo(nil, horizon)
		if err != nil || !valid {
			return
		}
		if got := allRecords(t, out); len(got)+len(want) > 0 && !reflect.DeepEqual(got, want) {
			t.Fatalf("%d records, want %d, or others", len(got), len(want))
		}
	})
}
