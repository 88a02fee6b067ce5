package streams

import (
	"fmt"
	"slices"
	"strings"
)

// A step's state belongs to the offsets of its task's inputs, which are those of a repartition topic if it has one. When a Repartition is
// added, removed or renamed, or a whole branch returns, only the offsets of the application's inputs say what the state has got.

// feeding is what the last commits of the application's inputs say about a step with state.
type feeding struct {
	// isFed is set if one has fed the step, and isMisplaced if that has had keys for which murmur2 chooses another partition.
	isFed, isMisplaced bool
	// isRecorded is set if one says which steps it has fed, and has not just been reset. route has their repartition steps.
	isRecorded bool
	route      []string
}

func (s *session) noteFeeding(offsets groupOffsets) {
	for in, tp := range s.partitionsOfSources() {
		if in.feeder != nil || isSetFromOutside(offsets[tp]) {
			continue
		}
		fields, _ := fieldsOf(offsets[tp].Metadata)
		traits := traitsOf(offsets[tp].Metadata)
		for _, spec := range in.feeds {
			f := s.feeding[spec]
			if slices.Contains(fields, stepHash(spec)) || slices.Contains(fields, fedPrefix+stepHash(spec)) {
				f.isFed, f.isMisplaced = true, f.isMisplaced || strings.Contains(traits, traitMisplaced)
			}
			for _, field := range routeOf(fields) {
				if step, _, _ := strings.Cut(field, "="); !slices.Contains(f.route, step) {
					f.route = append(f.route, step)
				}
			}
			f.isRecorded = f.isRecorded || traits != ""
			s.feeding[spec] = f
		}
	}
}

// isMovedBehindRepartitioning reports whether a step that reads only new repartition topics gets the same input as before through them.
func (s *session) isMovedBehindRepartitioning(t *ownedTask, spec *storeSpec) bool {
	return !t.before.hasOffsets && len(t.part.inputs()) == 0 && s.feeding[spec].isFed
}

// checkBypass rejects state whose repartition topic was left out of the topology for a while. Its offsets still list the step.
func (s *session) checkBypass(t *ownedTask, spec *storeSpec) error {
	f := s.feeding[spec]
	if !t.before.lists(spec) || f.isFed || !f.isRecorded || len(t.part.inputs()) > 0 {
		return nil
	}
	if slices.ContainsFunc(t.inputs, func(in *input) bool { return in.next > 0 && !slices.Contains(f.route, in.source.step) }) {
		return fmt.Errorf("step %s has state, but its inputs were processed without it since: rename the step, or reset the application",
			spec.name)
	}
	return nil
}

func errMisplacedState(spec *storeSpec) error {
	return fmt.Errorf("step %s has keys in other partitions than its repartition topic sends them to, as its input was not partitioned "+
		"by murmur2: reset the application", spec.name)
}

// checkMovedState looks at the keys of state that has come behind a repartition topic, since release 0.9.0 has not recorded misplaced
// ones. A Processor may store any key, so its keys count only without a record.
func (s *session) checkMovedState(t *ownedTask, state *state) error {
	spec := state.spec
	if state.isNew || !s.isMovedBehindRepartitioning(t, spec) || spec.kind == processorKind && s.feeding[spec].isRecorded {
		return nil
	}
	if err := s.commit(); err != nil { // the search may take longer than a transaction may
		return err
	}
	for key := range state.storedKeys() {
		if t.isMisplaced([]byte(key)) {
			return errMisplacedState(spec)
		}
	}
	return t.err
}
