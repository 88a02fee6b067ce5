package schedule

import (
	"math"
	"slices"

	"github.com/troupe/troupe/gateway/due"
	"github.com/troupe/troupe/wal/invariants"
)

// Entry is a pending record. Size is the memory of its copy.
type Entry struct {
	due.Position
	Size int
}

// none stands for no offset, and never for no position. They compare after all others.
const none = math.MaxInt64

var never = due.Position{Due: none, Offset: none}

// Schedule holds the pending records of a staging partition. Each one before scanned is either in late, in nearest, or left out. Then
// its position is at least horizon, or a refill has yet to reach it.
type Schedule struct {
	// cursor covers all records that were taken.
	cursor   due.Cursor
	capacity int
	// scanned is the offset up to which the log was read. Until it reaches caughtUp, an unread record may be the next one.
	scanned, caughtUp int64

	late    []Entry // by offset
	nearest heap
	horizon due.Position
	// leftOutFrom is the lowest offset that was left out because of horizon.
	leftOutFrom int64
	refill      *Scan

	pending int64
	// skipped counts the records without a due time, of which the first is at skippedFrom.
	skipped, skippedFrom int64

	// release is set if the schedule has only the held records of one key (hold.go).
	release *release
}

// New returns the schedule of a partition whose committed records reach from logStart to end. It keeps at most capacity of them, at
// least 4, apart from a few late ones.
func New(c due.Cursor, logStart, end int64, capacity int) *Schedule {
	c.Start, c.End = min(c.Start, end), min(c.End, end) // a log that was rewound gives those offsets to new records
	c.Holds = slices.Clone(c.Holds)
	for i := range c.Holds {
		h := &c.Holds[i]
		h.Start, h.End = min(h.Start, end), min(h.End, end)
	}
	return &Schedule{cursor: c, capacity: capacity, scanned: max(c.Start, logStart), caughtUp: end, horizon: never, leftOutFrom: none,
		skippedFrom: none}
}

// SetCapacity changes how many records are kept.
func (s *Schedule) SetCapacity(capacity int) {
	s.capacity = capacity
	s.trim()
}

// Pending returns how many records were read and not taken. Skipped returns how many were read that have no due time.
func (s *Schedule) Pending() int64 { return s.pending }
func (s *Schedule) Skipped() int64 { return s.skipped }

// Empty reports whether no record is pending, as far as the log had them at the start or was read since.
func (s *Schedule) Empty() bool { return s.pending == 0 && s.scanned >= s.caughtUp }

// Next returns the record that Take would return first once it is due. There is none while the log has to be read to find it.
func (s *Schedule) Next() (_ Entry, found bool) {
	switch {
	case len(s.late) > 0:
		return s.late[0], true
	case len(s.nearest) == 0 || s.scanned < s.caughtUp:
		return Entry{}, false
	}
	return s.nearest[0], s.refill == nil || s.nearest[0].Before(s.refill.floor)
}

// Take removes the next records that are due at now, as long as accept returns true. It returns the cursor that has to be committed with
// them. A record is due when the millisecond of its due time is over, as that may have been rounded down.
func (s *Schedule) Take(now int64, accept func(Entry) bool) (taken []Entry, _ due.Cursor) {
	for e, found := s.Next(); found && e.Due < now && accept(e); e, found = s.Next() {
		invariants.Check(!s.cursor.Delivered(e.Position), "a delayed record is delivered once")
		taken = append(taken, e)
		s.pending--
		if len(s.late) > 0 {
			s.late, s.cursor.End = s.late[1:], e.Offset+1
		} else {
			s.cursor.End, s.cursor.Last = s.scanned, s.nearest.pop().Position
		}
	}
	if len(s.late) == 0 {
		s.late = nil
	}
	if s.release != nil {
		return taken, s.advanceHold()
	}
	if len(taken) > 0 && s.Empty() && s.skipped == 0 && len(s.cursor.Holds) == 0 {
		// Without Last no record is late, so a clock that was ahead does not disturb the order any longer.
		s.cursor = due.Cursor{Start: s.scanned, End: s.scanned}
		s.horizon, s.leftOutFrom, s.refill = never, none, nil
	}
	s.nearest.shrink()
	return taken, s.cursor
}

// Upcoming passes the records in memory that are due before a time to accept, in the order of delivery, until that returns false.
func (s *Schedule) Upcoming(before int64, accept func(Entry) bool) {
	for _, e := range s.late {
		if !accept(e) {
			return
		}
	}
	s.nearest.ascend(before, accept)
}

// Checkpoint returns the offset before which the log is no longer needed once all that was taken is committed, and makes it the Start of
// later cursors. It visits all records in memory.
func (s *Schedule) Checkpoint() int64 {
	if s.release != nil {
		return s.Whole().Checkpoint()
	}
	lowest := min(s.scanned, s.leftOutFrom, s.skippedFrom)
	for _, h := range s.cursor.Holds {
		lowest = min(lowest, h.Start)
	}
	if s.refill != nil {
		lowest = min(lowest, s.refill.From)
	}
	if len(s.late) > 0 {
		lowest = min(lowest, s.late[0].Offset)
	}
	for i := range s.nearest {
		lowest = min(lowest, s.nearest[i].Offset)
	}
	s.cursor.Start = lowest
	return lowest
}
