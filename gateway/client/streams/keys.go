package streams

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/client/serde"
)

// State and partitions go by the bytes of a key. So a key is missed if its Serde or schema has changed, or if its producer has another
// partitioner.

const misplacedRemedy = "have all producers use murmur2 (in librdkafka, partitioner=murmur2_random) for new topics, or repartition " +
	"every side: streams with Repartition, and tables with RepartitionedTableFrom, and reset the application"

// ErrMisplaced is the error of a query for a key that any instance may have, since the step's input was not partitioned by murmur2.
var ErrMisplaced = errors.New("the step has keys that are not in the partition that murmur2 chooses: " + misplacedRemedy)

func (t *task) isMisplaced(key []byte) bool {
	return model.Misplaced(key, t.partition, int(t.partitions))
}

func (t *task) checkPlace(step string, key []byte) {
	isMisplaced := t.isMisplaced(key)
	t.hasMisplaced = t.hasMisplaced || isMisplaced
	if t.hasMisplaced {
		t.noteSuspect(isMisplaced)
	}
	if isMisplaced {
		t.drop(EventMisplaced, step, "a record is not in the partition that murmur2 chooses for its key, so Locate misses it, and so "+
			"does a join unless all sides have its partitioner and key schema: "+misplacedRemedy)
	}
}

// keyFormat is a codec of keys without their type.
type keyFormat interface {
	// recode returns the bytes that a stored key would have now.
	recode(ctx context.Context, stored string) (string, error)
	// fingerprint returns a hash of the encoded zero key, or "" if there is none.
	fingerprint(ctx context.Context) string
}

func (c *codec[T]) recode(ctx context.Context, stored string) (string, error) {
	var data []byte
	err := protect(func() error {
		key, err := c.serde.Decode(ctx, c.field, []byte(stored))
		if err == nil {
			data, err = c.serde.Encode(ctx, c.field, key)
		}
		return err
	})
	return string(data), err
}

func (c *codec[T]) fingerprint(ctx context.Context) string {
	if data := c.encodeOrNil(ctx, *new(T)); data != nil {
		return shortHash(data)
	}
	return ""
}

func (c *codec[T]) encodeOrNil(ctx context.Context, key T) (data []byte) {
	if protect(func() (err error) { data, err = c.serde.Encode(ctx, c.field, key); return err }) != nil {
		return nil
	}
	return data
}

// storedKeys yields the application's key of each entry that has one, and the entry's.
func (s *state) storedKeys() iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for entry := range s.scan(tagData, secondIndex.end()) {
			key, isData := strings.CutPrefix(entry, tagData)
			switch {
			case s.spec.hasRanges && !isData:
				return
			case s.spec.hasRanges:
				size, at := binary.Uvarint([]byte(key))
				if at <= 0 || size > uint64(len(key)-at) {
					continue
				}
				key = key[at:][:size]
			case entry == withheldKey:
				continue
			case !isData:
				key = entry[9:]
			}
			if !yield(key, entry) {
				return
			}
		}
	}
}

// keysToCheck is how many stored keys a task looks at when it starts, unless it finds none of them again, or one has an alias.
const keysToCheck = 1000

const keysRemedy = "use the former Serde and schema for its keys, rename the step to begin without state, or reset the application"

// noteFingerprint adds that of a step's keys to the task's commits, and reports whether the last commit had another.
func (t *ownedTask) noteFingerprint(spec *storeSpec) (changed bool) {
	fingerprint, prefix := spec.keys.fingerprint(t.base), stepHash(spec)+":"
	if fingerprint == "" {
		return false
	}
	t.fingerprints = append(t.fingerprints, prefix+fingerprint)
	return !slices.Contains(t.before.fields, prefix+fingerprint) &&
		slices.ContainsFunc(t.before.fields, func(field string) bool { return strings.HasPrefix(field, prefix) })
}

