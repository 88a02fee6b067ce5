package streams

import (
	"context"
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/troupe/troupe/gateway/client/serde"
)

// Windows says how records are grouped by event time. A window closes when the step's stream time, the latest event time that it has seen
// in the partition, reaches the window's end plus the grace period. Its state is deleted then, and further records for it are late.
type Windows struct {
	size, advance, gap, grace time.Duration
	hasGrace, sessions, final bool
	lateTopic                 string
}

// Tumbling returns windows of a size that follow each other, counted from 1970. A window includes its start, and not its end.
func Tumbling(size time.Duration) Windows { return Hopping(size, size) }

// Hopping returns windows of a size that begin at each multiple of advance, and so overlap.
func Hopping(size, advance time.Duration) Windows { return Windows{size: size, advance: advance} }

// Sessions returns windows that reach from the first to the last of a key's records that are at most gap apart. A session closes when
// stream time has passed its end plus gap plus the grace period.
func Sessions(gap time.Duration) Windows { return Windows{gap: gap, sessions: true} }

// Grace keeps windows open for that much longer in stream time, for records that are out of order. All windows need it. With 0, a
// record is late as soon as its partition has had one for a later window.
func (w Windows) Grace(d time.Duration) Windows {
	w.grace, w.hasGrace = d, true
	return w
}

// Final emits one result when a window closes, instead of one for each record. See CloseAfterSilence.
func (w Windows) Final() Windows {
	w.final = true
	return w
}

// LateTo writes late records to a topic, with the Serdes of the step's input. They are counted in any case.
func (w Windows) LateTo(topic string) Windows {
	w.lateTopic = topic
	return w
}

// describe leaves out what may change while the state is kept.
func (w Windows) describe() string {
	if w.sessions {
		return fmt.Sprintf("sessions with a gap of %v", w.gap)
	}
	return fmt.Sprintf("windows of %v every %v", w.size, w.advance)
}

// maxWindowsPerRecord limits the size of hopping windows in units of their advance.
const maxWindowsPerRecord = 10_000

func (w Windows) check(t *Topology, step string) {
	t.checkDurations(step, w.size, w.advance, w.gap, w.grace)
	if !w.hasGrace {
		t.reject("step %s has windows without a grace period: call Grace with the time by which records may be out of order, or with 0 "+
			"to drop them", step)
	}
	if !w.sessions && (w.advance <= 0 || w.advance > w.size || w.size/w.advance > maxWindowsPerRecord) {
		t.reject("step %s has %s: want a positive size of 1 to %d times the advance", step, w.describe(), maxWindowsPerRecord)
	}
}

func (t *Topology) checkDurations(step string, durations ...time.Duration) {
	for _, d := range durations {
		if d < 0 || d%time.Millisecond != 0 {
			t.reject("invalid duration in step %s: got %v, want whole milliseconds, at least 0", step, d)
			return
		}
	}
}

// Windowed is a key with one of its windows.
type Windowed[K any] struct {
	Key        K
	Start, End time.Time
}

func windowed[K any](key K, start, end int64) Windowed[K] {
	return Windowed[K]{key, time.UnixMilli(start), time.UnixMilli(end)}
}

// WindowKeys returns a Serde that writes the key, the end and the start, as Kafka's SessionWindowedSerializer does.
func WindowKeys[K any](keys serde.Serde[K]) serde.Serde[Windowed[K]] {
	return serde.Funcs(func(ctx context.Context, f serde.Field, w Windowed[K]) ([]byte, error) {
		key, err := keys.Encode(ctx, f, w.Key)
		data := binary.BigEndian.AppendUint64(append(make([]byte, 0, len(key)+16), key...), uint64(w.End.UnixMilli()))
		return binary.BigEndian.AppendUint64(data, uint64(w.Start.UnixMilli())), err
	}, func(ctx context.Context, f serde.Field, data []byte) (Windowed[K], error) {
		at := len(data) - 16
		if at < 0 {
			return Windowed[K]{}, fmt.Errorf("%w: got %d bytes, want at least the 16 of a window", serde.ErrInvalid, len(data))
		}
		key, err := keys.Decode(ctx, f, data[:at:at])
		return windowed(key, numberAt(data, at+8), numberAt(data, at)), err
	})
}

