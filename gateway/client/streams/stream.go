package streams

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/troupe/troupe/gateway/client"
	"github.com/troupe/troupe/gateway/client/serde"
)

// Stream is a sequence of records. It can be passed to any number of steps, which get each record in the order in which they were added.
// They must not change its keys and values in place.
type Stream[K, V any] struct {
	topology *Topology
	source   *source
	node     int
	next     *receivers[K, V]
	// keys and values are nil once a step has changed the type.
	keys   serde.Serde[K]
	values serde.Serde[V]
	// moved is set if a record may be in another partition than its key belongs to.
	moved bool
	// delay is how many milliseconds of stream time earlier steps of the task may hold a record back.
	delay int64
	// hold is the same for watermarks, and includes the steps of earlier tasks.
	hold int64
}

// Record is a record with its event time.
type Record[K, V any] struct {
	Key     K
	Value   V
	Time    time.Time
	Headers []client.Header
}

// record is a Record on its way. Its time is in milliseconds, and never negative.
type record[K, V any] struct {
	key     K
	value   V
	time    int64
	headers []client.Header
	// noKey stands for a null key, and deleted for a tombstone, whatever the types.
	noKey, deleted bool
	// wasAbsent is set in a tombstone for a key that its table is known not to have had.
	wasAbsent bool
}

func withValue[K, V, W any](r record[K, V], value W) record[K, W] {
	return record[K, W]{key: r.key, value: value, time: r.time, headers: r.headers, noKey: r.noKey}
}

type receivers[K, V any] []func(*task, record[K, V])

func (all *receivers[K, V]) send(t *task, r record[K, V]) {
	for _, receive := range *all {
		if t.err == nil {
			receive(t, r)
		}
	}
}

func (s Stream[K, V]) each(receive func(*task, record[K, V])) { *s.next = append(*s.next, receive) }

// derive returns the output of a step that keeps the keys.
func derive[W, K, V any](s Stream[K, V], label string, values serde.Serde[W], others ...int) Stream[K, W] {
	return Stream[K, W]{topology: s.topology, source: s.source, node: s.topology.addNode(label, append([]int{s.node}, others...)...),
		next: &receivers[K, W]{}, keys: s.keys, values: values, moved: s.moved, delay: s.delay, hold: s.hold}
}

// From reads a topic, from its start if the application has not read it before. A record's event time is its timestamp. A null key
// reaches the steps as the zero K, and stays null. Null values need a Serde that accepts them, such as serde.Nullable.
func From[K, V any](t *Topology, topic serde.Topic[K, V]) Stream[K, V] {
	return read(t, topic, &source{}, nil)
}

// FromAt is From with a function that returns the event time of a record. It must not be before 1970.
func FromAt[K, V any](t *Topology, topic serde.Topic[K, V], eventTime func(K, V) time.Time) Stream[K, V] {
	return read(t, topic, &source{}, eventTime)
}

func read[K, V any](t *Topology, topic serde.Topic[K, V], from *source, eventTime func(K, V) time.Time, inputs ...int) Stream[K, V] {
	if topic.Value == nil {
		t.reject("topic %s has no Serde for its values", topic.Name)
	}
	next := &receivers[K, V]{}
	from.topic = topic.Name
	from.newDecoder = func() decoder {
		return &topicDecoder[K, V]{topic: topic, source: from, eventTime: eventTime, next: next}
	}
	node := t.addTopicNode(topic.Name, inputs...)
	t.nodes[node].source = from
	return Stream[K, V]{topology: t, source: t.addSource(from), node: node, next: next, keys: topic.Key, values: topic.Value}
}

// WithValues returns the stream with a Serde for its values. Steps that store or repartition values need one after Map or a join.
func (s Stream[K, V]) WithValues(values serde.Serde[V]) Stream[K, V] {
	s.values = values
	return s
}

// Filter keeps the records for which keep returns true.
func (s Stream[K, V]) Filter(keep func(K, V) bool) Stream[K, V] {
	out := derive(s, "filter", s.values)
	s.each(func(t *task, r record[K, V]) {
		var kept bool
		if t.try("filter", func() error { kept = keep(r.key, r.value); return nil }) && kept {
			out.next.send(t, r)
		}
	})
	return out
}

// Branch returns a stream for each condition, and one more. A record goes to the first whose condition holds, or else to the last.
func (s Stream[K, V]) Branch(conditions ...func(K, V) bool) []Stream[K, V] {
	var branches []Stream[K, V]
	for n := range len(conditions) + 1 {
		branches = append(branches, derive(s, fmt.Sprint("branch ", n), s.values))
	}
	s.each(func(t *task, r record[K, V]) {
		n := 0
		if t.try("branch", func() error {
			for n < len(conditions) && !conditions[n](r.key, r.value) {
				n++
			}
			return nil
		}) {
			branches[n].next.send(t, r)
		}
	})
	return slices.Clone(branches)
}

// Merge returns the records of all streams, ordered by time as far as they have arrived. Their topics must be co-partitioned.
func (s Stream[K, V]) Merge(others ...Stream[K, V]) Stream[K, V] {
	out := derive(s, "merge", s.values)
	s.each(out.next.send)
	for _, other := range others {
		connect(out, other)
		other.each(out.next.send)
		out.moved, out.delay, out.hold = out.moved || other.moved, max(out.delay, other.delay), max(out.hold, other.hold)
	}
	return out
}

// connect makes another stream an input of the step that has created out.
func connect[K, V, W any](out Stream[K, V], other Stream[K, W]) {
	if other.topology != out.topology {
		out.topology.reject("a step has inputs from two topologies")
		return
	}
	out.source.connect(other.source)
	out.topology.nodes[out.node].inputs = append(out.topology.nodes[out.node].inputs, other.node)
}

