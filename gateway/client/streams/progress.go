package streams

import (
	"fmt"
	"hash/crc32"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/clientinternal"
)

// A task commits its progress as the metadata of each offset. This is a stored format, of which every release ignores the fields that
// it does not know. Steps have hashes instead of names, since metadata is limited to 4,096 bytes.
//
//	streams/1   the format
//	TIME        the task's stream time
//	HASH        a step of the task that has state
//	/HASH       such a step together with its kind
//	HASH:HASH   a step, and the fingerprint of its keys (keys.go)
//	STEP=HASH   a repartition topic of the task's route, with a hash of the topic's id
//	~HASH       a step with state that the input feeds through a repartition topic, or whose changelog a reset deletes
//	<HASH       such a step that was the task's own, and so may return to it
//	^HASH       a step whose repartition topic a reset deletes
//	@TRAITS     a letter for each trait of the input. Release 0.9.0 writes neither this field nor those with /, ~, < and ^
//	+LEADS      the last field: the records after the offset that are processed (done.go)
const (
	progressFormat = "streams/1"
	kindPrefix     = "/"
	fedPrefix      = "~"
	formerPrefix   = "<"
	movedPrefix    = "^"
	traitsPrefix   = "@"
)

// The traits of an input.
const (
	traitRepartition = "r"
	traitTable       = "t"
	traitKeyed       = "k" // source.isKeyed
	traitLookedUp    = "j" // source.isLookedUp
	traitCounted     = "c" // it has records in the topic of state offsets
	traitLoop        = "o" // it is an output, too
	traitMisplaced   = "m" // a step has got keys from it for which murmur2 chooses another partition
	traitAtStart     = "s" // the offset stands for the start of the log, wherever that is
	traitReset       = "z" // a reset has set the offset
)

// progress is what the previous owner of a task has committed.
type progress struct {
	streamTime    int64
	fields, route []string
	offsets       map[client.TopicPartition]clientinternal.Offset
	// hasOffsets is set if any input has an offset, and isKnown if one has such metadata. A tool that sets offsets writes none.
	hasOffsets, isKnown bool
	// hasTraits is set if the metadata has that field, and wasReset if a reset has written it.
	hasTraits, wasReset bool
}

func shortHash(data []byte) string { return strconv.FormatUint(uint64(crc32.ChecksumIEEE(data)), 36) }

func stepHash(spec *storeSpec) string { return shortHash([]byte(spec.name)) }

func kindField(spec *storeSpec) string {
	return kindPrefix + shortHash([]byte(spec.name+" "+spec.kind))
}

func routeField(step string, id clientinternal.TopicID) string { return step + "=" + shortHash(id[:]) }

// fieldsOf returns the fields after the stream time, and false for the metadata of another program.
func fieldsOf(metadata string) (_ []string, isKnown bool) {
	fields := strings.Fields(withoutDone(metadata))
	if len(fields) < 2 || fields[0] != progressFormat {
		return nil, false
	}
	return fields[2:], true
}

func routeOf(fields []string) []string {
	return slices.DeleteFunc(slices.Clone(fields), func(field string) bool { return !strings.Contains(field, "=") })
}

// traitsOf returns the field with an input's traits, or "".
func traitsOf(metadata string) string {
	fields, _ := fieldsOf(metadata)
	if n := slices.IndexFunc(fields, func(field string) bool { return strings.HasPrefix(field, traitsPrefix) }); n >= 0 {
		return fields[n]
	}
	return ""
}

func (t *Topology) traitsOf(s *source) string {
	field := traitsPrefix
	add := func(trait string, holds bool) {
		if holds {
			field += trait
		}
	}
	add(traitRepartition, s.feeder != nil)
	add(traitTable, s.isTable)
	add(traitKeyed, s.isKeyed)
	add(traitLookedUp, s.isLookedUp)
	add(traitCounted, len(s.accumulators()) > 0)
	add(traitLoop, slices.Contains(t.outputs, s.topic))
	return field
}

// isSetFromOutside reports whether an offset exists, and no task has committed it.
func isSetFromOutside(o clientinternal.Offset) bool {
	_, isKnown := fieldsOf(o.Metadata)
	return o.Offset >= 0 && (!isKnown || strings.Contains(traitsOf(o.Metadata), traitReset))
}

// isAtStart reports whether an input begins with its oldest record, so that nothing is lost if the log starts after offset 0.
func isAtStart(o clientinternal.Offset) bool {
	return o.Offset < 0 || o.Offset == 0 && (isSetFromOutside(o) || strings.Contains(traitsOf(o.Metadata), traitAtStart))
}

// maxKinds is the number of steps beyond which their kinds are left out of the metadata, and only compared when a task starts.
const maxKinds = 64