// checkLaterKeys keeps a task from repartitioning by other bytes while the next one is restoring. Those records would stay in the wrong
// partitions after a return to the former Serde.
func (t *ownedTask) checkLaterKeys() error {
	hasRun := slices.ContainsFunc(t.inputs, func(in *input) bool { return in.next > 0 })
	for _, spec := range t.topology.stores {
		feeds := func(to *source) bool { return t.part.writes(to) && to.root() == spec.source.root() }
		if spec.source != nil && !spec.isEmpty && slices.ContainsFunc(t.part.route, feeds) && t.noteFingerprint(spec) && hasRun {
			return fmt.Errorf("the keys of step %s are encoded otherwise than before, so they would move: %s", spec.name, keysRemedy)
		}
	}
	return nil
}

// checkKeys rejects state in which no key would be found again, or of which a key would go to another task. The fingerprint is for Serdes
// such as String, which accept and reproduce the bytes of any other.
func (s *session) checkKeys(t *ownedTask, state *state) error {
	spec, changed := state.spec, t.noteFingerprint(state.spec)
	found, invalid, aliases := 0, 0, map[string][]string{}
	for key, entry := range state.storedKeys() {
		switch now, err := spec.keys.recode(s.base, key); {
		case err != nil && !errors.Is(err, serde.ErrInvalid):
			return fmt.Errorf("checking the keys of step %s: %w; if their type has changed, reset the application", spec.name, err)
		case err != nil || changed:
			invalid++
		case now == key:
			found++
		case len(t.part.inputs()) < len(t.part.sources) && !t.isMisplaced([]byte(key)) && t.isMisplaced([]byte(now)):
			return errAlias(spec, now)
		default:
			aliases[now] = append(aliases[now], entry)
		}
		if t.isMisplaced([]byte(key)) {
			t.hasMisplaced = t.hasMisplaced || spec.kind != processorKind || !t.before.hasTraits // a Processor may store any key
			s.app.noteMisplaced(spec.name)
		}
		if changed || found > 0 && found+invalid >= keysToCheck && len(aliases) == 0 {
			break
		}
	}
	switch {
	case invalid+len(aliases) > 0 && found == 0:
		return fmt.Errorf("the keys of step %s in partition %d are encoded otherwise than in its state, so none would be found: %s",
			spec.name, t.partition, keysRemedy)
	case invalid > 0:
		s.lossLog.Warn("some keys in the state of a step can't be decoded, and are not found: "+keysRemedy, "step", spec.name,
			"partition", t.partition)
	}
	if len(aliases) > 0 {
		t.aliased[spec.name] = &aliasedStore{state.store, spec, aliases}
	}
	return t.err
}

// checkGlobalKeys is called for a lookup without a result, and looks at the table's first rows once. Its producers choose the bytes, so
// foreign keys are no reason to stop while any row can be found. Those of a former schema all come first, so it looks on until it has one.
func (t *task) checkGlobalKeys(spec *storeSpec) error {
	const page = 100
	const remedy = "use the Serde and schema of its producers"
	checked := Event{"keys", spec.name}
	if t.warned[checked] {
		return nil
	}
	seen, foreign := 0, 0
	for from := tagData; seen == foreign; {
		rows, _ := t.globals[spec.index].Scan(from, string(tagData[0]+1), page) // lookups report errors of the store
		if len(rows) == 0 {
			break
		}
		for _, row := range rows {
			now, err := spec.keys.recode(t.ctx, row.Key[len(tagData):])
			if errors.Is(err, serde.ErrInvalid) || err == nil && tagData+now != row.Key {
				foreign++
			}
		}
		seen, from = seen+len(rows), rows[len(rows)-1].Key+"\x00"
	}
	if foreign > 0 && foreign == seen {
		return unavailable{fmt.Errorf("the keys of topic %s are encoded otherwise, so lookups would miss its rows: %s", spec.topic, remedy)}
	}
	t.warned[checked] = seen > 0
	if foreign > 0 {
		t.count(EventMisplaced, spec.name, 1)
		t.lossLog.Warn("lookups may miss rows of a global table, as some of its keys are encoded otherwise: "+remedy, "step", spec.name)
	}
	return nil
}
