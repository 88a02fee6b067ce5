package schedule

import (
	"slices"

	"github.com/troupe/troupe/gateway/due"
)

// release says whose records a schedule has: those of the hold with an index in the cursor of whole, which stands still meanwhile.
type release struct {
	whole *Schedule
	index int
	ended bool
}

// Whole returns the schedule of all keys, which is s unless that comes from Release.
func (s *Schedule) Whole() *Schedule {
	if s.release != nil {
		return s.release.whole
	}
	return s
}

// Holds returns the keys that are held back.
func (s *Schedule) Holds() []due.Hold { return s.Whole().cursor.Holds }

// editHold returns a hold that can be changed without an effect on the cursors that Take has returned.
func (s *Schedule) editHold(index int) *due.Hold {
	s.cursor.Holds = slices.Clone(s.cursor.Holds)
	return &s.cursor.Holds[index]
}

// Pass is called by Take's accept. If it returns true, the record's key is held: the record is to be accepted, and not delivered.
func (s *Schedule) Pass(key []byte, e Entry) bool {
	i := s.cursor.FindHold(key, e.Offset)
	if i >= 0 && e.Offset < s.cursor.Holds[i].Start {
		s.editHold(i).Start = e.Offset
	}
	return i >= 0
}

// Hold is called by Take's accept for a record that the target rejects, and returns its result. That is false if there are limit holds
// already, and in a release, which ends.
func (s *Schedule) Hold(key []byte, e Entry, limit int) bool {
	if r := s.release; r != nil {
		r.whole.editHold(r.index).Rejected, r.ended = e.Offset, true
		return false
	}
	c := &s.cursor
	if len(c.Holds) >= limit {
		return false
	}
	h := due.Hold{Key: due.KeyOf(key, e.Offset), Rejected: e.Offset, Start: e.Offset, End: c.End, Last: c.Last}
	c.Holds = append(slices.Clip(c.Holds), h)
	return true
}

// Release returns a schedule of the records behind a hold, to be used in the place of s until it has Ended. It needs a Take when it is
// Empty, too.
func (s *Schedule) Release(index int, logStart int64) *Schedule {
	one := New(s.cursor.Holds[index].Cursor(), logStart, s.cursor.End, s.capacity)
	one.release = &release{whole: s, index: index}
	return one
}

// Releases reports whether s comes from Release. Ended reports whether its last Take has lifted the hold, or met a rejected record.
func (s *Schedule) Releases() bool { return s.release != nil }
func (s *Schedule) Ended() bool    { return s.release != nil && s.release.ended }

// Covers reports whether a scan has to pass a record to Add.
func (s *Schedule) Covers(key []byte, p due.Position) bool {
	r := s.release
	return r == nil || r.whole.cursor.Delivered(p) && r.whole.cursor.FindHold(key, p.Offset) == r.index
}

// advanceHold enters what a release has taken into the cursor of all keys, and returns that.
func (s *Schedule) advanceHold() due.Cursor {
	r, c := s.release, &s.release.whole.cursor
	h := r.whole.editHold(r.index)
	h.End, h.Last = s.cursor.End, s.cursor.Last
	if s.Empty() {
		c.Holds, r.ended = slices.Delete(c.Holds, r.index, r.index+1), true
	}
	return *c
}
