package record

import (
	"reflect"
	"testing"
)

func TestExcerptsTogetherHaveAllRecordsOfTheirBatch(t *testing.T) {
	const limit = 64 << 10
	var f Filter
	original := manyRecords(3000, 100)
	original.StampProducer(5, 6, 7)
	original.Stamp(1000, 3)
	for _, c := range codecs {
		b := filter(t, &f, mustRecompress(t, original, c, -1), 0, func(e Entry) bool { return e.Offset%7 != 0 })
		var got []Record
		for from := int64(0); from <= b.LastOffset(); {
			excerpt, end, err := f.Excerpt(b, from, limit)
			if err != nil || end <= from || len(excerpt) > limit || excerpt.Compression() != None || excerpt.CheckSum() != nil {
				t.Fatalf("%s from %d: got %d bytes up to %d and %v, want a valid, uncompressed batch of at most %d", c, from,
					len(excerpt), end, err, limit)
			}
			checkFiltered(t, excerpt, b)
			got, from = append(got, allRecords(t, excerpt)...), end
		}
		if want := allRecords(t, b); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %d records, want %d, or others", c, len(got), len(want))
		}
	}
}

func TestExcerptEndsBeforeARecordThatExceedsItsLimit(t *testing.T) {
	b := mustRecompress(t, manyRecords(4, 3<<20), Zstd, -1)
	if excerpt, end, err := new(Filter).Excerpt(b, 3, 1<<20); err != nil || excerpt.Count() != 0 || end != 3 {
		t.Errorf("got %d bytes up to offset %d and %v, want no records up to 3", len(excerpt), end, err)
	}
}