// Map replaces the value of each record.
func Map[K, V, W any](s Stream[K, V], f func(context.Context, K, V) (W, error)) Stream[K, W] {
	out := derive[W](s, "map", nil)
	s.each(func(t *task, r record[K, V]) {
		var value W
		if t.try("map", func() (err error) { value, err = f(t.ctx, r.key, r.value); return err }) {
			out.next.send(t, withValue(r, value))
		}
	})
	return out
}

// FlatMap replaces each record by any number of records with its key and time.
func FlatMap[K, V, W any](s Stream[K, V], f func(context.Context, K, V) ([]W, error)) Stream[K, W] {
	out := derive[W](s, "flat map", nil)
	s.each(func(t *task, r record[K, V]) {
		var values []W
		if t.try("flat map", func() (err error) { values, err = f(t.ctx, r.key, r.value); return err }) {
			for _, value := range values {
				out.next.send(t, withValue(r, value))
			}
		}
	})
	return out
}

// MapKey replaces the key of each record, which stays in its partition. It is for output: steps with state need Rekey instead.
func MapKey[K, V, L any](s Stream[K, V], key func(K, V) L) Stream[L, V] {
	out := Stream[L, V]{topology: s.topology, source: s.source, node: s.topology.addNode("map key", s.node), next: &receivers[L, V]{},
		values: s.values, moved: true, hold: s.hold}
	isNull := nullTest[L]()
	s.each(func(t *task, r record[K, V]) {
		var k L
		if t.try("map key", func() error { k = key(r.key, r.value); return nil }) {
			out.next.send(t, record[L, V]{key: k, value: r.value, time: r.time, headers: r.headers, noKey: isNull(k)})
		}
	})
	return out
}

// Rekey replaces the key of each record, and moves the record to the partition of that key, as Repartition does.
func Rekey[K, V, L any](s Stream[K, V], name string, keys serde.Serde[L], key func(K, V) L) Stream[L, V] {
	mapped := MapKey(s, key)
	mapped.keys = keys
	return mapped.Repartition(name)
}

// Repartition moves each record to the partition of its key, through the topic APPLICATION-NAME-repartition. That gets as many partitions
// as the topics that the result is joined or merged with. Otherwise it gets those of the state behind it or of the stream, and keeps them
// when the stream's topic grows. Records without a key are dropped, unless a left or outer join follows.
func (s Stream[K, V]) Repartition(name string) Stream[K, V] {
	s.topology.claimName(name)
	return s.repartition(name)
}

func (s Stream[K, V]) repartition(name string) Stream[K, V] {
	s.needSerdes(name, true)
	topic := serde.Topic[K, V]{Name: s.topology.internalTopic(name, repartitionSuffix), Key: s.keys, Value: s.values}
	out, write := read(s.topology, topic, &source{feeder: s.source, step: name}, nil, s.node), writer(topic)
	out.hold = s.hold
	s.each(func(t *task, r record[K, V]) {
		if !t.dropsNullKey(name, r.noKey && !s.topology.nodes[out.node].keepsNullKeys) && !t.rejectsTime(name) {
			r.headers = t.stamped(hideDueTimes(r.headers))
			write(t, r)
		}
	})
	return out
}

// To writes the records to a topic, which must exist, with their event time as the timestamp. They keep their headers, except for
// conditions, and for a due time if the topic has no delayed delivery.
func (s Stream[K, V]) To(topic serde.Topic[K, V]) {
	if topic.Value == nil {
		s.topology.reject("topic %s has no Serde for its values", topic.Name)
	}
	s.topology.addOutput(topic.Name, s.node)
	s.each(writer(topic))
}

// ForEach calls a function with each record. It may do so more than once for a record, since its effects are in no transaction.
func (s Stream[K, V]) ForEach(f func(context.Context, Record[K, V]) error) {
	s.topology.addNode("for each", s.node)
	s.each(func(t *task, r record[K, V]) { t.try("for each", func() error { return f(t.ctx, r.public()) }) })
}

func (r record[K, V]) public() Record[K, V] {
	return Record[K, V]{r.key, r.value, time.UnixMilli(r.time), r.headers}
}

func writer[K, V any](topic serde.Topic[K, V]) func(*task, record[K, V]) {
	keys, values := keyCodec(topic.Key, topic.Name, topic.Name), valueCodec(topic.Value, topic.Name, topic.Name)
	return func(t *task, r record[K, V]) {
		m, ok := client.Message{Topic: topic.Name, Time: time.UnixMilli(r.time), Headers: r.headers}, true
		if !r.noKey && topic.Key != nil {
			m.Key, ok = keys.encode(t, r.key)
		}
		if ok && !r.deleted {
			m.Value, ok = values.encode(t, r.value)
		}
		if ok && t.vetHeaders(&m) {
			t.publish(m, false)
		}
	}
}

func (s Stream[K, V]) needSerdes(step string, forValues bool) {
	if s.keys == nil {
		s.topology.reject("step %s has no Serde for its keys: give the topic one, or choose a key with Rekey", step)
	}
	if s.values == nil && forValues {
		s.topology.reject("step %s has no Serde for its values: call WithValues on its input", step)
	}
}

// needPartitioned rejects a stream that can't be the input of a step that goes by keys.
func (s Stream[K, V]) needPartitioned(step string, storesValues bool) {
	if s.moved {
		s.topology.reject("the input of step %s has keys that MapKey or Process has chosen: use Rekey or Repartition before it", step)
		return
	}
	s.needSerdes(step, storesValues)
}
