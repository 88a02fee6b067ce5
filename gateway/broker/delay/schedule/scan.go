package schedule

import (
	"slices"

	"github.com/troupe/troupe/gateway/due"
)

// lateLimit is the number of late records at which a scan ends.
const lateLimit = 10_000

// Scan is a range of offsets to read. The caller passes its committed records to Add or Skip, in order, and then calls Scanned. It may
// stop anywhere, and must not call other methods in between.
type Scan struct {
	From, To int64
	// again is set for a refill. It looks for the records from floor on, since all before are in memory or were taken.
	again bool
	floor due.Position
}

// Tail returns the records up to end that were not read yet. They wait while there are late ones, which bounds those and lets the others
// have their turn.
func (s *Schedule) Tail(end int64) (_ Scan, wanted bool) {
	if s.release != nil {
		end = s.caughtUp
	}
	return Scan{From: s.scanned, To: end}, s.scanned < end && len(s.late) == 0
}

// Refill returns the records that have to be read again, because some were left out and few remain in memory.
func (s *Schedule) Refill() (_ Scan, wanted bool) {
	if s.refill == nil && s.horizon != never && len(s.nearest) <= s.capacity/4 {
		s.refill = &Scan{From: s.leftOutFrom, To: s.scanned, again: true, floor: s.horizon}
		s.horizon, s.leftOutFrom = never, none
	}
	if s.refill == nil {
		return Scan{}, false
	}
	return *s.refill, true
}

// Add notes a record. pending reports that it is new to the schedule and was not delivered. If more is false, the scan has to end after it.
func (s *Schedule) Add(scan Scan, e Entry) (pending, more bool) {
	switch {
	case scan.again:
		if !e.Before(scan.floor) {
			s.keep(e)
		}
		return false, true
	case s.cursor.Delivered(e.Position):
		return false, true
	case s.cursor.Last.Before(e.Position):
		s.keep(e)
	default:
		s.late = append(s.late, e)
	}
	s.pending++
	return true, len(s.late) < lateLimit
}

// Skip notes a record without a due time, such as one from before the topic became a staging topic. It is never delivered, and Checkpoint
// stays before it, so that a wrong config destroys no records.
func (s *Schedule) Skip(scan Scan, offset int64) {
	if !scan.again && s.release == nil {
		s.skipped, s.skippedFrom = s.skipped+1, min(s.skippedFrom, offset)
	}
}

// Scanned ends a scan before the offset next.
func (s *Schedule) Scanned(scan Scan, next int64) {
	switch {
	case !scan.again:
		s.scanned = next
	case next < scan.To:
		s.refill.From = next
	default:
		s.refill = nil
	}
}

func (s *Schedule) keep(e Entry) {
	if !e.Before(s.horizon) {
		s.leftOutFrom = min(s.leftOutFrom, e.Offset)
		return
	}
	s.nearest.push(e)
	s.trim()
}

// trim leaves out the later records if there are too many, so that half of the capacity is free.
func (s *Schedule) trim() {
	if len(s.nearest) <= s.capacity {
		return
	}
	s.nearest.sort()
	kept := s.capacity / 2
	s.horizon = s.nearest[kept].Position
	for _, e := range s.nearest[kept:] {
		s.leftOutFrom = min(s.leftOutFrom, e.Offset)
	}
	s.nearest = slices.Clone(s.nearest[:kept])
}
