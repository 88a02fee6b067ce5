package delay

import (
	"time"

	"github.com/troupe/troupe/wal/record"
)

// A record that exceeds its scheduler's part of maxCopyBytes is not read ahead. It gets a round of its own, and is read for each attempt
// of that round, within maxLargeBytes. So a partition whose target rejects records holds nothing that others wait for.

// readLarge gives a large round its record. If it returns false without an error, it has arranged for another step.
func (s *scheduler) readLarge(log stagedLog, now time.Time) (found bool, _ error) {
	r := s.round
	if s.sending.Reserve(2*r.large.Size) != nil { // the batch, and the copy that an append gets
		return false, nil
	}
	var tooLarge error
	next, _, err := log.visit(r.large.Offset, leastRead, func(one *record.Record) int64 {
		found, tooLarge = one.Offset == r.large.Offset, r.target.checkSize(one)
		if found && tooLarge == nil {
			r.batches = map[int32][]record.Record{r.target.partitionOf(s.id.Partition, one.Key): {copyOf(one)}}
		}
		return enough
	})
	switch {
	case found:
		return true, tooLarge
	case err == nil && next == r.large.Offset:
		s.await(log, next, now)
		return false, nil
	case err == nil:
		err = errGone(r.large.Offset)
	}
	s.forget()
	return false, err
}
