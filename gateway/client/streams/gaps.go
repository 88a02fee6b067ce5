package streams

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe/troupe/gateway/client"
)

// A gap is input that was deleted before it was processed, usually by retention. The results lack it for good, so Run fails. If it left
// it at that, the application would fail at each start. So, as a member of the SDK does, it first commits the start of the log in all its
// partitions with a gap, and its error lists them.

// hasGaps reports whether it is time for skipGaps: an input has stopped at a gap, and all tasks can commit.
func (s *session) hasGaps() bool {
	return s.metGap && !slices.ContainsFunc(s.tasks, func(t *ownedTask) bool { return t.phase != running })
}

// skipGaps returns the error with which the session ends.
func (s *session) skipGaps() error {
	if err := s.commit(); err != nil {
		return err
	}
	var lost []string
	starts := map[string]map[int32]client.OffsetResult{}
	for _, t := range s.tasks {
		for _, in := range t.inputs {
			if starts[in.Topic] == nil {
				// Partitions that don't respond are left to a later Run, unless their gap is known.
				starts[in.Topic], _ = client.ListOffsets(s.base, s.app.client, in.Topic, client.Earliest())
			}
			from, start := in.position(), max(starts[in.Topic][in.Partition].Offset, in.gapEnd)
			if in.hasOffset && from < start {
				lost = append(lost, fmt.Sprintf("offsets %d to %d of %v", from, start-1, in.TopicPartition))
				s.count(EventLost, in.Topic, start-from)
				in.skipTo(start)
			}
		}
	}
	if lost == nil {
		return sendError{errors.New("a partition with deleted input has moved to another instance")}
	}
	// An instance that was replaced may find what its successor has processed and deleted. Its commit is rejected.
	if err := s.commit(); err != nil && !errors.Is(err, client.ErrOutcomeUnknown) && !errors.Is(err, client.ErrTimedOut) {
		return err
	}
	return fmt.Errorf("%s were deleted before they were processed, so the results lack them; the application continues at the start of "+
		"the log when it is run again: %w", strings.Join(lost, ", "), client.ErrOffsetOutOfRange)
}

// skipTo gives up what the input has before an offset. It is only committed afterwards.
func (in *input) skipTo(offset int64) {
	in.next, in.queue, in.channels = offset, nil, nil
}
