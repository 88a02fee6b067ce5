package group

import (
	"bytes"
	"fmt"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// The records of a share group. All values have version 0, are flexible, and end with tags.
//
//	group   key    int16 11, string group
//	        value  int32 epoch, int64 0 (Kafka's hash of the topics)
//	member  key    int16 10, string group, string member
//	        value  nullable string rack, string client id, string client host, array of string topics
//	state   key    int16 1000, string group, string topic, int32 partition
//	        value  uuid topic; int64 owner, sequence, time in ms, start, finished, dead-lettered, dropped; int32 partitions;
//	               bytes ranges (gateway/broker/queue)

func shareGroupRecord(group string, epoch int32) record.Record {
	var w writer
	w.int16(0)
	w.int32(epoch)
	w.int64(0)
	w.noTags()
	return record.Record{Key: keyOf(shareGroupKey, group), Value: w}
}

func shareMemberKeyOf(group, member string) writer {
	w := keyOf(shareMemberKey, group)
	w.string(member)
	return w
}

func shareMemberRecord(group string, m *shareMember) record.Record {
	var w writer
	w.int16(0)
	w.compactNullable(m.rack)
	w.compact(m.clientID)
	w.compact(m.clientHost)
	w.uvarint(len(m.topics) + 1)
	for _, topic := range m.topics {
		w.compact(topic)
	}
	w.noTags()
	return record.Record{Key: shareMemberKeyOf(group, m.id), Value: w}
}

func shareStateKeyOf(group string, at namedPartition) writer {
	w := keyOf(shareStateKey, group)
	w.string(at.topic)
	w.int32(at.partition)
	return w
}

func shareStateRecord(group string, at namedPartition, v offset, s *shareState) record.Record {
	w := make(writer, 0, 96+len(s.Ranges))
	w.int16(0)
	w.raw(v.topic[:])
	for _, n := range [...]int64{int64(s.owner), s.sequence, v.committed, s.Start, s.Finished, s.DeadLettered, s.Dropped} {
		w.int64(n)
	}
	w.int32(s.partitions)
	w.compactBytes(s.Ranges)
	w.noTags()
	return record.Record{Key: shareStateKeyOf(group, at), Value: w}
}

// replayShare applies a record of a share group. After compaction the group's own record may come after the others.
func (c *core) replayShare(version int16, id string, key *reader, value []byte) error {
	r := newReader(value)
	if v := r.Int16(); value != nil && v != 0 {
		return unknownVersion("a share group", v)
	}
	var apply func(*shared)
	switch version {
	case shareGroupKey:
		epoch := r.Int32()
		apply = func(k *shared) { k.epoch = epoch }
	case shareMemberKey:
		apply = readShareMember(key.string(), &r, value == nil)
	default:
		apply = readShareState(namedPartition{key.string(), key.Int32()}, &r, value == nil)
	}
	g, exists := c.find(id)
	k, is := kindAs[*shared](g)
	switch {
	case !key.Ok():
		return key.Complete()
	case value == nil && !is:
		return nil
	case value == nil && version == shareGroupKey:
		delete(c.groups, id)
		return nil
	case value != nil && !r.Ok():
		return r.Complete()
	case exists && !is && !g.unused():
		return fmt.Errorf("it belongs to a share group, and the group is a %s group", g.kind.typeName())
	case !is:
		k = newShare()
		c.create(id).kind = k
	}
	apply(k)
	return nil
}

func readShareMember(id string, r *reader, deleted bool) func(*shared) {
	m := &shareMember{id: id, rack: r.compactNullable(), clientID: r.compact(), clientHost: r.compact()}
	for range r.compactCount(1) {
		m.topics = append(m.topics, r.compact())
	}
	return func(k *shared) {
		if k.members.remove(id); !deleted {
			k.members.add(id, m)
		}
	}
}

func readShareState(at namedPartition, r *reader, deleted bool) func(*shared) {
	if deleted {
		return func(k *shared) { k.removeState(at) }
	}
	var topic msg.TopicID
	copy(topic[:], r.Span(len(topic)))
	s := &shareState{owner: uint64(r.Int64()), sequence: r.Int64()}
	changed := r.Int64()
	s.Start, s.Finished, s.DeadLettered, s.Dropped = r.Int64(), r.Int64(), r.Int64(), r.Int64()
	s.partitions, s.Ranges = r.Int32(), bytes.Clone(r.compactBytes())
	return func(k *shared) { k.setState(at, topic, s, changed) }
}
