package share

import (
	"fmt"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/queue"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/wal/record"
)

//troupe:norace
func TestCompressedBatchIsDecodedOnceForManySingleRecords(t *testing.T) {
	var records []record.Record
	for i := range 5000 {
		records = append(records, record.Record{Value: fmt.Appendf(nil, "%0100d", i)})
	}
	b, err := record.Build(records, time.Unix(1, 0)).Recompress(record.Zstd, -1)
	if err != nil {
		t.Fatal(err)
	}
	// Only an excerpt that was made from the intact batch has records for this one.
	headerOnly := append(make(record.Batch, 0, len(b)), b[:record.HeaderSize]...)[:len(b)]
	a, p, decoded := &actor{Shares: &Shares{o: Options{Memory: budget.New(1 << 30)}}}, &partition{}, 0
	for offset := range int64(len(records)) {
		from := headerOnly
		if !p.cache.excerpt.covers(b, []int64{offset}) {
			from, decoded = b, decoded+1
		}
		var got []string
		for r, err := range record.Batch(a.trim(p, from, []int64{offset})).Records() {
			got = append(got, fmt.Sprint(r.Offset, " ", string(r.Value), " ", err))
		}
		if want := fmt.Sprintf("[%d %0100[1]d <nil>]", offset); fmt.Sprint(got) != want {
			t.Fatalf("got %v, want %s", got, want)
		}
	}
	if want := len(records)*110/excerptBytes + 1; decoded > want {
		t.Errorf("got %d excerpts, want at most %d", decoded, want)
	}
}

func TestResponseThatWaitedForASaveHasNoRecordsWhoseLocksHaveExpired(t *testing.T) {
	expires := time.Unix(30, 0)
	for waited, want := range map[time.Duration]int{-time.Millisecond: 1, 0: 0} {
		a, p := &actor{now: expires.Add(waited)}, &partition{id: msg.TopicPartition{Partition: 3}}
		got := -1
		a.respondIfDone(&call{member: &member{}, locked: []*partition{p}, expires: expires,
			done:     func(r *Response) { got = len(r.Deliveries) },
			response: Response{Deliveries: []Delivery{{Partition: p.id, Ranges: []queue.Range{{Deliveries: 1}}}}}})
		if got != want {
			t.Errorf("%v after the locks' end: got %d deliveries, want %d", waited, got, want)
		}
	}
}

func TestOffsetsOfACompactedBatchAreListedInParts(t *testing.T) {
	const count = 30_000
	var f record.Filter
	whole, err := record.Build(make([]record.Record, count), time.Unix(1, 0)).Recompress(record.Zstd, -1)
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Select(whole, func(e record.Entry) bool { return e.Offset%3 > 0 }); err != nil {
		t.Fatal(err)
	}
	a, p, b := &actor{Shares: &Shares{}}, &partition{}, &batch{}
	if b.Batch, err = f.AppendTo(nil, 0); err != nil {
		t.Fatal(err)
	}
	for i := range int64(2 * count) {
		if got, want := a.has(p, b, i%count), i%3 > 0; got != want || len(b.offsets) > count/3 {
			t.Fatalf("offset %d: got %v with %d listed, want %v with at most %d", i%count, got, len(b.offsets), want, count/3)
		}
	}
}
