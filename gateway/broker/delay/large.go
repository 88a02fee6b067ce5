package delay

import (
	"time"

	"github.com/troupe/troupe/gateway/broker/delay/schedule"
	"github.com/troupe/troupe/wal/record"
)

// A record that exceeds its scheduler's part of maxCopyBytes is not read ahead. It gets a round of its own, and is read for each attempt
// of that round, within maxLargeBytes. So a partition whose target rejects records holds nothing that others wait for.

// readLarge returns the copy of a large record. If it returns neither that nor an error, it has arranged for another step.
func (s *scheduler) readLarge(log stagedLog, e schedule.Entry, now time.Time) (found *record.Record, _ error) {
	if s.sending.Reserve(2*e.Size) != nil { // the batch, and the copy that an append gets
		return nil, nil
	}
	next, _, err := log.visit(e.Offset, leastRead, func(one *record.Record) int64 {
		if one.Offset == e.Offset {
			found = new(copyOf(one))
		}
		return enough
	})
	switch {
	case found != nil:
		return found, nil
	case err == nil && next == e.Offset:
		s.await(log, next, now)
		return nil, nil
	case err == nil:
		err = errGone(e.Offset)
	}
	s.forget()
	return nil, err
}

// nextLarge returns the record of the next attempt if it is large, or else nil.
func (s *scheduler) nextLarge() *schedule.Entry {
	if s.round != nil {
		return s.round.large
	}
	if e, found := s.schedule.Next(); found && s.copies.isLarge(e) {
		return &e
	}
	return nil
}
