package msg

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/wal/record"
)

func batch(base int64, count int) record.Batch {
	b := record.Build(make([]record.Record, count), time.UnixMilli(1))
	b.Stamp(base, 3)
	return b
}

// batchesOf builds batches from a description: "5x3" has three records from offset 5. A suffix "t" makes it part of a
// transaction of producer 7, "m" makes it the marker of that transaction, and "e" removes its records.
func batchesOf(picture string) (bytes []byte) {
	for _, one := range strings.Fields(picture) {
		var base int64
		var count int
		kind := one[len(one)-1:]
		fmt.Sscanf(one, "%dx%d", &base, &count)
		b := batch(base, count)
		if kind == "t" || kind == "m" {
			b.StampProducer(7, 0, 0)
			attributes := &b[22]
			if *attributes |= 0x10; kind == "m" {
				*attributes |= 0x20
			}
		}
		if kind == "e" {
			var f record.Filter
			f.SelectNone(b)
			b, _ = f.AppendTo(nil, 0)
		}
		bytes = append(bytes, b...)
	}
	return bytes
}

func describeRuns(runs []Run) string {
	var all []string
	for _, r := range runs {
		text := fmt.Sprintf("%d-%d", r.Offset, r.Next-1)
		if len(r.Bytes) == 0 {
			text += " nothing"
		} else {
			var bases []string
			for b, err := range r.Batches() {
				if err != nil {
					bases = append(bases, err.Error())
					break
				}
				bases = append(bases, fmt.Sprint(b.BaseOffset()))
			}
			text += fmt.Sprintf(" %d of %s", r.Count, strings.Join(bases, ","))
		}
		all = append(all, text)
	}
	return strings.Join(all, "; ")
}

func TestRuns(t *testing.T) {
	one := len(batch(0, 3))
	for _, c := range []struct {
		what    string
		chunks  []string
		from    int64
		room    int
		aborted []AbortedTransaction
		want    string
	}{
		{"nothing", nil, 5, 1000, nil, ""},
		{"all fits", []string{"5x3 8x3"}, 5, 2 * one, nil, "5-10 6 of 5,8"},
		{"one fits", []string{"5x3 8x3 11x3"}, 5, 2*one - 1, nil, "5-7 3 of 5; 8-10 3 of 8; 11-13 3 of 11"},
		{"larger than a run", []string{"5x3"}, 5, 1, nil, "5-7 3 of 5"},
		{"from within a batch", []string{"5x3 8x3"}, 7, 1000, nil, "7-10 6 of 5,8"},
		{"a batch before", []string{"2x3 5x3"}, 5, 1000, nil, "5-7 3 of 5"},
		{"holes that compaction has left", []string{"5x3 20x3"}, 5, 1000, nil, "5-22 6 of 5,20"},
		{"a batch without records", []string{"5x3 8x3e 11x3"}, 5, 1000, nil, "5-7 3 of 5; 8-13 3 of 11"},
		{"offsets that a damaged log repeats", []string{"5x3 8x3 8x3"}, 5, one, nil, "5-7 3 of 5; 8-10 3 of 8"},
		{"chunks", []string{"5x3", "8x3"}, 5, 1000, nil, "5-7 3 of 5; 8-10 3 of 8"},
		{"markers", []string{"5x3t 8x1m 9x3"}, 5, 1000, nil, "5-7 3 of 5; 8-11 3 of 9"},
		{"a marker in a chunk of its own", []string{"5x3t", "8x1m", "9x3"}, 5, 1000, nil, "5-7 3 of 5; 8-11 3 of 9"},
		{"a marker at the end", []string{"5x3t 8x1m"}, 5, 1000, nil, "5-7 3 of 5; 8-8 nothing"},
		{"aborted", []string{"5x3t 8x3 11x1m 12x3t"}, 5, 1000, []AbortedTransaction{{ProducerID: 7, FirstOffset: 5}},
			"5-10 3 of 8; 11-14 3 of 12"},
		{"aborted, and a repair has dropped the marker", []string{"5x3t 9x3t"}, 5, 1000,
			[]AbortedTransaction{{ProducerID: 7, FirstOffset: 5, LastOffset: 8}}, "5-11 3 of 9"},
		{"aborted from there on", []string{"5x3t 8x3t"}, 5, 1000, []AbortedTransaction{{ProducerID: 7, FirstOffset: 8}},
			"5-7 3 of 5; 8-10 nothing"},
	} {
		read := ReadResult{Aborted: c.aborted}
		for _, chunk := range c.chunks {
			read.Chunks = append(read.Chunks, batchesOf(chunk))
		}
		var runs []Run
		for r, err := range Runs(&read, c.from, c.room) {
			if err != nil {
				t.Fatal(err)
			}
			runs = append(runs, r)
		}
		if got := describeRuns(runs); got != c.want {
			t.Errorf("%s: %q, want %q", c.what, got, c.want)
		}
	}
}