// describe returns the fields for an input that don't change while the task runs.
func (t *ownedTask) describe(in *input) []string {
	var fields []string
	for _, spec := range t.part.stores {
		fields = append(fields, stepHash(spec))
		if len(t.part.stores) <= maxKinds {
			fields = append(fields, kindField(spec))
		}
	}
	for _, spec := range in.source.feeds {
		if slices.Contains(t.part.stores, spec) {
			continue
		}
		fields = append(fields, fedPrefix+stepHash(spec))
		if former := formerPrefix + stepHash(spec); t.before.lists(spec) || slices.Contains(t.before.fields, former) {
			fields = append(fields, former)
		}
	}
	return slices.Concat(fields, t.fingerprints, t.route, []string{t.topology.traitsOf(in.source)})
}

// metadata returns all fields but the last.
func (t *ownedTask) metadata(in *input) string {
	text := progressFormat + " " + strconv.FormatInt(t.streamTime, 10) + " " + in.description
	if t.hasMisplaced && in.source.isKeyed {
		text += traitMisplaced
	}
	if !in.hasOffset {
		text += traitAtStart
	}
	return text
}

// add takes over the offset of one input.
func (p *progress) add(input client.TopicPartition, o clientinternal.Offset) {
	p.offsets[input] = o
	p.hasOffsets = p.hasOffsets || o.Offset >= 0
	fields, isKnown := fieldsOf(o.Metadata)
	if !isKnown {
		return
	}
	if streamTime, err := strconv.ParseInt(strings.Fields(o.Metadata)[1], 10, 64); err == nil {
		p.streamTime, p.fields, p.isKnown = max(p.streamTime, streamTime), append(p.fields, fields...), true
		p.route = append(p.route, routeOf(fields)...)
		traits := traitsOf(o.Metadata)
		p.hasTraits, p.wasReset = p.hasTraits || traits != "", p.wasReset || strings.Contains(traits, traitReset)
	}
}

// lists reports whether the task had a step with state at its last commit.
func (p *progress) lists(spec *storeSpec) bool { return slices.Contains(p.fields, stepHash(spec)) }

func (p *progress) hasKinds() bool {
	return slices.ContainsFunc(p.fields, func(field string) bool { return strings.HasPrefix(field, kindPrefix) })
}

// checkState rejects state that does not belong to the offsets. isNew says that the step's changelog has none for the task. Without
// transactions, state may be ahead of the first commit.
func (s *session) checkState(t *ownedTask, spec *storeSpec, isNew bool) error {
	p, place := &t.before, fmt.Sprintf("step %s in partition %d", spec.name, t.partition)
	switch listed := p.lists(spec); {
	case isNew && listed:
		return errLostState(spec, t.partition)
	case isNew:
		return t.checkNewTable(spec)
	case listed && p.hasKinds() && !slices.Contains(p.fields, kindField(spec)):
		return fmt.Errorf("topic %s has the state of another step than %q; rename the step, or reset the application", spec.topic,
			spec.kind)
	case s.isMovedBehindRepartitioning(t, spec) && s.feeding[spec].isMisplaced:
		return errMisplacedState(spec)
	case p.wasReset && !listed:
		return fmt.Errorf("%s has state from before the reset: delete topic %s, or reset the application with streams.Reset", place,
			spec.topic)
	case s.atLeastOnce, s.isMovedBehindRepartitioning(t, spec):
	case !p.hasOffsets:
		return fmt.Errorf("%s has state, but group %s has no offsets for its inputs, so records would count twice: reset the application, "+
			"or set the group's offsets for %s, to the start of a topic that is new", place, t.topology.name,
			strings.Join(t.part.topics(), " and "))
	case p.isKnown && !listed && !slices.Contains(p.fields, formerPrefix+stepHash(spec)):
		return fmt.Errorf("%s has state, but its inputs were processed without it since: rename the step or delete topic %s to begin "+
			"without state, or reset the application", place, spec.topic)
	}
	return nil
}

func errLostState(spec *storeSpec, partition int32) error {
	return fmt.Errorf("the state of step %s in partition %d is lost, as topic %s was deleted or has lost its first records: reset the "+
		"application, or rename the step to begin without state", spec.name, partition, spec.topic)
}

// checkNewTable rejects a table that would lack the records of its topic before the group's offset.
func (t *ownedTask) checkNewTable(spec *storeSpec) error {
	for _, in := range t.inputs {
		if in.source.table == spec && in.next > 0 {
			return fmt.Errorf("table %s has no state, and would miss the first %d offsets of %v: set the offsets of group %s for "+
				"that topic to 0, or reset the application", spec.name, in.next, in.TopicPartition, t.topology.name)
		}
	}
	return nil
}

// checkNewRepartitionedTable is checkNewTable for the task before a RepartitionedTableFrom, which may continue a TableFrom of its name.
func (t *ownedTask) checkNewRepartitionedTable() error {
	in := t.inputs[0]
	for _, to := range t.part.route {
		wasWritten := slices.Contains(t.before.fields, shortHash([]byte(to.step))) ||
			slices.ContainsFunc(t.before.route, func(field string) bool { return strings.HasPrefix(field, to.step+"=") })
		if to.isTable && to.feeder == in.source && in.next > 0 && t.before.isKnown && !wasWritten {
			return fmt.Errorf("table %s would miss the first %d offsets of %v: reset the application", to.step, in.next, in.TopicPartition)
		}
	}
	return nil
}
