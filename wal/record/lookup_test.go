package record

import (
	"fmt"
	"reflect"
	"testing"
)

// forAllCodecs calls f with b compressed by each codec.
func forAllCodecs(t *testing.T, b Batch, f func(t *testing.T, b Batch)) {
	for _, c := range codecs {
		t.Run(c.String(), func(t *testing.T) { f(t, mustRecompress(t, b, c, -1)) })
	}
}

func TestKeylessRecordsReturnsIndexes(t *testing.T) {
	mixed := Build([]Record{{Key: []byte("k")}, {Value: []byte("v")}, {Key: []byte{}}, {}}, testTime)
	forAllCodecs(t, mixed, func(t *testing.T, b Batch) {
		if got, err := b.KeylessRecords(); err != nil || !reflect.DeepEqual(got, []int32{1, 3}) {
			t.Errorf("%v, %v; want 1 and 3: an empty key is a key", got, err)
		}
	})
	forAllCodecs(t, manyRecords(1000, 1000), func(t *testing.T, b Batch) {
		if got, err := b.KeylessRecords(); err != nil || got != nil {
			t.Errorf("%v, %v; want none", got, err)
		}
	})
	if got, err := Build(make([]Record, maxKeyless+5), testTime).KeylessRecords(); err != nil || len(got) != maxKeyless {
		t.Errorf("%d, %v; want the first %d", len(got), err, maxKeyless)
	}
}

// The batch has offsets 100, 101 and 102 with the timestamps 1000, 3000 and 2000.
func TestFirstAtOrAfterFindsRecord(t *testing.T) {
	forAllCodecs(t, sample(), func(t *testing.T, b Batch) {
		b.Stamp(100, 1)
		for _, c := range []struct {
			ts, from int64
			want     string
		}{
			{0, 0, "100 1000 true"},
			{1000, 100, "100 1000 true"},
			{1001, 0, "101 3000 true"},
			{3000, 0, "101 3000 true"},
			{3001, 0, "0 0 false"},
			{0, 101, "101 3000 true"}, // the log starts inside the batch
			{2000, 102, "102 2000 true"},
			{2001, 102, "0 0 false"},
			{0, 103, "0 0 false"},
		} {
			offset, ts, ok, err := b.FirstAtOrAfter(c.ts, c.from)
			if got := fmt.Sprint(offset, ts, ok); err != nil || got != c.want {
				t.Errorf("at or after %d from %d: %s, %v; want %s", c.ts, c.from, got, err, c.want)
			}
		}
	})
}

// Every record has the batch's max timestamp, whatever the producer wrote.
func TestLookupsUseLogAppendTime(t *testing.T) {
	forAllCodecs(t, sample(), func(t *testing.T, b Batch) {
		b.Stamp(100, 1)
		b.StampAppendTime(2500)
		for ts, want := range map[int64]string{0: "100 2500 true", 2500: "100 2500 true", 2501: "0 0 false"} {
			offset, found, ok, err := b.FirstAtOrAfter(ts, 0)
			if got := fmt.Sprint(offset, found, ok); err != nil || got != want {
				t.Errorf("at or after %d: %s, %v; want %s", ts, got, err, want)
			}
		}
	})
}

func TestRecordsIfLeavesOutUnwantedRecords(t *testing.T) {
	forAllCodecs(t, manyRecords(1000, 1000), func(t *testing.T, b Batch) {
		b.Stamp(100, 1)
		var got, want []Record
		for r := range b.Records() {
			if r.Offset%300 == 0 {
				want = append(want, r)
			}
		}
		total := 0
		for r, err := range b.RecordsIf(nil, func(offset int64, size int) bool { total += size; return offset%300 == 0 }) {
			if got = append(got, r); err != nil {
				t.Fatal(err)
			}
		}
		if !reflect.DeepEqual(got, want) || total < 1000*1000 {
			t.Errorf("got %d records of %d bytes in all, want those at 300, 600 and 900 of at least a million", len(got), total)
		}
	})
}
