package streams

import (
	"context"

	"github.com/troupe/troupe/gateway/client/serde"
)

// Table has the latest value of each key. Its changes can be written to a topic, or turned into a stream.
type Table[K, V any] struct {
	changes Stream[K, V]
	// get returns the value of a key with its time. It is nil for a table of windows.
	get func(*task, K) (V, int64, bool)
	// keys encodes the keys of get.
	keys *codec[K]
	// stored is nil for the result of a join, which has no state of its own.
	stored *keyValues[K, V]
}

// keyValues is a step's state with a value for each key.
type keyValues[K, V any] struct {
	spec   *storeSpec
	keys   codec[K]
	values codec[V]
}

func newKeyValues[K, V any](spec *storeSpec, keys serde.Serde[K], values serde.Serde[V]) *keyValues[K, V] {
	kv := &keyValues[K, V]{spec, keyCodec(keys, spec.topic, spec.name), valueCodec(values, spec.topic, spec.name)}
	spec.keys = &kv.keys
	return kv
}

// load returns the value of an entry. found is false if there is none, or the task has stopped.
func (kv *keyValues[K, V]) load(t *task, entry string) (value V, time int64, found bool) {
	data := t.states[kv.spec.index].get(entry)
	if data == nil {
		return value, 0, false
	}
	time, data = splitTimed(data)
	value, found = kv.values.decode(t, data)
	return value, time, found
}

func (kv *keyValues[K, V]) get(t *task, key K) (value V, time int64, found bool) {
	encoded, ok := kv.keys.encode(t, key)
	if !ok {
		return value, 0, false
	}
	if value, time, found = kv.load(t, tagData+string(encoded)); !found {
		t.checkAlias(kv.spec.name, encoded, false)
	}
	return value, time, found
}

// update stores a change of a table, and passes it on. A null value deletes the key.
func (kv *keyValues[K, V]) update(t *task, entry string, r record[K, V], next *receivers[K, V]) {
	var data []byte
	if !r.deleted {
		var ok bool
		if data, ok = kv.values.encode(t, r.value); !ok {
			return
		}
	}
	s := t.states[kv.spec.index]
	if r.deleted = data == nil; !r.deleted {
		data = timed(r.time, data)
	}
	r.wasAbsent = r.deleted && s.get(entry) == nil
	s.put(entry, data)
	next.send(t, r)
}

func newTable[K, V, A any](s Stream[K, V], name, kind string, values serde.Serde[A]) Table[K, A] {
	kv := newKeyValues(s.topology.addStore(name, kind, s.source), s.keys, values)
	changes := derive(s, kind+" "+name, values)
	s.topology.noteKeyedStep(changes.node, kv.spec, false)
	return Table[K, A]{changes: changes, get: kv.get, keys: &kv.keys, stored: kv}
}

// TableFrom reads a topic as a table, in the order of its offsets. A null value deletes its key, and records without a key are dropped.
func TableFrom[K, V any](t *Topology, name string, topic serde.Topic[K, V]) Table[K, V] {
	from := &source{isTable: true}
	table := ToTable(read(t, topic, from, nil), name)
	from.table = table.stored.spec
	return table
}

// RepartitionedTableFrom is TableFrom for a topic with another partitioner or number of partitions. Its records and tombstones move as
// with Repartition. It continues the state of a TableFrom with its name. If a key has records in two partitions, as after the topic has
// grown, they are in the order of their times only with watermarks.
func RepartitionedTableFrom[K, V any](t *Topology, name string, topic serde.Topic[K, V]) Table[K, V] {
	moved := read(t, topic, &source{isTable: true}, nil).repartition(name)
	moved.source.isTable = true
	table := ToTable(moved, name)
	table.stored.spec.isRepartitioned = true
	return table
}

// ToTable is TableFrom for a stream.
func ToTable[K, V any](s Stream[K, V], name string) Table[K, V] {
	s.needPartitioned(name, true)
	table := newTable(s, name, tableKind, s.values)
	s.each(func(t *task, r record[K, V]) {
		if key, ok := stateKey(t, &table.stored.keys, &r); ok {
			table.stored.update(t, tagData+string(key), r, table.changes.next)
		}
	})
	return table
}

// To writes each change to a topic, and a tombstone for a deleted key.
func (table Table[K, V]) To(topic serde.Topic[K, V]) { table.changes.To(topic) }