// WindowTable has a result for each window of each key. When sessions merge, the old ones are deleted.
type WindowTable[K, V any] struct {
	Table[Windowed[K], V]
	state *keyValues[K, V]
	// open returns the entries of a key's open windows.
	open func(store Store, key string) ([]windowEntry, error)
}

type windowEntry struct {
	start, end int64
	data       []byte // timed
}

// CountWindows counts the records of each key and window.
func CountWindows[K, V any](s Stream[K, V], name string, w Windows) WindowTable[K, int64] {
	return AggregateWindows(s, name, w, counter[K, V]())
}

// ReduceWindows combines the values of each key and window.
func ReduceWindows[K, V any](s Stream[K, V], name string, w Windows, combine func(a, b V) V) WindowTable[K, V] {
	return AggregateWindows(s, name, w, reducer(s, name, combine))
}

// AggregateWindows folds the values of each key and window. It drops records with a null key, but not those with a null value.
func AggregateWindows[K, V, A any](s Stream[K, V], name string, w Windows, a Aggregator[K, V, A]) WindowTable[K, A] {
	s.needPartitioned(name, w.lateTopic != "")
	a.check(s.topology, name)
	w.check(s.topology, name)
	spec := s.topology.addStore(name, a.kind+" in "+w.describe(), s.source)
	spec.followsTime, spec.delay = true, s.delay
	out := Stream[Windowed[K], A]{topology: s.topology, source: s.source, next: &receivers[Windowed[K], A]{}, keys: WindowKeys(s.keys),
		values: a.Serde, moved: true, node: s.topology.addNode(a.kind+" "+name+": "+w.describe(), s.node)}
	s.topology.noteKeyedStep(out.node, spec, true)
	spec.hold, spec.dueAfter, spec.hasRanges = s.hold, w.grace.Milliseconds(), w.sessions
	if w.sessions {
		spec.dueAfter += w.gap.Milliseconds() + 1
	}
	out.hold = s.hold
	if w.final {
		out.hold += w.size.Milliseconds() + spec.dueAfter
	}
	step := windowStep[K, V, A]{keyValues: newKeyValues(spec, s.keys, a.Serde), aggregator: a, out: out.next, final: w.final,
		size: w.size.Milliseconds(), advance: w.advance.Milliseconds(), gap: w.gap.Milliseconds(), grace: w.grace.Milliseconds(),
		late: lateReceiver(s, name, w.lateTopic, out.node)}
	table := WindowTable[K, A]{Table: Table[Windowed[K], A]{changes: out}, state: step.keyValues}
	if spec.resume = step.noteFinal; w.sessions {
		if a.Merge == nil {
			s.topology.reject("the Aggregator of step %s needs Merge, as it has sessions", name)
		}
		s.each(step.addToSession)
		spec.settle, table.open = step.closeSessions, openSessions
	} else {
		s.each(step.addToWindows)
		spec.settle, table.open = step.closeWindows, step.openWindows
	}
	return table
}

func lateReceiver[K, V any](s Stream[K, V], step, topic string, node int) func(*task, record[K, V]) {
	write := func(*task, record[K, V]) {}
	if topic != "" {
		for n := range s.topology.upstream(node) {
			if box := s.topology.nodes[n]; box.isTopic && box.label == topic {
				s.topology.reject("step %s writes late records to its input %s, so they would be late again and again: "+
					"choose another topic", step, topic)
			}
		}
		s.topology.addOutput(topic, node)
		write = writer(serde.Topic[K, V]{Name: topic, Key: s.keys, Value: s.values})
	}
	return func(t *task, r record[K, V]) {
		t.drop(EventLate, step, "a record has arrived after its window has closed: raise the grace period, or the idle timeout with the "+
			"option Watermarks, or keep such records with LateTo or LateTopic")
		write(t, r)
	}
}

