package streams

import (
	"encoding/binary"
	"fmt"
	"iter"
	"slices"
	"strings"
)

// The first byte of a key says what the entry is. All but the first four are in the changelog with the same key and value, so this is a
// stored format. Numbers have eight bytes, big-endian.
const (
	// tagAlias precedes the alias of a global table's key, which is its value. tagIndexed is the only key of its kind, and has the
	// fingerprint of the Serde for which those entries are complete (aliases.go).
	tagAlias, tagIndexed = "a", "f"
	// tagCluster is the only key of its kind. Its value is the id of the cluster that the checkpoints refer to.
	tagCluster = "b"
	// tagCheckpoint precedes a partition number (restore.go).
	tagCheckpoint = "c"
	// tagHeader is the only key of its kind. Its value is the clocks and then the signature of the step.
	tagHeader = "h"
	// tagData precedes a key of the application.
	tagData = "k"
)

// An index has the tag 't' or 'u', which precedes a time. The step says what follows.
type index int

const (
	byEventTime index = iota
	secondIndex
)

func (i index) key(time int64, rest string) string { return string(rune('t'+i)) + number(time) + rest }
func (i index) end() string                        { return string(rune('t' + i + 1)) }

// number encodes a number so that keys sort by it. Negative ones, which only bounds of ranges are, become 0.
func number(n int64) string {
	var b [8]byte
	binary.BigEndian.PutUint64(b[:], uint64(max(n, 0)))
	return string(b[:])
}

func numberAt[T string | []byte](data T, at int) int64 {
	return int64(binary.BigEndian.Uint64([]byte(data[at : at+8])))
}

// keyRange begins the keys of entries that belong to one key of the application. No other key has it as a prefix.
func keyRange(key string) string {
	return tagData + string(binary.AppendUvarint(nil, uint64(len(key)))) + key
}

// timed is a value after its timestamp. A null value has one byte less than an empty one.
func timed(time int64, value []byte) []byte {
	data := binary.BigEndian.AppendUint64(make([]byte, 0, 9+len(value)), uint64(time))
	if value == nil {
		return data
	}
	return append(append(data, 1), value...)
}

func splitTimed(data []byte) (time int64, value []byte) {
	if len(data) > 8 {
		value = data[9:]
	}
	return numberAt(data, 0), value
}

// state is the state of a step in a task: a Store, and the writes that are not committed yet.
type state struct {
	task      *task
	spec      *storeSpec
	store     Store
	signature string
	dirty     writeBuffer
	// clocks are numbers that only grow, such as the step's stream time. stored is what the Store has, and isNew set if that has none.
	clocks, stored [2]int64
	isNew          bool
	// first has for each index a key before which it is empty.
	first [2]string
	// withheldBefore is the time before which windows end that may have had no result yet, as an earlier run had Final.
	withheldBefore int64
}

// openState returns the state in a store that is restored.
func openState(t *task, spec *storeSpec, store Store) (*state, error) {
	s := &state{task: t, spec: spec, store: store, clocks: [2]int64{-1, -1},
		first: [2]string{byEventTime.key(0, ""), secondIndex.key(0, "")}}
	plain := fmt.Sprintf("%s of %s in %s, %d partitions", spec.kind, spec.name, t.topology.name, t.partitions)
	s.signature = "format 1, " + plain
	if spec.isRepartitioned {
		s.signature = "format 1, repartitioned " + plain
	}
	header, err := store.Get(tagHeader)
	if s.isNew = header == nil; s.isNew || err != nil {
		return s, err
	}
	if err := checkSigner(t.topology.name, spec.topic, header); err != nil {
		return nil, err
	}
	if found := signatureIn(header); found != s.signature && found != "format 1, "+plain {
		return nil, fmt.Errorf("topic %s has the state of another step: got %q, want %q; rename the step, or reset the application",
			spec.topic, found, s.signature)
	}
	for n := range s.clocks {
		s.clocks[n] = numberAt(header, 8*n)
	}
	s.stored = s.clocks
	return s, nil
}

func signatureIn(header []byte) string {
	return string(header[min(len(header), 8*len(state{}.clocks)):])
}

