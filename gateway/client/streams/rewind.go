package streams

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// A tool that moves a group's offsets back leaves the state as it is, so records would count twice. It also erases the offsets' metadata,
// and the state may be that of other tasks, behind a repartition topic. So each commit also writes to a compacted topic how much of each
// input partition the state has. That topic is read only if an offset is missing or was set from outside.
//
// A record has the key "TOPIC/PARTITION", and the value "OFFSET FURTHEST HASH...": the committed offset, the one after the last processed
// record, and a hash for each step that has counted the records. It covers the ids of the input and the changelog, so a record says
// nothing once either was created again. This is a stored format.

const stateOffsetsSuffix = "-state-offsets"

var stateOffsetsConfigs = map[string]string{"cleanup.policy": "compact", "segment.bytes": "8388608"}

// stateOffsetsTopic returns "" if no step would count a record twice.
func (t *Topology) stateOffsetsTopic() string {
	if slices.ContainsFunc(t.sources, func(s *source) bool { return len(s.accumulators()) > 0 }) {
		return t.name + stateOffsetsSuffix
	}
	return ""
}

func stateOffsetKey(tp client.TopicPartition) string { return fmt.Sprint(tp.Topic, "/", tp.Partition) }

func (l *layout) accumulatorHash(in *source, spec *storeSpec) string {
	input, changelog := l.topics[in.topic].ID, l.topics[spec.topic].ID
	return shortHash(slices.Concat(input[:], changelog[:], []byte(spec.name)))
}

// accumulatorHashes returns the hashes in a source's records.
func (l *layout) accumulatorHashes(in *source) (hashes []string) {
	for _, spec := range in.accumulators() {
		hashes = append(hashes, l.accumulatorHash(in, spec))
	}
	return hashes
}

// logStateOffsets adds the offsets that have changed to the task's commit.
func (t *ownedTask) logStateOffsets() {
	for _, in := range t.inputs {
		if in.accumulators == "" {
			continue
		}
		if value := fmt.Sprint(in.position(), " ", in.furthest(), " ", in.accumulators); value != in.stateOffset {
			in.stateOffset = value
			t.publish(client.Message{Topic: t.topology.name + stateOffsetsSuffix, Time: t.now,
				Key: []byte(stateOffsetKey(in.TopicPartition)), Value: []byte(value)}, false)
		}
	}
}

// mayBeRewound reports whether no task has left the offset as it is. Without transactions, state may be ahead of the first commit.
func (s *session) mayBeRewound(in *source, o clientinternal.Offset) bool {
	return (isSetFromOutside(o) || o.Offset < 0 && !s.atLeastOnce) && len(in.accumulators()) > 0
}

// readStateOffsets returns the fields of the latest record of each key, or nothing if no offset needs them.
func (s *session) readStateOffsets(offsets groupOffsets) (map[string][]string, error) {
	isNeeded := false
	for in, tp := range s.partitionsOfSources() {
		isNeeded = isNeeded || s.mayBeRewound(in, offsets[tp])
	}
	if !isNeeded {
		return nil, nil
	}
	latest := map[string][]string{}
	for m, err := range s.app.client.Consumer(s.topology.stateOffsetsTopic(), client.ReadCommitted(), client.UntilEnd()).Messages(s.base) {
		if err != nil {
			return nil, sendError{err}
		}
		latest[string(m.Key)] = strings.Fields(string(m.Value))
	}
	return latest, s.base.Err()
}

// checkRewinding rejects offsets that are before those of the state.
func (s *session) checkRewinding(offsets groupOffsets, stateOffsets map[string][]string) error {
	var rewound, former []string
	canUndo := true
	for in, tp := range s.partitionsOfSources() {
		o, isStable := offsets[tp]
		fields := stateOffsets[stateOffsetKey(tp)]
		if !isStable || !s.mayBeRewound(in, o) || len(fields) < 3 {
			continue
		}
		hasCounted := slices.ContainsFunc(s.accumulatorHashes(in), func(hash string) bool { return slices.Contains(fields[2:], hash) })
		if furthest, err := strconv.ParseInt(fields[1], 10, 64); err == nil && hasCounted && max(o.Offset, 0) < furthest {
			rewound, former = append(rewound, tp.String()), append(former, fmt.Sprintf("%s,%d,%d", tp.Topic, tp.Partition, furthest))
			canUndo = canUndo && fields[0] == fields[1]
		}
	}
	if rewound == nil {
		return nil
	}
	remedy := "reset the application with streams.Reset to process its inputs again"
	if canUndo {
		remedy += ", or set these offsets, a line each for `troupe group reset --from-file`, after which it runs, and can then be reset " +
			"with `troupe streams reset`: " + strings.Join(former, " ")
	}
	return fmt.Errorf("the offsets of group %s were deleted or set back in %s, so records would count twice in the state: %s",
		s.topology.name, strings.Join(rewound, ", "), remedy)
}

// warnOfUnknownRewinding reports offsets that were set from outside, if there is state whose offsets are not recorded: that of an
// earlier release, or a copy.
func (s *session) warnOfUnknownRewinding(t *ownedTask, spec *storeSpec) {
	for _, in := range t.inputs {
		if !isSetFromOutside(t.before.offsets[in.TopicPartition]) || !slices.Contains(in.source.accumulators(), spec) {
			continue
		}
		fields := s.stateOffsets[stateOffsetKey(in.TopicPartition)]
		if s.stateOffsets != nil && !slices.Contains(fields, s.accumulatorHash(in.source, spec)) {
			s.lossLog.Warn("offsets were set from outside, and it is not known which records the state has: if they were set back, "+
				"reset the application, since records count twice", "step", spec.name, "input", in.TopicPartition)
		}
	}
}
