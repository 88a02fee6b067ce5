package member

import (
	"slices"
	"testing"
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/test/fuzzing"
	"github.com/troupe/troupe/wal/record"
)

// A corrupt log results in an error, and never in a panic. Runs before the error are valid.
func FuzzRuns(f *testing.F) {
	aborted, marker := batch(5, 3), batch(8, 1)
	aborted.StampProducer(7, 0, 0)
	marker.StampProducer(7, 0, 0)
	aborted[22], marker[22] = 0x10, 0x30 // the attributes: transactional, and control
	f.Add([]byte(slices.Concat(batch(5, 3), batch(8, 3))), int64(5), 100)
	f.Add([]byte(slices.Concat(aborted, marker, batch(9, 3))), int64(9), 1)
	f.Add([]byte(batch(5, 3)[:70]), int64(5), 1000)
	f.Fuzz(func(t *testing.T, bytes []byte, from int64, room int) {
		// Runs point into what was read. The targets of wal/record bound what the records of a batch take.
		fuzzing.CheckMemory(t, 2*len(bytes)+2<<10, func() {
			for range msg.Runs(&msg.ReadResult{Chunks: [][]byte{bytes}}, from, room) {
			}
		})
		at := from
		for r, err := range msg.Runs(&msg.ReadResult{Chunks: [][]byte{bytes},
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
	if err := m.deliver(p, msg.Run{Offset: 5, Next: 8, Bytes: bad}); err == nil {
		t.Error("a record that is not within its batch was delivered")
	}
	if err := m.deliver(p, msg.Run{Offset: 5, Next: 8, Bytes: good[:40]}); err == nil {
		t.Error("a piece of a batch was delivered")
	}
}
