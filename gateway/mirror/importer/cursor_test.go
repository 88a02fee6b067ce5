package importer

import (
	"testing"
	"time"

	"github.com/troupe/troupe/wal/record"
)

func TestCursorReturnsEachRecordOfALargeBatchAndHoldsOnlyAPart(t *testing.T) {
	const count = 3 * leastSummaries
	c := newCursor(nil, 0, nil)
	c.batches, c.next = []record.Batch{record.Build(make([]record.Record, count), time.Unix(1, 0))}, count
	for want := range int64(count) {
		if got, err := c.peek(t.Context(), count); got == nil || got.offset != want || len(c.records) > count/2 {
			t.Fatalf("got %+v and error %v with %d held, want offset %d with at most %d", got, err, len(c.records), want, count/2)
		}
		c.skip()
	}
}

func TestSummariesTellRecordsApart(t *testing.T) {
	a, empty, seen := []byte("a"), []byte{}, map[summary]record.Record{}
	with := func(headers ...record.Header) record.Record { return record.Record{Headers: headers} }
	for _, r := range []record.Record{{}, {Timestamp: 1}, {Key: empty}, {Key: a}, {Value: empty}, {Value: a}, with(record.Header{}),
		with(record.Header{Value: empty}), with(record.Header{Value: a}), with(record.Header{Key: "a"}),
		with(record.Header{Key: "a"}, record.Header{}), with(record.Header{}, record.Header{Key: "a"})} {
		if other, found := seen[summarize(&r)]; found {
			t.Errorf("got the same summary for %#v and %#v, want different ones", r, other)
		}
		seen[summarize(&r)] = r
	}
}
