package replicatest

import (
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/wal"
	"github.com/troupe/troupe/wal/record"
)

// Log is a log without files: frames, and an explicit mark up to which they are durable. It is the simple twin of
// wal.Log.
type Log struct {
	// Entries are the frames of the log's entries.
	Entries []wal.Frame
	first   uint64
	rolls   []uint64             // first index of each segment, the tail last
	created map[uint64]time.Time // when each segment was created, by first index
	before  int64                // next offset where the log is empty
	prev    uint64               // term of first-1

	// Durable is the index of the last durable entry.
	Durable uint64
	owner   wal.Owner
	hard    wal.HardState
	synced  wal.HardState
	aborted []wal.AbortedTransaction
	// Pending are the syncs that Flush makes durable, States what SaveState has saved.
	Pending []Sync
	States  []State

	// Now is the clock by which segments are created.
	Now func() time.Time
	// Damaged is returned by Damage, Broken by the next Append.
	Damaged []wal.Damage
	Broken  error
}

// Sync is a sync that was requested and is not durable yet.
type Sync struct {
	upTo uint64
	hs   wal.HardState
	Done func(error)
}

// State is a saved state, as of the entry at Index.
type State struct {
	Index uint64
	Bytes []byte
}

// NewLog returns an empty log.
func NewLog() *Log {
	return &Log{first: 1, rolls: []uint64{1}, created: map[uint64]time.Time{}, Now: func() time.Time { return time.UnixMilli(0) }}
}

func (l *Log) Owner() wal.Owner         { return l.owner }
func (l *Log) SetOwner(o wal.Owner)     { l.owner = o }
func (l *Log) HardState() wal.HardState { return l.hard }
func (l *Log) FirstIndex() uint64       { return l.first }
func (l *Log) LastIndex() uint64        { return l.first + uint64(len(l.Entries)) - 1 }
func (l *Log) Damage() []wal.Damage     { return l.Damaged }
func (l *Log) CompactingTo() int64      { return 0 }
func (l *Log) Close() error             { return nil }

func (l *Log) NextOffset() int64 {
	if n := len(l.Entries); n > 0 {
		return l.Entries[n-1].NextOffset()
	}
	return l.before
}

func (l *Log) Size() int64 {
	n := 0
	for _, f := range l.Entries {
		n += len(f)
	}
	return int64(n)
}

func (l *Log) Term(index uint64) (uint64, error) {
	switch {
	case index+1 == l.first:
		return l.prev, nil
	case index < l.first:
		return 0, wal.ErrCompacted
	case index > l.LastIndex():
		return 0, wal.ErrOutOfRange
	}
	return l.Entries[index-l.first].Term(), nil
}

func (l *Log) Append(first uint64, frames []wal.Frame) error {
	if err := l.Broken; err != nil {
		l.Broken = nil
		return err
	}
	if first != l.LastIndex()+1 {
		return fmt.Errorf("append at %d behind %d", first, l.LastIndex())
	}
	if len(l.Entries) == 0 {
		l.created[first] = l.Now()
	}
	for _, f := range frames {
		if err := f.Check(); err != nil {
			return err
		}
		if f.BaseOffset() != l.NextOffset() {
			return fmt.Errorf("base offset %d where %d is next", f.BaseOffset(), l.NextOffset())
		}
		l.Entries = append(l.Entries, slices.Clone(f))
	}
	return nil
}

func (l *Log) Sync(hs *wal.HardState, done func(error)) {
	if hs != nil {
		l.hard = *hs
	}
	l.Pending = append(l.Pending, Sync{l.LastIndex(), l.hard, done})
}

func (l *Log) SyncLater(hs *wal.HardState) {
	if hs != nil {
		l.hard = *hs
	}
}

// Flush makes the first n syncs that were asked for durable; -1: all.
func (l *Log) Flush(n int) {
	if n < 0 || n > len(l.Pending) {
		n = len(l.Pending)
	}
	for _, s := range l.Pending[:n] {
		l.Durable, l.synced = max(l.Durable, min(s.upTo, l.LastIndex())), s.hs
		s.Done(nil)
	}
	l.Pending = l.Pending[n:]
}

// Crash leaves what a crash leaves of the log: everything durable, and of the remaining frames those up to keep.
func (l *Log) Crash(keep uint64) {
	l.Pending = nil
	if l.hard.Term > l.synced.Term && keep > l.Durable {
		l.synced = l.hard // the sync may have got that far
	}
	l.hard = l.synced
	_ = l.TruncateBack(max(l.Durable, min(keep, l.LastIndex())))
	l.Durable = l.LastIndex()
}

func (l *Log) TruncateBack(index uint64) error {
	l.Entries = l.Entries[:index+1-l.first]
	l.Durable = min(l.Durable, index)
	l.aborted = slices.DeleteFunc(l.aborted, func(a wal.AbortedTransaction) bool { return a.LastOffset >= l.NextOffset() })
	for len(l.rolls) > 1 && l.rolls[len(l.rolls)-1] > index {
		l.rolls = l.rolls[:len(l.rolls)-1]
	}
	return nil
}

func (l *Log) Roll() error {
	if tail := l.rolls[len(l.rolls)-1]; tail <= l.LastIndex() {
		l.rolls = append(l.rolls, l.LastIndex()+1)
		l.created[l.LastIndex()+1] = l.Now()
	}
	return nil
}

