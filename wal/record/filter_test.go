package record

import (
	"fmt"
	"reflect"
	"slices"
	"testing"

	"github.com/troupe/troupe/test/long"
)

// filter returns b with only the records for which keep is true.
func filter(t testing.TB, f *Filter, b Batch, horizon int64, keep func(Entry) bool) Batch {
	t.Helper()
	if err := f.Select(b, keep); err != nil {
		t.Fatal(err)
	}
	out, err := f.AppendTo([]byte("before"), horizon)
	if err != nil {
		t.Fatal(err)
	}
	r, rest, err := Next(out[len("before"):])
	if err != nil || len(rest) > 0 || r.storedCRC() != r.crc() {
		t.Fatalf("%d bytes after the batch, %v, CRC %x, want %x", len(rest), err, r.storedCRC(), r.crc())
	}
	return r
}

// checkHeader checks that a filtered batch has the header of the original one, apart from what describes its records.
func checkFiltered(t testing.TB, got, original Batch) {
	t.Helper()
	describe := func(b Batch) string {
		return fmt.Sprint(b.BaseOffset(), b.LastOffset(), b.LeaderEpoch(), b.ProducerID(), b.ProducerEpoch(), b.BaseSequence(),
			b.LastSequence(), b.Transactional(), b.Control(), b.LogAppendTime())
	}
	if describe(got) != describe(original) {
		t.Errorf("the header has %s, want %s", describe(got), describe(original))
	}
}

func TestFilteredBatchHasOtherRecordsUnchanged(t *testing.T) {
	var f Filter
	for _, original := range []Batch{sample(), manyRecords(3000, 100), manyRecords(3, 3<<20)} {
		original.StampProducer(5, 6, 7)
		original.Stamp(1000, 3)
		for _, c := range codecs {
			b := mustRecompress(t, original, c, -1)
			for _, horizon := range []int64{0, 123_456} {
				keep := func(e Entry) bool { return e.Offset%3 != 0 }
				got := filter(t, &f, b, horizon, keep)
				want := slices.DeleteFunc(allRecords(t, b), func(r Record) bool { return r.Offset%3 == 0 })
				if !reflect.DeepEqual(allRecords(t, got), want) {
					t.Errorf("%s: %d records, want %d, or others", c, got.Count(), len(want))
				}
				latest := int64(NoTimestamp)
				for _, r := range want {
					latest = max(latest, r.Timestamp)
				}
				if got.Compression() != c || got.MaxTimestamp() != latest {
					t.Errorf("codec %s and max timestamp %d, want %s and %d", got.Compression(), got.MaxTimestamp(), c, latest)
				}
				if ms, ok := got.DeleteHorizon(); ok != (horizon != 0) || ok && ms != horizon {
					t.Errorf("delete horizon %d, %v, want %d", ms, ok, horizon)
				}
				checkFiltered(t, got, b)
			}
		}
	}
}

func TestFilterPassesKeysAndTombstones(t *testing.T) {
	b := Build([]Record{{Key: []byte("a"), Value: []byte("v")}, {Key: []byte("b")}, {Value: []byte{}}, {Key: []byte{}, Value: []byte{}}},
		testTime)
	b.Stamp(10, 0)
	var f Filter
	forAllCodecs(t, b, func(t *testing.T, b Batch) {
		var got []string
		keep := func(e Entry) bool {
			got = append(got, fmt.Sprintf("%d %q %v %v", e.Offset, e.Key, e.Key == nil, e.Tombstone))
			return e.Tombstone
		}
		if err := f.Select(b, keep); err != nil {
			t.Fatal(err)
		}
		want := []string{`10 "a" false false`, `11 "b" false true`, `12 "" true false`, `13 "" false false`}
		if !slices.Equal(got, want) {
			t.Errorf("entries %q, want %q", got, want)
		}
		if f.Kept() != 1 || !f.KeptTombstones() {
			t.Errorf("kept %d records, with tombstones %v, want 1 with", f.Kept(), f.KeptTombstones())
		}
	})
}

func TestBatchWithoutKeptRecordsIsEmptied(t *testing.T) {
	b := sample()
	b.StampProducer(5, 6, 7)
	b.Stamp(1000, 3)
	var f Filter
	forAllCodecs(t, b, func(t *testing.T, b Batch) {
		got := filter(t, &f, b, 0, func(Entry) bool { return false })
		if len(got) != HeaderSize || got.Count() != 0 || got.MaxTimestamp() != b.MaxTimestamp() || len(allRecords(t, got)) != 0 {
			t.Errorf("%d bytes with %d records and max timestamp %d", len(got), got.Count(), got.MaxTimestamp())
		}
		checkFiltered(t, got, b)
		if again := filter(t, &f, got, 0, func(Entry) bool { return true }); !slices.Equal(again, got) {
			t.Errorf("filtering an empty batch changes it to %x", again)
		}
	})
}

// A small batch can contain very many bytes. A Filter keeps only a part of them in memory.
func TestFilterMemoryIsLimited(t *testing.T) {
	long.Test(t) // it measures memory, and under the race detector, pools lose some of what they are given
	b := Build([]Record{{Key: []byte("a"), Value: make([]byte, 48<<20)}, {Key: []byte("b")}}, testTime)
	for _, c := range []Compression{Lz4, Zstd} {
		packed := mustRecompress(t, b, c, -1)
		var f Filter
		used := allocated(func() {
			if got := filter(t, &f, packed, 0, func(e Entry) bool { return e.Offset == 0 }); got.Count() != 1 {
				t.Errorf("%s: %d records, want 1", c, got.Count())
			}
		})
		if used > 40<<20 {
			t.Errorf("%s: %d MiB for a batch of %d bytes", c, used>>20, len(packed))
		}
	}
}
