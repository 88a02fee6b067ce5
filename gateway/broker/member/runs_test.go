package member

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/fuzzing"
	"github.com/troupe/troupe/wal/record"
)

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
		aborted []msg.AbortedTransaction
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
		{"aborted", []string{"5x3t 8x3 11x1m 12x3t"}, 5, 1000, []msg.AbortedTransaction{{ProducerID: 7, FirstOffset: 5}},
			"5-10 3 of 8; 11-14 3 of 12"},
		{"aborted from there on", []string{"5x3t 8x3t"}, 5, 1000, []msg.AbortedTransaction{{ProducerID: 7, FirstOffset: 8}},
			"5-7 3 of 5; 8-10 nothing"},
	} {
		read := msg.ReadResult{Aborted: c.aborted}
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

// A corrupt log results in an error, and never in a panic. Runs before the error are valid.
func FuzzRuns(f *testing.F) {
	f.Add(batchesOf("5x3 8x3"), int64(5), 100)
	f.Add(batchesOf("5x3t 8x1m 9x3"), int64(9), 1)
	f.Add(batchesOf("5x3")[:70], int64(5), 1000)
	f.Fuzz(func(t *testing.T, bytes []byte, from int64, room int) {
		// Runs point into what was read. The targets of wal/record bound what the records of a batch take.
		fuzzing.CheckMemory(t, 2*len(bytes)+2<<10, func() {
			for range Runs(&msg.ReadResult{Chunks: [][]byte{bytes}}, from, room) {
			}
		})
		at := from
		for r, err := range Runs(&msg.ReadResult{Chunks: [][]byte{bytes},
			Aborted: []msg.AbortedTransaction{{ProducerID: 7, FirstOffset: 5}}}, from, room) {
			if err != nil {
				return
			}
			if r.Offset != at || r.Next <= r.Offset {
				t.Fatalf("a run from %d to %d behind %d", r.Offset, r.Next, at)
			}
			at = r.Next
			m := New(time.UnixMilli(0), "g", "m", "")
			p := &partition{place: Place{"a", 0}, position: r.Offset, committed: r.Offset}
			m.partitions, m.settings.Format = []*partition{p}, "records"
			m.begin(&demand{push: true, subject: "deliver.x"}, 10_000, 0)
			if err := m.deliver(p, r); err != nil {
				return
			}
		}
	})
}

// A record that exceeds its batch and a truncated batch are errors.
func TestDamagedRunsAreRejected(t *testing.T) {
	good := batch(5, 3)
	bad := append(record.Batch{}, good...)
	bad[record.HeaderSize] = 0x7f // the first record's length
	m := New(time.UnixMilli(0), "g", "m", "")
	p := &partition{place: Place{"a", 0}, position: 5, committed: 5}
	m.partitions, m.settings.Format = []*partition{p}, "records"
	m.begin(&demand{push: true, subject: "deliver.x"}, 0, 0)
	if err := m.deliver(p, Run{Offset: 5, Next: 8, Bytes: bad}); err == nil {
		t.Error("a record that is not within its batch was delivered")
	}
	if err := m.deliver(p, Run{Offset: 5, Next: 8, Bytes: good[:40]}); err == nil {
		t.Error("a piece of a batch was delivered")
	}
}