// windowStep aggregates in windows. Those of a fixed size are entries of the first index, with their end and the key.
type windowStep[K, V, A any] struct {
	*keyValues[K, A]
	aggregator                Aggregator[K, V, A]
	size, advance, gap, grace int64
	final                     bool
	out                       *receivers[Windowed[K], A]
	late                      func(*task, record[K, V])
}

// firstStart returns the start of the first window that includes a time.
func (w *windowStep[K, V, A]) firstStart(time int64) int64 {
	return max(0, time-w.size+w.advance) / w.advance * w.advance
}

// closedUpTo returns stream time less the grace period. It never goes back, also if a later run has more grace: a window that was closed
// would begin anew. The second clock keeps it.
func (w *windowStep[K, V, A]) closedUpTo(s *state) int64 {
	return s.observe(1, s.clocks[0]-w.grace-w.gap)
}

func (w *windowStep[K, V, A]) addToWindows(t *task, r record[K, V]) {
	key, ok := stateKey(t, &w.keys, &r)
	if !ok {
		return
	}
	s := t.states[w.spec.index]
	s.advance(r.time)
	closed, start := w.closedUpTo(s), w.firstStart(r.time)
	if start+w.size <= closed {
		w.late(t, r)
	}
	for ; start <= r.time; start += w.advance {
		if start+w.size <= closed {
			continue
		}
		entry := byEventTime.key(start+w.size, string(key))
		result, time, exists := w.load(t, entry)
		if result, ok = w.aggregator.add(t, w.spec.name, &r, result, exists); !ok {
			return
		}
		data, ok := w.values.encode(t, result)
		if !ok {
			return
		}
		time = max(time, r.time)
		if data == nil {
			s.put(entry, nil)
		} else {
			s.putIndexed(byEventTime, entry, timed(time, data))
		}
		if !w.final {
			w.out.send(t, record[Windowed[K], A]{key: windowed(r.key, start, start+w.size), value: result, time: time, headers: r.headers,
				deleted: data == nil})
		}
	}
}

func (w *windowStep[K, V, A]) closeWindows(t *task, s *state) {
	s.sweep(byEventTime, w.closedUpTo(s), func(end int64, key string, data []byte) { w.emitFinal(t, key, end-w.size, end, data) })
}

// withheldKey has state.withheldBefore. Windows have no other use for the second index, and earlier versions accept and ignore the entry.
var withheldKey = secondIndex.key(0, "")

// noteFinal lets the windows that are open when Final is removed have their result when they close. The entry needs no commit of its own.
func (w *windowStep[K, V, A]) noteFinal(s *state) {
	if data := s.get(withheldKey); len(data) == 8 {
		s.withheldBefore = numberAt(data, 0)
	}
	switch wasFinal := s.withheldBefore == math.MaxInt64; {
	case w.final == wasFinal:
		return
	case w.final:
		s.withheldBefore = math.MaxInt64
	default:
		s.withheldBefore = s.clocks[0] + w.size + 1
		if s.task.watermarks {
			s.withheldBefore += w.spec.hold
		}
	}
	s.dirty.set(withheldKey, []byte(number(s.withheldBefore)))
}

func (w *windowStep[K, V, A]) emitFinal(t *task, key string, start, end int64, data []byte) {
	if !w.final && end >= t.states[w.spec.index].withheldBefore {
		return
	}
	time, data := splitTimed(data)
	k, keyOK := w.keys.decode(t, []byte(key))
	if result, ok := w.values.decode(t, data); ok && keyOK {
		w.out.send(t, record[Windowed[K], A]{key: windowed(k, start, end), value: result, time: time})
	}
}

// openWindows goes from each end that the store has to the next.
func (w *windowStep[K, V, A]) openWindows(store Store, key string) (open []windowEntry, _ error) {
	for end := int64(0); ; end++ {
		next, err := store.Scan(byEventTime.key(end, ""), byEventTime.end(), 1)
		if len(next) == 0 {
			return open, err
		}
		end = numberAt(next[0].Key, 1)
		data, err := store.Get(byEventTime.key(end, key))
		if err != nil {
			return nil, err
		}
		if data != nil {
			open = append(open, windowEntry{end - w.size, end, data})
		}
	}
}
