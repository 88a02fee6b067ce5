package msg

import (
	"iter"

	"github.com/troupe/troupe/wal/record"
)

// Run is a sequence of adjacent whole batches. Only the records from Offset on are wanted. Control batches and batches
// of aborted transactions are left out. A run without Bytes only advances the position to Next.
type Run struct {
	Offset, Next int64
	// Count is the maximum number of records in the run, Epoch the leader epoch of the last batch.
	Count int
	Epoch int32
	Bytes []byte
}

// Runs splits what was read into runs of at most room bytes; a larger batch gets a run of its own. An error means that
// the log is corrupt, and ends the iteration. The runs that are yielded count as consumed.
func Runs(read *ReadResult, from int64, room int) iter.Seq2[Run, error] {
	return splitRuns(read, from, room, false)
}

// splitRuns is Runs, and keeps the control batches if markers is set.
func splitRuns(read *ReadResult, from int64, room int, markers bool) iter.Seq2[Run, error] {
	return func(yield func(Run, error) bool) {
		aborted := NewAbortedFilter(read.Aborted)
		run := Run{Offset: from, Next: max(from, read.GapEnd), Epoch: -1}
		flush := func() bool {
			if len(run.Bytes) == 0 {
				return true // skipped offsets are covered by the next run
			}
			done := run
			run = Run{Offset: run.Next, Next: run.Next, Epoch: -1}
			read.CountConsumed(len(done.Bytes), done.Count)
			return yield(done, nil)
		}
		for _, chunk := range read.Chunks {
			for rest := chunk; len(rest) > 0; {
				b, more, err := record.Next(rest)
				if err != nil {
					yield(Run{}, err)
					return
				}
				// Compaction leaves some batches without records, and a damaged log may repeat offsets.
				wanted := (!aborted.Skip(b) || markers && b.Control()) && b.Count() > 0 && b.LastOffset() >= run.Next
				// A batch that is left out ends the run, because the bytes after it are not adjacent to those before
				// it.
				if adjoins := wanted && len(run.Bytes)+len(b) <= room; len(run.Bytes) > 0 && !adjoins && !flush() {
					return
				}
				if run.Next = max(run.Next, b.LastOffset()+1); wanted {
					run.add(rest, b)
				}
				rest = more
			}
			// A run can't span two chunks, because they are not adjacent in memory.
			if !flush() {
				return
			}
		}
		if run.Next > run.Offset {
			yield(run, nil)
		}
	}
}

// add appends the batch at the start of rest, which directly follows the run's last one in memory.
func (r *Run) add(rest []byte, b record.Batch) {
	if r.Bytes == nil {
		r.Bytes = rest[:0]
	}
	r.Bytes = r.Bytes[:len(r.Bytes)+len(b)]
	r.Count += int(b.Count())
	r.Epoch = b.LeaderEpoch()
}

// Batches iterates over the batches of a run.
func (r *Run) Batches() iter.Seq2[record.Batch, error] {
	return func(yield func(record.Batch, error) bool) {
		for rest := r.Bytes; len(rest) > 0; {
			b, more, err := record.Next(rest)
			if !yield(b, err) || err != nil {
				return
			}
			rest = more
		}
	}
}

// Whole reports whether a run that arrived in several messages is complete.
func (r *Run) Whole() bool {
	next := r.Offset
	for b, err := range r.Batches() {
		if err != nil {
			return false
		}
		next = b.LastOffset() + 1
	}
	return next == r.Next || len(r.Bytes) == 0
}
