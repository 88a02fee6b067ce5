package sim

import (
	"maps"
	"slices"
)

// A write to a real database precedes its report, and a fault may come between them. The next owner then finds the record there, and
// is right to skip it. So the report is missing if the instance has died, and late if it was paused or disconnected.

// unreported returns the records that the instance has received, and neither reported nor committed.
func (i *commandInstance) unreported() (records []*inputRecord) {
	if i.stage.command.Output != "" {
		return nil
	}
	i.mu.Lock()
	positions := maps.Clone(i.positions)
	i.mu.Unlock()
	for p, at := range positions {
		records = append(records, i.trial.records.waitingIn(p, max(at.committed, i.trial.timeline.committedOffset(p)), at.received)...)
	}
	return records
}

// addDelayed notes the records that an instance has when it is paused or disconnected, or hangs.
func (s *commandStage) addDelayed(i *commandInstance, records []*inputRecord) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range records {
		s.delayed[r] = append(s.delayed[r], i)
	}
}

// addDoubts notes the records that an instance had when it exited. The next owner may already have committed the delayed ones.
func (s *commandStage) addDoubts(i *commandInstance) {
	records := i.unreported()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range records {
		s.inDoubt[r] = true
	}
	for r, holders := range s.delayed {
		if slices.Contains(holders, i) && !s.flushing.Load() {
			s.inDoubt[r] = true
		}
	}
}

// isInDoubt reports whether a record may be processed although it will never be reported.
func (s *commandStage) isInDoubt(r *inputRecord) bool { return s.wasLeftUnreported(r) && s.maySkip() }

func (s *commandStage) wasLeftUnreported(r *inputRecord) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.inDoubt[r]
}

// mayBeReportedByOther reports whether another instance than i may have processed a record, and still report it.
func (s *commandStage) mayBeReportedByOther(r *inputRecord, i *commandInstance) bool {
	s.mu.Lock()
	delayed := slices.ContainsFunc(s.delayed[r], func(holder *commandInstance) bool { return holder != i })
	s.mu.Unlock()
	return delayed && s.maySkip()
}

// maySkip is false for an application that has processed a record twice, as that does not skip what it has written. Delayed records
// prove nothing: one that keeps its offsets in its database repeats them too.
func (s *commandStage) maySkip() bool {
	_, _, history := s.trial.records.snapshot()
	return findDuplicate(s.withoutDelayed(withoutDeadLetters(history))) == nil
}

func (s *commandStage) withoutDelayed(history []processing) []processing {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(history), func(p processing) bool { return s.delayed[p.record] != nil })
}

func (s *commandStage) inKnownOrder(history []processing) []processing {
	history = slices.DeleteFunc(slices.Clone(history), func(p processing) bool { return p.unreported })
	if s.maySkip() {
		return s.withoutDelayed(history)
	}
	return history
}

// skippedInDoubt returns the records that nobody has reported, and that only the application's database can tell from lost ones.
func (s *commandStage) skippedInDoubt() []*inputRecord {
	_, waiting, history := s.trial.records.snapshot()
	if !s.maySkip() {
		return nil
	}
	return slices.DeleteFunc(waiting, func(r *inputRecord) bool { return !s.wasLeftUnreported(r) || !s.trial.isPassedOver(r, history) })
}
