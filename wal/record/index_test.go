package record

import (
	"bytes"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// mixedRecords returns a batch at offset 1000 whose records of very different sizes don't compress.
func mixedRecords() Batch {
	random, records := rand.NewChaCha8([32]byte{}), make([]Record, 600)
	for i := range records {
		records[i] = Record{Timestamp: int64(5000 - i), Value: make([]byte, i*i%97+i%100/99*5000),
			Headers: []Header{{"h", []byte{byte(i)}}}}
		_, _ = random.Read(records[i].Value) // it never fails
	}
	b := Build(records, testTime)
	b.Stamp(1000, 1)
	return b
}

func mustIndex(t *testing.T, b Batch) *Index {
	t.Helper()
	x, err := NewIndex(b, nil)
	if err != nil {
		t.Fatal(err)
	}
	return x
}

func TestExcerptsOfIndexMatchTheBatch(t *testing.T) {
	compacted := filter(t, new(Filter), mixedRecords(), 0, func(e Entry) bool { return e.Offset%7 > 1 && e.Offset < 1590 })
	for _, b := range []Batch{mixedRecords(), compacted} {
		forAllCodecs(t, b, func(t *testing.T, b Batch) {
			x, all := mustIndex(t, b), allRecords(t, b)
			between := func(records []Record, from, last int64) []Record {
				return slices.DeleteFunc(slices.Clone(records), func(r Record) bool { return r.Offset < from || r.Offset > last })
			}
			for from := b.BaseOffset(); from <= all[len(all)-1].Offset; from++ {
				n := []int{1, 2, 50}[from%3]
				e := x.Excerpt(bytes.NewReader(b), from, n)
				if e == nil || e.Size() != len(e) || e.storedCRC() != e.crc() {
					t.Fatalf("%d records from %d: got %d bytes, want an intact batch", n, from, len(e))
				}
				got, want := between(allRecords(t, e), from, b.LastOffset()), between(all, from, e.LastOffset())
				if !reflect.DeepEqual(got, want) || len(got) < n && e.LastOffset() != b.LastOffset() {
					t.Fatalf("%d records from %d: got %d up to %d, want the batch's %d", n, from, len(got), e.LastOffset(), len(want))
				}
			}
		})
	}
}

func TestIndexLeavesTheRestToTheWholeBatch(t *testing.T) {
	b := mixedRecords()
	x, corrupt := mustIndex(t, b), bytes.Clone(b)
	corrupt[len(b)-10] ^= 1
	for name, got := range map[string]Batch{
		"before the batch": x.Excerpt(bytes.NewReader(b), 999, 1),
		"after the batch":  x.Excerpt(bytes.NewReader(b), 1600, 1),
		"all records":      x.Excerpt(bytes.NewReader(b), 1000, 600),
		"a corrupt block":  x.Excerpt(bytes.NewReader(corrupt), 1599, 1),
		"a short file":     x.Excerpt(bytes.NewReader(b[:len(b)-1]), 1599, 1),
	} {
		if got != nil {
			t.Errorf("%s: got an excerpt of %d bytes, want none", name, len(got))
		}
	}
}

func TestBatchesThatGetNoIndex(t *testing.T) {
	unordered := Batch(batchOf(3, recordsWithDeltas(0, 2, 1)...))
	for name, c := range map[string]struct {
		b       Batch
		reserve Reserve
	}{
		"offsets out of order": {unordered, nil},
		"too large":            {mustRecompress(t, manyRecords(9, 1<<20), Lz4, -1), nil},
		"no memory":            {mustRecompress(t, manyRecords(2, 1<<20), Lz4, -1), reserveNothing},
	} {
		if _, err := NewIndex(c.b, c.reserve); err == nil {
			t.Errorf("%s: got an index, want an error", name)
		}
	}
}