// observe advances a clock to a time, and returns the clock.
func (s *state) observe(clock int, time int64) int64 {
	s.clocks[clock] = max(s.clocks[clock], time)
	return s.clocks[clock]
}

func (s *state) get(key string) []byte {
	if value, buffered := s.dirty.get(key); buffered {
		return value
	}
	value, err := s.store.Get(key)
	s.check(err)
	return value
}

func (s *state) check(err error) {
	if err != nil {
		s.task.stop(fmt.Errorf("reading the state of step %s: %w", s.spec.name, err))
	}
}

// put deletes the key if the value is nil.
func (s *state) put(key string, value []byte) {
	s.dirty.set(key, value)
	s.task.changed = true
}

// delete deletes an entry and the one of an index that was written with it. If they were never committed, they leave no tombstones: a busy
// key would otherwise add two to the changelog with each record, and its scans would pass all of them.
func (s *state) delete(key, indexed string) {
	if buffered, _ := s.dirty.get(key); buffered != nil {
		stored, err := s.store.Get(key)
		s.check(err)
		if stored == nil {
			s.dirty.forget(key)
			s.dirty.forget(indexed)
			return
		}
	}
	s.put(key, nil)
	s.put(indexed, nil)
}

func (s *state) putIndexed(i index, key string, value []byte) {
	s.first[i] = min(s.first[i], key)
	s.put(key, value)
}

// scan yields the entries with from <= key < to, in order. It reads them in pages, so it may not see writes of the loop.
func (s *state) scan(from, to string) iter.Seq2[string, []byte] {
	return func(yield func(string, []byte) bool) {
		for size := 4; from < to && s.task.err == nil; size = min(4*size, 256) {
			stored, err := s.store.Scan(from, to, size)
			s.check(err)
			end := pageEnd(stored, size, to)
			buffered := s.dirty.scan(from, end, size)
			end = pageEnd(buffered, size, end)
			page := append(buffered, stored...)
			slices.SortStableFunc(page, func(a, b Entry) int { return strings.Compare(a.Key, b.Key) })
			for _, e := range slices.CompactFunc(page, func(a, b Entry) bool { return a.Key == b.Key }) {
				if e.Key < end && e.Value != nil && (s.task.err != nil || !yield(e.Key, e.Value)) {
					return
				}
			}
			from = end
		}
	}
}

// pageEnd returns the key before which a page is complete.
func pageEnd(page []Entry, size int, to string) string {
	if len(page) < size {
		return to
	}
	return page[len(page)-1].Key + "\x00"
}

// sweep deletes and visits the entries of an index up to a time, in order, as far as the task's budget allows.
func (s *state) sweep(i index, upTo int64, visit func(time int64, rest string, value []byte)) {
	from := s.first[i]
	if !isDue(from, upTo) {
		return
	}
	s.first[i] = i.end()
	for key, value := range s.scan(from, i.end()) {
		if !isDue(key, upTo) || s.task.budget <= 0 || s.first[i] < key { // the last if a visit has added an earlier entry
			s.first[i] = min(s.first[i], key)
			break
		}
		if now, buffered := s.dirty.get(key); buffered && now == nil { // a visit has deleted it
			continue
		}
		s.task.watchdog.begin(s.task, nil)
		s.put(key, nil)
		visit(numberAt(key, 1), key[9:], value)
		s.task.spend()
	}
	s.task.unsettled = s.task.unsettled || isDue(s.first[i], upTo)
}

// isDue reports whether a key of an index is not its end, and has a time up to the given one.
func isDue(key string, upTo int64) bool { return len(key) > 1 && numberAt(key, 1) <= upTo }

// changes returns what is to be committed.
func (s *state) changes() []Entry {
	if s.isNew || s.clocks != s.stored {
		var header []byte
		for _, clock := range s.clocks {
			header = binary.BigEndian.AppendUint64(header, uint64(clock))
		}
		s.dirty.set(tagHeader, append(header, s.signature...))
	}
	return s.dirty.all()
}

// apply writes committed changes to the store.
func (s *state) apply(entries []Entry) error {
	s.dirty.clear()
	s.stored, s.isNew = s.clocks, false
	if err := s.store.Write(entries); err != nil {
		return fmt.Errorf("writing the state of step %s: %w", s.spec.name, err)
	}
	return nil
}
