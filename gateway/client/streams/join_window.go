package streams

import (
	"bytes"
	"context"
	"fmt"
	"time"
)

// JoinWindow says which records of two streams are joined: a right one may be up to Before earlier than a left one, and up to After later,
// inclusive. A record is kept for Before + After + Grace of stream time.
type JoinWindow struct {
	Before, After time.Duration
	// Grace is how much longer a record waits for a partner that is out of order.
	Grace time.Duration
	// LateTopic, if set, gets the records of both streams that arrive after that wait would have ended. They are counted in any case, and
	// still joined with what is kept.
	LateTopic string
}

// Within returns the JoinWindow of records that are at most d apart.
func Within(d, grace time.Duration) JoinWindow { return JoinWindow{Before: d, After: d, Grace: grace} }

// JoinStreams has a result for each pair of records with the same key within a window, at the later of their times. Records with a null key
// or value are dropped. The topics must be co-partitioned.
func JoinStreams[K, L, R, O any](l Stream[K, L], r Stream[K, R], name string, w JoinWindow, f func(context.Context, K, L, R) (O, error),
) Stream[K, O] {
	return joinStreams(l, r, name, w, innerJoin, innerJoiner(f))
}

// LeftJoinStreams is JoinStreams with a result also for each left record without a partner. It comes when stream time has passed the
// record's window and the grace period, or at once for a null key.
func LeftJoinStreams[K, L, R, O any](l Stream[K, L], r Stream[K, R], name string, w JoinWindow,
	f func(context.Context, K, L, *R) (O, error)) Stream[K, O] {
	return joinStreams(l, r, name, w, leftJoin, leftJoiner(f))
}

// OuterJoinStreams is LeftJoinStreams for both sides.
func OuterJoinStreams[K, L, R, O any](l Stream[K, L], r Stream[K, R], name string, w JoinWindow,
	f func(context.Context, K, *L, *R) (O, error)) Stream[K, O] {
	return joinStreams(l, r, name, w, outerJoin, outerJoiner(f))
}

// The state of a join has these clocks.
const (
	joinTime = iota
	joinSequence
)

// joinSide is one input of a join. Its records are entries with the range of the key, the side, the time and a sequence number. Each has an
// entry of the first index, with the time at which it expires. Those without a partner also have one of the second, with the end of
// their wait and their value, if their side is outer. Otherwise the first entry has the value unmatched.
type joinSide[K, V any] struct {
	*keyValues[K, V]
	tag string
	// before and after are the window from this side. keep is how long a record stays.
	before, after, grace, keep int64
	isOuter                    bool
	late                       func(*task, record[K, V])
}

func joinStreams[K, L, R, O any](l Stream[K, L], r Stream[K, R], name string, w JoinWindow, kind joinKind, f joiner[K, L, R, O],
) Stream[K, O] {
	l.needPartitioned(name, true)
	r.needPartitioned(name, true)
	l.topology.checkDurations(name, w.Before, w.After, w.Grace)
	description := fmt.Sprintf("%s from %v before to %v after", kind.name, w.Before, w.After)
	out := derive[O](l, name+": "+description, nil)
	connect(out, r)
	l.topology.keepNullKeys(out.node, kind)
	spec := l.topology.addStore(name, description, l.source)
	l.topology.noteKeyedStep(out.node, spec, true)
	before, after, grace := w.Before.Milliseconds(), w.After.Milliseconds(), w.Grace.Milliseconds()
	spec.delay = max(l.delay, r.delay)
	spec.hold, spec.dueIndex, spec.dueAfter, spec.hasRanges = max(l.hold, r.hold), secondIndex, grace+1, true
	out.hold = spec.hold
	if out.delay = spec.delay; kind.left {
		out.delay += max(before, after) + grace
		out.hold += max(before, after) + spec.dueAfter
	}
	left := &joinSide[K, L]{newKeyValues(spec, l.keys, l.values), "l", before, after, grace, before + after + grace, kind.left,
		lateReceiver(l, name, w.LateTopic, out.node)}
	right := &joinSide[K, R]{newKeyValues(spec, l.keys, r.values), "r", after, before, grace, left.keep, kind.right,
		lateReceiver(r, name, w.LateTopic, out.node)}
	right.values.field.Topic += "-right" // its schema needs a subject of its own
	emitLeft := func(t *task, a record[K, L], b R, hasRight bool) {
		if result, ok := f.call(t, name, a.key, a.value, true, b, hasRight); ok {
			out.next.send(t, withValue(a, result))
		}
	}
	emitRight := func(t *task, b record[K, R], a L, hasLeft bool) {
		if result, ok := f.call(t, name, b.key, a, hasLeft, b.value, true); ok {
			out.next.send(t, withValue(b, result))
		}
	}
	endWaits := func(t *task, s *state) {
		s.sweep(secondIndex, s.clocks[joinTime]-grace-1, func(_ int64, id string, data []byte) {
			if id[:1] == left.tag {
				emitAlone(t, left, id, data, emitLeft)
			} else {
				emitAlone(t, right, id, data, emitRight)
			}
		})
	}
	l.each(joinReceiver(left, right, emitLeft, endWaits))
	r.each(joinReceiver(right, left, emitRight, endWaits))
	spec.followsTime, spec.settle = true, func(t *task, s *state) {
		endWaits(t, s)
		s.sweep(byEventTime, s.clocks[joinTime]-1, func(_ int64, id string, value []byte) {
			s.put(keyRange(id[joinIDBytes:])+id[:joinIDBytes], nil)
			if bytes.Equal(value, unmatched) {
				t.count(EventUnmatched, name, 1)
			}
		})
	}
	return out
}

