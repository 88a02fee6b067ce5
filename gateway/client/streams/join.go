package streams

import (
	"context"
	"fmt"

	"github.com/troupe/troupe/gateway/client/serde"
)

// joinKind says which sides of a join have a result without a partner.
type joinKind struct {
	name        string
	left, right bool
}

var innerJoin, leftJoin, outerJoin = joinKind{"join", false, false}, joinKind{"left join", true, false}, joinKind{"outer join", true, true}

// joiner is a function of the application for any kind of join. A missing side is the zero value.
type joiner[K, L, R, O any] func(ctx context.Context, key K, l L, hasLeft bool, r R, hasRight bool) (O, error)

func innerJoiner[K, L, R, O any](f func(context.Context, K, L, R) (O, error)) joiner[K, L, R, O] {
	return func(ctx context.Context, key K, l L, _ bool, r R, _ bool) (O, error) { return f(ctx, key, l, r) }
}

func leftJoiner[K, L, R, O any](f func(context.Context, K, L, *R) (O, error)) joiner[K, L, R, O] {
	return func(ctx context.Context, key K, l L, _ bool, r R, hasRight bool) (O, error) {
		return f(ctx, key, l, pointerIf(hasRight, r))
	}
}

func outerJoiner[K, L, R, O any](f func(context.Context, K, *L, *R) (O, error)) joiner[K, L, R, O] {
	return func(ctx context.Context, key K, l L, hasLeft bool, r R, hasRight bool) (O, error) {
		return f(ctx, key, pointerIf(hasLeft, l), pointerIf(hasRight, r))
	}
}

func (f joiner[K, L, R, O]) call(t *task, step string, key K, l L, hasLeft bool, r R, hasRight bool) (result O, ok bool) {
	ok = t.err == nil && t.try(step, func() (err error) { result, err = f(t.ctx, key, l, hasLeft, r, hasRight); return err })
	return result, ok
}

// Join joins each record with the value that a table has for its key at that moment. Records without one have no result, and count as
// EventUnmatched. Those with a null key or value are dropped. The topics must be co-partitioned.
func Join[K, V, T, O any](s Stream[K, V], table Table[K, T], f func(context.Context, K, V, T) (O, error)) Stream[K, O] {
	return joinTable(s, table, innerJoin, innerJoiner(f))
}

// LeftJoin is Join with a result for each record that has a value. f gets nil if the table lacks the key, or the key is null.
func LeftJoin[K, V, T, O any](s Stream[K, V], table Table[K, T], f func(context.Context, K, V, *T) (O, error)) Stream[K, O] {
	return joinTable(s, table, leftJoin, leftJoiner(f))
}

func (table Table[K, V]) needLookups(step string) {
	if table.get == nil {
		table.changes.topology.reject("a table of windows can't be in a %s: use Rekey and ToTable on its updates", step)
	}
}

func joinTable[K, V, T, O any](s Stream[K, V], table Table[K, T], kind joinKind, f joiner[K, V, T, O]) Stream[K, O] {
	s.needPartitioned(kind.name, false)
	table.needLookups(kind.name)
	out, isNull := derive[O](s, kind.name, nil), nullTest[V]()
	connect(out, table.changes)
	s.topology.noteLookup(out.node)
	s.topology.noteKeyedStep(out.node, nil, true)
	s.topology.keepNullKeys(out.node, kind)
	s.each(func(t *task, r record[K, V]) {
		if t.dropsNullKey(kind.name, r.noKey && !kind.left) || t.dropsNull(kind.name, isNull(r.value)) {
			return
		}
		var value T
		var found bool
		if !r.noKey {
			value, _, found = table.get(t, r.key)
		}
		if !r.noKey && !found && t.partitions > 1 {
			t.checkPlace(kind.name, table.keys.encodeOrNil(t.ctx, r.key)) // get has reported a failure
		}
		if !found && !kind.left {
			t.count(EventUnmatched, kind.name, 1)
			return
		}
		if result, ok := f.call(t, kind.name, r.key, r.value, true, value, found); ok {
			out.next.send(t, withValue(r, result))
		}
	})
	return out
}

// JoinTables returns a table of the keys that both tables have. It stores nothing itself, and calls f again when it is joined. So it can't
// be queried: pass its changes to ToTable for that.
func JoinTables[K, L, R, O any](l Table[K, L], r Table[K, R], f func(context.Context, K, L, R) (O, error)) Table[K, O] {
	return joinTables(l, r, innerJoin, innerJoiner(f))
}

// LeftJoinTables is JoinTables for the keys of the left table.
func LeftJoinTables[K, L, R, O any](l Table[K, L], r Table[K, R], f func(context.Context, K, L, *R) (O, error)) Table[K, O] {
	return joinTables(l, r, leftJoin, leftJoiner(f))
}

// OuterJoinTables is JoinTables for the keys of either table.
func OuterJoinTables[K, L, R, O any](l Table[K, L], r Table[K, R], f func(context.Context, K, *L, *R) (O, error)) Table[K, O] {
	return joinTables(l, r, outerJoin, outerJoiner(f))
}

