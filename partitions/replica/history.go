package replica

import "github.com/troupe/troupe/wal"

// History is what the core reads of a log: its entries, and the state that was saved beside it. The core never writes;
// it returns what has to be written.
type History interface {
	HardState() wal.HardState
	FirstIndex() uint64
	LastIndex() uint64
	NextOffset() int64
	Term(index uint64) (uint64, error)
	Frames(lo, hi uint64, maxBytes int) ([]wal.Frame, error)
	Heads(lo, hi uint64, maxBytes int) ([]wal.Frame, error)
	Segments() []wal.Segment
	FirstSegments(n int) []wal.Segment
	Tail() wal.Segment
	LoadState() (index uint64, state []byte, err error)
	CompactingTo() int64
	Damage() []wal.Damage
}
