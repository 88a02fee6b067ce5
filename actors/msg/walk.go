package msg

import (
	"iter"

	"github.com/twmb/franz-go/pkg/kerr"
)

// ErrNotReadable means that a log can't return the records at an offset yet: it is idle, for example, or the reader has no memory for
// them. The reader keeps its position and tries again after a pause. A Wait is no such pause unless the log is idle: it ends at once.
var ErrNotReadable = Errorf(kerr.KafkaStorageError, "the records are not readable yet: try again")

// ReadableLog is the part of a View that a Walk needs.
type ReadableLog interface {
	State() *State
	Read(ReadRequest) (ReadResult, error)
}

// Walk is a step of a reader that must not miss a record. It has one of these outcomes:
//
//   - Progress: runs that end after Offset. They also cover what compaction has deleted.
//   - The end, for the isolation level: no run and no error.
//   - Deleted: OFFSET_OUT_OF_RANGE, as Offset is before the log start.
//   - Not readable yet: ErrNotReadable, which may be a *Miss.
//
// Any other error is a failure of the log.
type Walk struct {
	// These are as in a ReadRequest. The first batch may exceed MaxBytes.
	Offset    int64
	MaxBytes  int
	Isolation Isolation
	Later     bool
	Memory    FrameMemory
	Principal string

	// RunBytes is the maximum size of a run of several batches. With 0, a run has at most one.
	RunBytes int
	// Markers includes control batches in the runs.
	Markers bool
	// Consumed counts the runs as the traffic of consumers.
	Consumed bool
	// Unverified lets Read return sections, which its caller must verify. It is not for Runs.
	Unverified bool
}

// Runs takes the step. The runs are valid until the iteration ends, which an error does.
func (w Walk) Runs(log ReadableLog) iter.Seq2[Run, error] {
	return func(yield func(Run, error) bool) {
		read, err := w.Read(log)
		if err != nil {
			yield(Run{}, err)
			return
		}
		defer read.Release()
		stalled := len(read.Chunks) > 0 // a corrupt log may repeat offsets
		for run, err := range splitRuns(&read, w.Offset, w.RunBytes, w.Markers) {
			stalled = false
			if !yield(run, err) {
				return
			}
		}
		if stalled {
			yield(Run{}, ErrNotReadable)
		}
	}
}

// Read takes the step for a caller that keeps the batches, and passes them to the function Runs later. It must release them, unless
// there is an error.
func (w Walk) Read(log ReadableLog) (ReadResult, error) {
	read, err := log.Read(ReadRequest{Offset: w.Offset, MaxBytes: w.MaxBytes, AtLeastOne: true, Isolation: w.Isolation, Later: w.Later,
		Memory: w.Memory, Principal: w.Principal, Sections: w.Unverified, Unverified: w.Unverified})
	if err != nil {
		return ReadResult{}, err
	}
	if len(read.Chunks)+len(read.Sections) == 0 && read.GapEnd <= w.Offset && w.Offset < log.State().Readable(w.Isolation) {
		read.Release()
		return ReadResult{}, ErrNotReadable
	}
	if !w.Consumed {
		read.Counter = nil
	}
	return read, nil
}