func joinTables[K, L, R, O any](left Table[K, L], right Table[K, R], kind joinKind, f joiner[K, L, R, O]) Table[K, O] {
	step := kind.name + " of tables"
	left.needLookups(step)
	right.needLookups(step)
	out, isNull := derive[O](left.changes, step, nil), nullTest[O]()
	connect(out, right.changes)
	out.topology.noteKeyedStep(out.node, nil, true)
	out.hold = max(out.hold, right.changes.hold)
	// join returns the row of a key. ok is false if f has failed.
	join := func(t *task, key K) (row record[K, O], hasLeft, hasRight, ok bool) {
		l, leftTime, hasLeft := left.get(t, key)
		r, rightTime, hasRight := right.get(t, key)
		row, ok = record[K, O]{key: key, time: max(leftTime, rightTime), deleted: true}, true
		if hasLeft && (hasRight || kind.left) || hasRight && kind.right {
			row.value, ok = f.call(t, step, key, l, hasLeft, r, hasRight)
			row.deleted = isNull(row.value)
		}
		return row, hasLeft, hasRight, ok
	}
	// If the sides have a common input, one record may have deleted the key in both before either change arrives.
	related, ofLeft := false, out.topology.upstream(left.changes.node)
	for n := range right.changes.topology.upstream(right.changes.node) {
		related = related || ofLeft[n]
	}
	left.changes.each(func(t *task, change record[K, L]) {
		if row, _, hasRight, ok := join(t, change.key); ok && (hasRight || !change.wasAbsent && (kind.left || related && change.deleted)) {
			row.time, row.headers, row.wasAbsent = max(row.time, change.time), change.headers, change.wasAbsent && row.deleted
			out.next.send(t, row)
		}
	})
	right.changes.each(func(t *task, change record[K, R]) {
		if row, hasLeft, _, ok := join(t, change.key); ok && (hasLeft || !change.wasAbsent && (kind.right || related && change.deleted)) {
			row.time, row.headers, row.wasAbsent = max(row.time, change.time), change.headers, change.wasAbsent && row.deleted
			out.next.send(t, row)
		}
	})
	return Table[K, O]{changes: out, keys: left.keys, get: func(t *task, key K) (O, int64, bool) {
		if row, _, _, ok := join(t, key); ok && !row.deleted {
			return row.value, row.time, true
		}
		return *new(O), 0, false
	}}
}

// GlobalTable is a topic of which each instance has all partitions. It is read to its end before any task runs, and then followed,
// regardless of event time.
type GlobalTable[K, V any] struct {
	topology *Topology
	node     int
	stored   *keyValues[K, V]
}

// Global reads a topic, which should be compacted, as a GlobalTable. Keys are compared by their bytes. If a key is in several partitions,
// as after partitions were added, its record with the latest timestamp counts.
func Global[K, V any](t *Topology, name string, topic serde.Topic[K, V]) GlobalTable[K, V] {
	if topic.Key == nil || topic.Value == nil {
		t.reject("topic %s needs Serdes for its keys and values", topic.Name)
	}
	t.checkUnread(topic.Name)
	spec := t.addStore(name, "global table", nil)
	spec.topic = topic.Name
	return GlobalTable[K, V]{t, t.addNode("global table "+name, t.addTopicNode(topic.Name)), newKeyValues(spec, topic.Key, topic.Value)}
}

// Lookup joins each record with the value that a global table has for a key of the record's choice. Records without one have no result.
// Those with a null value are dropped. The stream need not be co-partitioned with anything.
func Lookup[K, V, G, T, O any](s Stream[K, V], table GlobalTable[G, T], key func(K, V) G, f func(context.Context, K, V, T) (O, error),
) Stream[K, O] {
	return lookUp(s, table, key, innerJoin, innerJoiner(f))
}

// LeftLookup is Lookup with a result for each record that has a value. f gets nil if the table lacks the key.
func LeftLookup[K, V, G, T, O any](s Stream[K, V], table GlobalTable[G, T], key func(K, V) G, f func(context.Context, K, V, *T) (O, error),
) Stream[K, O] {
	return lookUp(s, table, key, leftJoin, leftJoiner(f))
}

func lookUp[K, V, G, T, O any](s Stream[K, V], table GlobalTable[G, T], key func(K, V) G, kind joinKind, f joiner[K, V, T, O],
) Stream[K, O] {
	if table.topology != s.topology {
		s.topology.reject("a step has inputs from two topologies")
		return derive[O](s, "lookup", nil)
	}
	out, isNull, step := derive[O](s, "lookup", nil, table.node), nullTest[V](), table.stored.spec.name
	s.topology.keepNullKeys(out.node, kind)
	isNullKey := nullTest[G]()
	s.each(func(t *task, r record[K, V]) {
		var value T
		var found, hasKey bool
		ok := !t.dropsNull(step, isNull(r.value)) && t.try(step, func() (err error) {
			if wanted := key(r.key, r.value); !t.dropsNullKey(step, !kind.left && isNullKey(wanted)) {
				value, found, err = table.get(t, wanted)
				hasKey = true
			}
			return err
		})
		if !ok || !hasKey {
			return
		}
		if !found && !kind.left {
			t.count(EventUnmatched, step, 1)
			return
		}
		if result, ok := f.call(t, step, r.key, r.value, true, value, found); ok {
			out.next.send(t, withValue(r, result))
		}
	})
	return out
}

// get fails the record whose row can't be decoded, as that comes from a producer and not from a step.
func (g GlobalTable[K, V]) get(t *task, key K) (value V, found bool, err error) {
	encoded, err := g.stored.keys.serde.Encode(t.ctx, g.stored.keys.field, key)
	if err != nil || encoded == nil {
		return value, false, serdeError("encoding the key to look up", err)
	}
	store := t.globals[g.stored.spec.index]
	data, err := store.Get(tagData + string(encoded))
	if err != nil {
		return value, false, unavailable{fmt.Errorf("reading the global table: %w", err)}
	}
	if data == nil {
		if err := checkGlobalMiss(t.ctx, g.stored.spec, store, string(encoded)); err != nil {
			return value, false, unavailable{err}
		}
		return value, false, t.checkGlobalKeys(g.stored.spec)
	}
	_, data = splitTimed(data)
	value, err = g.stored.values.serde.Decode(t.ctx, g.stored.values.field, data)
	return value, true, serdeError("decoding a value of the global table", err)
}