var unmatched = []byte{2}

// joinIDBytes is the length of a record's side, time and sequence number. In an index, the key follows them.
const joinIDBytes = 17

func emitAlone[K, V, W any](t *task, side *joinSide[K, V], id string, data []byte, emit func(*task, record[K, V], W, bool)) {
	time, data := splitTimed(data)
	key, keyOK := side.keys.decode(t, []byte(id[joinIDBytes:]))
	if value, ok := side.values.decode(t, data); ok && keyOK {
		var none W
		emit(t, record[K, V]{key: key, value: value, time: time}, none, false)
	}
}

func joinReceiver[K, V, W any](own *joinSide[K, V], other *joinSide[K, W], emit func(*task, record[K, V], W, bool),
	endWaits func(*task, *state)) func(*task, record[K, V]) {
	isNull := nullTest[V]()
	return func(t *task, r record[K, V]) {
		if t.rejectsTime(own.spec.name) {
			return
		}
		var none W
		s := t.states[own.spec.index]
		now := s.advance(r.time) // also for a record that is dropped
		if t.dropsNull(own.spec.name, isNull(r.value)) {
			return
		}
		if r.noKey && own.isOuter {
			emit(t, r, none, false)
			return
		}
		encoded, ok := stateKey(t, &own.keys, &r)
		key := string(encoded)
		var data []byte
		if ok {
			data, ok = own.values.encode(t, r.value)
		}
		if !ok {
			return
		}
		if r.time+own.after+own.grace < now {
			own.late(t, r)
		}
		matched := other.match(t, key, r.time-own.before, r.time+own.after, func(time int64, value W) {
			// Older results go first, or a following window would close before they arrive.
			t.settleNow(s, endWaits)
			pair := r
			pair.time = max(r.time, time)
			emit(t, pair, value, true)
		})
		id := own.tag + number(r.time) + number(s.observe(joinSequence, s.clocks[joinSequence]+1))
		data = timed(r.time, data)
		s.put(keyRange(key)+id, data)
		expiry := present
		if !own.isOuter && !matched {
			expiry = unmatched
		}
		s.putIndexed(byEventTime, byEventTime.key(r.time+own.keep, id+key), expiry)
		if own.isOuter && !matched {
			s.putIndexed(secondIndex, secondIndex.key(r.time+own.after, id+key), data)
		}
	}
}

// match visits the records of a key from one time to another, and ends their wait for a partner.
func (side *joinSide[K, V]) match(t *task, key string, from, to int64, visit func(int64, V)) (matched bool) {
	s, prefix := t.states[side.spec.index], keyRange(key)
	for entry, data := range s.scan(prefix+side.tag+number(from), prefix+side.tag+number(to+1)) {
		time, data := splitTimed(data)
		if waiting := secondIndex.key(time+side.after, entry[len(prefix):]+key); side.isOuter && s.get(waiting) != nil {
			s.put(waiting, nil)
		}
		if expiry := byEventTime.key(time+side.keep, entry[len(prefix):]+key); !side.isOuter && bytes.Equal(s.get(expiry), unmatched) {
			s.put(expiry, present)
		}
		if value, ok := side.values.decode(t, data); ok {
			visit(time, value)
		}
		matched = true
	}
	return matched
}
