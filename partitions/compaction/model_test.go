package compaction

import (
	"math"
	"reflect"
	"testing"

	"github.com/troupe/troupe/wal/record"
)

// cover notes that a pass covers the records before end.
func (h *history) cover(end int64) {
	for i := range h.records {
		if r := &h.records[i]; r.Offset < end {
			r.coveredAt = min(r.coveredAt, h.now)
		}
	}
}

// check checks what must always hold, also after a crash: each record that a consumer sees is one that was written, none
// is missing that must be there, and the position reaches the end, wherever the consumer begins.
func (h *history) check(t testing.TB) {
	t.Helper()
	reader, start, stable := h.log.Reader(), h.start(), h.stable()
	got, position, err := consume(reader, start, stable, 1+h.choices.n(200)*10)
	if err != nil || position != stable {
		t.Fatalf("the consumer ends at position %d, want %d: %v", position, stable, err)
	}
	last, left, older := h.last(start, stable), got, map[string]bool{}
	for i := range h.records {
		r := &h.records[i]
		key := string(r.Key)
		switch {
		case r.Offset < start || r.Offset >= stable || r.aborted:
		case len(left) > 0 && left[0].Offset == r.Offset:
			if want := (seen{r.Record, r.epoch}); !reflect.DeepEqual(left[0], want) {
				t.Fatalf("the record at offset %d is %+v, want %+v", r.Offset, left[0], want)
			}
			left, older[key] = left[1:], true
		case r.coveredAt == math.MaxInt64:
			t.Fatalf("the record at offset %d is missing, and no pass has covered it", r.Offset)
		case r.Key == nil || last[key] != r:
		case r.Value != nil:
			t.Fatalf("the record at offset %d is missing, and has the last value of key %q", r.Offset, key)
		case older[key]:
			t.Fatalf("the tombstone at offset %d is missing, and an older record of key %q is there", r.Offset, key)
		case h.now < r.coveredAt+retention.Milliseconds():
			t.Fatalf("the tombstone at offset %d was removed %d ms too early", r.Offset, r.coveredAt+retention.Milliseconds()-h.now)
		}
	}
	if len(left) > 0 {
		t.Fatalf("the consumer sees a record at offset %d that was aborted or not written", left[0].Offset)
	}
	from := start + int64(h.choices.n(256))*(stable-start)/256
	later, position, err := consume(reader, from, stable, 1+h.choices.n(200)*10)
	for len(got) > 0 && got[0].Offset < from {
		got = got[1:]
	}
	if err != nil || position != stable || len(later)+len(got) > 0 && !reflect.DeepEqual(later, got) {
		t.Fatalf("from offset %d on, the consumer sees %d records and ends at %d, want %d and %d: %v", from, len(later), position, len(got),
			stable, err)
	}
}

// last returns the last committed record of each key in a range of offsets.
func (h *history) last(from, to int64) map[string]*written {
	last := map[string]*written{}
	for i := range h.records {
		if r := &h.records[i]; r.Offset >= from && r.Offset < to && !r.aborted && r.Key != nil {
			last[string(r.Key)] = r
		}
	}
	return last
}

// visit calls visit for all batches in the log.
func (h *history) visit(t testing.TB, visit func(record.Batch)) {
	t.Helper()
	for f, err := range h.log.Reader().Frames(0, math.MaxInt64) {
		if err == nil {
			err = visitBatches(f, func(b record.Batch) error { visit(b); return nil })
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// checkCompacted checks that a complete pass has left the last record of each key, and the last batch of each producer.
func (h *history) checkCompacted(t testing.TB, ends map[int64]ProducerEnd) {
	t.Helper()
	end, found := h.log.Compacted(), map[int64]bool{}
	last, unmarked := h.last(0, end), map[int64]bool{}
	h.visit(t, func(b record.Batch) {
		_, expires := b.DeleteHorizon()
		if b.Control() && b.LastOffset() < end && expires == unmarked[b.ProducerID()] {
			t.Fatalf("the marker at offset %d: got a delete horizon: %t, want one if and only if no batch is left", b.BaseOffset(), expires)
		}
		if b.Transactional() {
			unmarked[b.ProducerID()] = !b.Control()
		}
		if e := ends[b.ProducerID()]; b.LastOffset() == e.LastOffset {
			found[b.ProducerID()] = true
		}
		for r := range b.Records() {
			if w := last[string(r.Key)]; !b.Control() && r.Offset < end && (w == nil || w.Offset != r.Offset) {
				t.Fatalf("the record at offset %d with key %q is there after compaction up to %d", r.Offset, r.Key, end)
			}
		}
	})
	for id, e := range ends {
		if e.LastOffset >= h.start() && !found[id] {
			t.Fatalf("the last batch of producer %d, at offset %d, is missing", id, e.LastOffset)
		}
	}
}

// checkOnlyValues checks that nothing is left but the last value of each key, apart from the last batch of the log, and
// the markers of transactions with such values.
func (h *history) checkOnlyValues(t testing.TB) {
	t.Helper()
	read := map[int64]bool{}
	h.visit(t, func(b record.Batch) {
		if b.LastOffset()+1 == h.next {
			return
		}
		if b.Count() == 0 || b.Control() && !read[b.ProducerID()] {
			t.Errorf("the batch at offset %d is there, with %d records, control %v", b.BaseOffset(), b.Count(), b.Control())
		}
		read[b.ProducerID()] = !b.Control()
		for r := range b.Records() {
			if r.Value == nil {
				t.Errorf("the tombstone at offset %d is there", r.Offset)
			}
		}
	})
}
