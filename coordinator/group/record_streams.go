package group

import (
	"cmp"
	"maps"
	"slices"

	"github.com/troupe/troupe/actors/msg"
)

// A streams group has the records of a consumer group, with the keys of streams_tasks.go for topic ids, and two additions that are not
// in Kafka's format. All strings and arrays are compact, and a map is an array of keys and values, sorted.
//
//	key 1002, group    version int16, 0; topology epoch int32; array of subtopologies:
//	                     id; sources; repartition sinks
//	                     repartition sources; changelogs    arrays of name, partitions int32, replication factor int16, configs
//	                     copartition groups                 array of two arrays of int16
//	key 5, tag 10001   topology epoch int32; process; client tags; host, null without an endpoint, else followed by port uint16

const threadTag = 10_001

func writeArray[T any](w *writer, all []T, write func(T)) {
	w.uvarint(len(all) + 1)
	for _, one := range all {
		write(one)
	}
}

func readArray[T any](r *reader, read func() T) (all []T) {
	for n := r.compactCount(1); n > 0 && r.Ok(); n-- {
		all = append(all, read())
	}
	return all
}

func (w *writer) textMap(m map[string]string) {
	writeArray(w, slices.Sorted(maps.Keys(m)), func(key string) {
		w.compact(key)
		w.compact(m[key])
	})
}

func (r *reader) textMap() map[string]string {
	m := map[string]string{}
	for n := r.compactCount(2); n > 0 && r.Ok(); n-- {
		key := r.compact()
		m[key] = r.compact()
	}
	return m
}

// encodeTopology sorts the subtopologies, so that equal topologies have equal bytes. Kafka Streams' ids are numbers.
func encodeTopology(t *msg.Topology) []byte {
	w := &writer{}
	topic := func(t msg.TopologyTopic) {
		w.compact(t.Name)
		w.int32(t.Partitions)
		w.int16(t.ReplicationFactor)
		w.textMap(t.Configs)
	}
	sorted := slices.SortedFunc(slices.Values(t.Subtopologies), func(a, b msg.Subtopology) int {
		return cmp.Or(cmp.Compare(len(a.ID), len(b.ID)), cmp.Compare(a.ID, b.ID))
	})
	w.int16(0)
	w.int32(t.Epoch)
	writeArray(w, sorted, func(s msg.Subtopology) {
		w.compact(s.ID)
		writeArray(w, s.Sources, w.compact)
		writeArray(w, s.RepartitionSinks, w.compact)
		writeArray(w, s.RepartitionSources, topic)
		writeArray(w, s.Changelogs, topic)
		writeArray(w, s.Copartitions, func(c msg.Copartition) {
			writeArray(w, c.Sources, w.int16)
			writeArray(w, c.RepartitionSources, w.int16)
		})
	})
	return *w
}

// readTopology reads and validates a topology. Those of clients also come this way, so a stored one can always be read again.
func readTopology(value []byte) (*topology, error) {
	r := new(newReader(value))
	if version := r.Int16(); version != 0 {
		return nil, unknownVersion("a topology", version)
	}
	topic := func() msg.TopologyTopic {
		return msg.TopologyTopic{Name: r.compact(), Partitions: r.Int32(), ReplicationFactor: r.Int16(), Configs: r.textMap()}
	}
	copartition := func() msg.Copartition {
		return msg.Copartition{Sources: readArray(r, r.Int16), RepartitionSources: readArray(r, r.Int16)}
	}
	t := &topology{encoded: clone(value)}
	t.Epoch = r.Int32()
	t.Subtopologies = readArray(r, func() msg.Subtopology {
		return msg.Subtopology{ID: r.compact(), Sources: readArray(r, r.compact), RepartitionSinks: readArray(r, r.compact),
			RepartitionSources: readArray(r, topic), Changelogs: readArray(r, topic), Copartitions: readArray(r, copartition)}
	})
	if !r.Ok() {
		return nil, invalidTopology("The topology is incomplete, or has a string that is not UTF-8.")
	}
	return t, t.analyze()
}

// replayTopology makes a group a streams group. Compaction can leave its other records on either side of this one.
func (c *core) replayTopology(id string, value []byte) error {
	if value == nil {
		if k, is := kindAs[*streams](c.groups[id]); is {
			c.groups[id].kind = k.consumer
		}
		return nil
	}
	t, err := readTopology(value)
	if err != nil {
		return err
	}
	k := &streams{consumer: c.findOrAddConsumer(id), topology: t}
	c.groups[id].kind = k
	return nil
}

func (k *streams) resume(c *core, g *group) {
	for _, m := range k.members.list {
		if m.thread == nil { // its records were written in several batches, and not all were committed
			m.thread = &thread{}
		}
	}
	k.refresh(c, g)
	k.consumer.resume(c, g)
}

func (k *streams) writeTombstones(c *core, g *group) {
	c.write(tombstone(keyOf(topologyKey, g.id)))
	k.consumer.writeTombstones(c, g)
}

// encode leaves out the offsets, which members report periodically.
func (t *thread) encode() []byte {
	var w writer
	w.int32(t.TopologyEpoch)
	w.compact(t.Process)
	w.textMap(t.Tags)
	if t.Endpoint == nil {
		w.compactNullable(nil)
		return w
	}
	w.compact(t.Endpoint.Host)
	w.int16(int16(t.Endpoint.Port))
	return w
}

// readThread returns nil if the bytes are invalid.
func readThread(b []byte) *thread {
	r, t := newReader(b), &thread{}
	t.TopologyEpoch = r.Int32()
	t.setProcess(r.compact())
	t.Tags = r.textMap()
	if host := r.compactNullable(); host != nil {
		t.Endpoint = &msg.QueryEndpoint{Host: *host, Port: r.Uint16()}
	}
	if !r.Ok() {
		return nil
	}
	return t
}
