package streams

import (
	"cmp"
	"fmt"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// Before it joins, an instance checks its topology against the offsets of all tasks. So a change is rejected while the instances with
// the former topology still run, and before anything is committed. A task repeats the checks when it starts, with those that need its
// state.
//
// Other instances may commit meanwhile, and a transaction ends in its partitions at different moments. So the checks first gather what
// might contradict the offsets, and then compare that with stable offsets that are newer.

// groupOffsets has -1 for a partition without an offset, and lacks those whose offsets are in an open transaction.
type groupOffsets map[client.TopicPartition]clientinternal.Offset

// stateOfTask names the partition of a changelog.
type stateOfTask struct {
	spec      *storeSpec
	partition int32
}

func (s *session) partitionsOfSources() iter.Seq2[*source, client.TopicPartition] {
	return func(yield func(*source, client.TopicPartition) bool) {
		for _, in := range s.topology.sources {
			for partition := range int32(len(s.topics[in.topic].Partitions)) {
				if !yield(in, client.TopicPartition{Topic: in.topic, Partition: partition}) {
					return
				}
			}
		}
	}
}

func (s *session) preflight(group client.GroupInfo) error {
	offsets := groupOffsets{}
	for _, tp := range s.partitionsOfSources() {
		offsets[tp] = clientinternal.Offset{Offset: -1}
		if offset, found := group.Committed[tp]; found {
			offsets[tp] = clientinternal.Offset{Offset: offset, Metadata: group.Metadata[tp]}
		}
	}
	unlisted, err := s.findUnlistedState(offsets)
	if err == nil && len(group.Members) == 0 { // otherwise no tool can have set offsets since the first member has checked them
		s.stateOffsets, err = s.readStateOffsets(offsets)
	}
	if err == nil && len(unlisted)+len(s.stateOffsets) > 0 {
		offsets, err = s.awaitStable(slices.Collect(maps.Keys(offsets)))
	}
	if err != nil {
		return err
	}
	s.noteFeeding(offsets)
	s.setGroupOffsets(group)
	s.firstOffsets = group.Committed
	for t := range s.allTasks(offsets) {
		if err := s.checkAhead(t, unlisted, len(group.Members) > 0); err != nil {
			return err
		}
	}
	err = cmp.Or(s.checkGroup(), s.checkRewinding(offsets, s.stateOffsets))
	s.groupOffsets, s.checkedRoute, s.isChecked = nil, map[string]bool{}, true
	return err
}

// allTasks yields a task that never runs for each one whose offsets are stable.
func (s *session) allTasks(offsets groupOffsets) iter.Seq[*ownedTask] {
	return func(yield func(*ownedTask) bool) {
		for _, p := range s.parts {
			for partition := range s.partitions[p] {
				if t := s.newOwnedTask(p, partition); t.resume(offsets) && !yield(t) {
					return
				}
			}
		}
	}
}

// checkAhead makes the checks of a task that need no state. Other keys are always rejected beside instances that run. Otherwise the
// task finds out whether its state has any.
func (s *session) checkAhead(t *ownedTask, unlisted map[stateOfTask]bool, othersRun bool) error {
	if err := cmp.Or(s.checkRoute(t), t.checkNewRepartitionedTable(), t.checkLaterKeys()); err != nil {
		return err
	}
	for _, spec := range t.part.stores {
		if !t.before.hasOffsets || t.before.isKnown {
			if err := s.checkState(t, spec, !t.before.lists(spec) && !unlisted[stateOfTask{spec, t.partition}]); err != nil {
				return err
			}
		}
		if err := s.checkBypass(t, spec); err != nil {
			return err
		}
		if othersRun && !spec.isEmpty && t.noteFingerprint(spec) {
			return fmt.Errorf("the keys of step %s are encoded otherwise than in the instances that run: %s", spec.name, keysRemedy)
		}
	}
	return nil
}

// findUnlistedState returns the state that exists although its task's last commit does not list the step.
func (s *session) findUnlistedState(offsets groupOffsets) (map[stateOfTask]bool, error) {
	found, ends := map[stateOfTask]bool{}, map[*storeSpec]map[int32]client.OffsetResult{}
	for t := range s.allTasks(offsets) {
		for _, spec := range t.part.stores {
			if t.before.lists(spec) || t.before.hasOffsets && !t.before.isKnown {
				continue
			}
			var err error
			if ends[spec] == nil {
				ends[spec], err = client.ListOffsets(s.base, s.app.client, spec.topic, client.Latest())
			}
			if err == nil && ends[spec][t.partition].Offset > 0 {
				err = s.lookForState(stateOfTask{spec, t.partition}, found)
			}
			if err != nil {
				return nil, sendError{err}
			}
		}
	}
	for _, spec := range s.topology.stores {
		if slices.ContainsFunc(slices.Collect(maps.Keys(found)), func(of stateOfTask) bool { return of.spec == spec }) {
			if err := checkOwner(s.base, s.app.client, s.topology.name, spec.topic); err != nil {
				return nil, err
			}
		}
	}
	return found, nil
}

// lookForState reads, since offsets don't tell records from aborted ones.
func (s *session) lookForState(of stateOfTask, found map[stateOfTask]bool) error {
	for _, err := range s.app.client.Consumer(of.spec.topic, client.Partitions(of.partition), client.ReadCommitted(), client.UntilEnd(),
		client.EndAtOpenTransactions()).Messages(s.base) {
		found[of] = true
		return err
	}
	return nil
}

// stableAttempts is how often unstable offsets are requested. Those of a busy instance are stable most of the time, and those of a
// killed one are left to the task's next owner.
const stableAttempts = 20

func (s *session) awaitStable(partitions []client.TopicPartition) (groupOffsets, error) {
	offsets := groupOffsets{}
	for attempt := 1; ; attempt++ {
		stable, err := clientinternal.StableOffsets(s.base, s.app.client, s.topology.name, partitions...)
		if err != nil {
			return nil, sendError{err}
		}
		maps.Copy(offsets, stable)
		partitions = slices.DeleteFunc(partitions, func(tp client.TopicPartition) bool { _, found := stable[tp]; return found })
		if len(partitions) == 0 || attempt == stableAttempts {
			return offsets, nil
		}
		time.Sleep(tick / 3)
	}
}