func (l *Log) Segments() []wal.Segment {
	out := make([]wal.Segment, len(l.rolls))
	for i, first := range l.rolls {
		end := l.LastIndex() + 1
		if i+1 < len(l.rolls) {
			end = l.rolls[i+1]
		}
		s := wal.Segment{FirstIndex: first, MaxTimestamp: -1, Created: l.created[first], BaseOffset: l.NextOffset(),
			NextOffset: l.NextOffset()}
		for j := first; j < end; j++ {
			f := l.Entries[j-l.first]
			if j == first {
				s.BaseOffset = f.BaseOffset()
			}
			s.NextOffset = f.NextOffset()
			s.Bytes += int64(len(f))
			s.MaxTimestamp = max(s.MaxTimestamp, f.MaxTimestamp())
		}
		out[i] = s
	}
	return out
}

func (l *Log) FirstSegments(n int) []wal.Segment { return l.Segments()[:min(n, len(l.rolls))] }

func (l *Log) Tail() wal.Segment {
	all := l.Segments()
	return all[len(all)-1]
}

func (l *Log) DropHead(offset int64) (uint64, error) {
	for _, s := range l.Segments() {
		if len(l.rolls) == 1 || s.NextOffset > offset {
			break
		}
		next := l.rolls[1]
		l.prev, _ = l.Term(next - 1)
		l.before = s.NextOffset
		l.Entries = l.Entries[next-l.first:]
		l.first, l.rolls = next, l.rolls[1:]
	}
	return l.first, nil
}

func (l *Log) Frames(lo, hi uint64, maxBytes int) ([]wal.Frame, error) {
	if lo < l.first {
		return nil, wal.ErrCompacted
	}
	if hi > l.LastIndex()+1 || lo >= hi {
		return nil, wal.ErrOutOfRange
	}
	var out []wal.Frame
	for i := lo; i < hi; i++ {
		f := l.Entries[i-l.first]
		if len(out) > 0 && maxBytes < len(f) {
			break
		}
		maxBytes -= len(f)
		out = append(out, slices.Clone(f))
	}
	return out, nil
}

// Heads returns the heads of no more than three frames: at least one is all that is promised.
func (l *Log) Heads(lo, hi uint64, _ int) ([]wal.Frame, error) {
	frames, err := l.Frames(lo, hi, 1<<40)
	out := make([]wal.Frame, min(len(frames), 3))
	for i := range out {
		if out[i], err = frames[i].Heads(); err != nil {
			return nil, err
		}
	}
	return out, err
}

func (l *Log) SaveState(index uint64, state []byte, _ func(error)) {
	l.States = append(l.States, State{index, state})
}

func (l *Log) LoadState() (uint64, []byte, error) {
	for _, s := range slices.Backward(l.States) {
		if s.Index <= l.LastIndex() {
			return s.Index, s.Bytes, nil
		}
	}
	return 0, nil, nil
}

// AddAborted records an aborted transaction, once.
func (l *Log) AddAborted(a wal.AbortedTransaction) {
	if !slices.Contains(l.aborted, a) {
		l.aborted = append(l.aborted, a)
	}
}

// Reader reads what the log holds now.
func (l *Log) Reader() Reader { return Reader{slices.Clone(l.Entries), slices.Clone(l.aborted)} }

// Reader reads a Log.
type Reader struct {
	frames  []wal.Frame
	aborted []wal.AbortedTransaction
}

func (r Reader) HasAborted() bool { return len(r.aborted) > 0 }

func (r Reader) Aborted(from, to int64) (found []wal.AbortedTransaction) {
	for _, a := range r.aborted {
		if a.LastOffset >= from && a.FirstOffset < to {
			found = append(found, a)
		}
	}
	slices.SortFunc(found, func(a, b wal.AbortedTransaction) int { return int(a.FirstOffset - b.FirstOffset) })
	return found
}

func (r Reader) Batches() []record.Batch {
	var out []record.Batch
	for _, f := range r.frames {
		if f.Kind() == wal.KindRecords {
			for rest := f.Payload(); len(rest) > 0; {
				b, after, err := f.NextBatch(rest)
				if err != nil {
					break
				}
				out, rest = append(out, b), after
			}
		}
	}
	return out
}

func (r Reader) Read(offset, limit int64, maxBytes int, atLeastOne bool) (chunks [][]byte, bytes int, release func(), err error) {
	for _, b := range r.Batches() {
		if b.LastOffset() < offset {
			continue
		}
		if b.LastOffset() >= limit || bytes+len(b) > maxBytes && !(atLeastOne && bytes == 0) {
			break
		}
		chunks, bytes = append(chunks, b), bytes+len(b)
	}
	return chunks, bytes, func() {}, nil
}

func (r Reader) ForTime(ts, from, limit int64) (offset, timestamp int64, ok bool, err error) {
	for _, b := range r.Batches() {
		for rec, err := range b.Records() {
			if err == nil && rec.Offset >= from && rec.Offset < limit && rec.Timestamp >= ts {
				return rec.Offset, rec.Timestamp, true, nil
			}
		}
	}
	return -1, -1, false, nil
}

func (r Reader) MaxTimestamp(from, limit int64) (offset, timestamp int64, ok bool, err error) {
	timestamp = -1
	for _, b := range r.Batches() {
		for rec, err := range b.Records() {
			if err == nil && rec.Offset >= from && rec.Offset < limit && rec.Timestamp > timestamp {
				offset, timestamp, ok = rec.Offset, rec.Timestamp, true
			}
		}
	}
	return offset, timestamp, ok, nil
}

func (r Reader) TermAt(offset int64) uint64 {
	for _, f := range r.frames {
		if f.BaseOffset() <= offset && offset < f.NextOffset() {
			return f.Term()
		}
	}
	return 0
}

func (r Reader) EndOffsetForTerm(term uint64) (found uint64, end int64, ok bool) {
	for _, f := range r.frames {
		if f.Term() <= term {
			found, end, ok = f.Term(), f.NextOffset(), true
		}
	}
	return found, end, ok
}