// Updates returns the new values of the table, without its deletions.
func (table Table[K, V]) Updates() Stream[K, V] {
	out := table.changes
	out.next = &receivers[K, V]{}
	table.changes.each(func(t *task, r record[K, V]) {
		if !r.deleted {
			out.next.send(t, r)
		}
	})
	return out
}

// Changes returns the new values of a table, and nil for a deleted key.
func Changes[K, V any](table Table[K, V]) Stream[K, *V] {
	out := derive[*V](table.changes, "changes", nil)
	if table.changes.values != nil {
		out.values = serde.Nullable(table.changes.values)
	}
	table.changes.each(func(t *task, r record[K, V]) { out.next.send(t, withValue(r, pointerIf(!r.deleted, r.value))) })
	return out
}

func pointerIf[T any](exists bool, v T) *T {
	if !exists {
		return nil
	}
	return new(v)
}

// Aggregator folds the values of a key into a result of type A, which begins as its zero value.
type Aggregator[K, V, A any] struct {
	Serde serde.Serde[A]
	// Add returns the result with one more value. It may change the one that it gets.
	Add func(ctx context.Context, key K, result A, value V) (A, error)
	// Merge combines the results of two sessions, the earlier one first. Only session windows need it.
	Merge func(ctx context.Context, key K, a, b A) (A, error)

	kind string
	// first replaces Add for the first value, if it is set.
	first func(V) A
}

func (a *Aggregator[K, V, A]) check(t *Topology, step string) {
	if a.kind == "" {
		a.kind = "aggregate"
	}
	if a.Add == nil || a.Serde == nil && a.first == nil {
		t.reject("the Aggregator of step %s needs Serde and Add", step)
	}
}

func (a *Aggregator[K, V, A]) add(t *task, step string, r *record[K, V], result A, exists bool) (A, bool) {
	if !exists && a.first != nil {
		return a.first(r.value), t.err == nil
	}
	ok := t.err == nil && t.try(step, func() (err error) { result, err = a.Add(t.ctx, r.key, result, r.value); return err })
	return result, ok
}

func counter[K, V any]() Aggregator[K, V, int64] {
	return Aggregator[K, V, int64]{kind: "count", Serde: serde.Int64(),
		Add:   func(_ context.Context, _ K, n int64, _ V) (int64, error) { return n + 1, nil },
		Merge: func(_ context.Context, _ K, a, b int64) (int64, error) { return a + b, nil }}
}

func reducer[K, V any](s Stream[K, V], name string, combine func(a, b V) V) Aggregator[K, V, V] {
	if s.values == nil {
		s.needSerdes(name, true)
	}
	f := func(_ context.Context, _ K, a, b V) (V, error) { return combine(a, b), nil }
	return Aggregator[K, V, V]{kind: "reduce", Serde: s.values, Add: f, Merge: f, first: func(v V) V { return v }}
}

// Count counts the records of each key. name is that of the step and its state, as for all steps that have any.
func Count[K, V any](s Stream[K, V], name string) Table[K, int64] {
	return Aggregate(s, name, counter[K, V]())
}

// Reduce combines the values of each key, beginning with the first.
func Reduce[K, V any](s Stream[K, V], name string, combine func(a, b V) V) Table[K, V] {
	return Aggregate(s, name, reducer(s, name, combine))
}

// Aggregate folds the values of each key. It drops records with a null key or value. A null result deletes the key.
func Aggregate[K, V, A any](s Stream[K, V], name string, a Aggregator[K, V, A]) Table[K, A] {
	s.needPartitioned(name, false)
	a.check(s.topology, name)
	table, isNull := newTable(s, name, a.kind, a.Serde), nullTest[V]()
	s.each(func(t *task, r record[K, V]) {
		key, ok := stateKey(t, &table.stored.keys, &r)
		if !ok || t.dropsNull(name, isNull(r.value)) {
			return
		}
		entry := tagData + string(key)
		result, time, exists := table.stored.load(t, entry)
		if result, ok = a.add(t, name, &r, result, exists); ok {
			r.time = max(r.time, time)
			table.stored.update(t, entry, withValue(r, result), table.changes.next)
		}
	})
	return table
}

func (t *task) dropsNullKey(step string, isNull bool) bool {
	if isNull {
		t.drop(EventNull, step, "a record without a key is dropped")
	}
	return isNull
}

func (t *task) dropsNull(step string, isNull bool) bool {
	if isNull {
		t.drop(EventNull, step, "a record with a null value is dropped")
	}
	return isNull
}
