package group

import (
	"fmt"
	"math"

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
//	               bytes ranges (gateway/broker/queue), or their first part (share_parts.go)
//	        tag 0  int64 lost, presumed lost; int32 the owner's node or -1, the highest part that was ever written
//	part    key    int16 1001, string group, string topic, int32 partition, int32 part from 1 on
//	        value  that of a state, with this part of the ranges. It replaces the parts from its number on
//	mark    key    int16 1003, string queue (share_unstarted.go)
//	        value  uuid topic, int64 the sum of its log start offsets, int8 1 if the group was deleted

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

func shareStateKeyOf(group string, at namedPartition, part int) writer {
	w := keyOf(shareStateKey, group)
	if part > 0 {
		w = keyOf(sharePartKey, group)
	}
	w.string(at.topic)
	w.int32(at.partition)
	if part > 0 {
		w.int32(int32(part))
	}
	return w
}

// shareStateRecord returns the record of the last part of a state.
func shareStateRecord(group string, at namedPartition, v offset, s *shareState, highestPart int) record.Record {
	part := len(s.partEnds) - 1
	ranges := s.Ranges[s.partStart(part):s.partEnds[part]]
	w := make(writer, 0, 128+len(ranges))
	w.int16(0)
	w.raw(v.topic[:])
	for _, n := range [...]int64{int64(s.owner), s.sequence, v.committed, s.Start, s.Finished, s.DeadLettered, s.Dropped} {
		w.int64(n)
	}
	w.int32(s.partitions)
	w.compactBytes(ranges)
	if s.Lost == 0 && s.presumedLost == 0 && s.node == nil && highestPart == 0 {
		w.noTags()
	} else {
		tag, node := make(writer, 0, 24), msg.NoNode
		if s.node != nil {
			node = *s.node
		}
		tag.int64(s.Lost)
		tag.int64(s.presumedLost)
		tag.int32(node)
		tag.int32(int32(highestPart))
		w.oneTag(0, tag)
	}
	return record.Record{Key: shareStateKeyOf(group, at, part), Value: w}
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
	case sharePartKey:
		apply = readShareState(namedPartition{key.string(), key.Int32()}, int(key.Int32()), &r, value == nil)
	default:
		apply = readShareState(namedPartition{key.string(), key.Int32()}, 0, &r, value == nil)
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

func readShareState(at namedPartition, part int, r *reader, deleted bool) func(*shared) {
	if deleted { // all parts are deleted together
		return func(k *shared) { k.removeState(at) }
	}
	var topic msg.TopicID
	copy(topic[:], r.Span(len(topic)))
	s := &shareState{owner: uint64(r.Int64()), sequence: r.Int64()}
	changed := r.Int64()
	s.Start, s.Finished, s.DeadLettered, s.Dropped = r.Int64(), r.Int64(), r.Int64(), r.Int64()
	s.partitions = r.Int32()
	ranges, highestPart := r.compactBytes(), 0
	r.tags(func(tag int, value []byte) {
		if t := newReader(value); tag == 0 {
			s.Lost, s.presumedLost = t.Int64(), t.Int64()
			if node := t.Int32(); node != msg.NoNode {
				s.node = &node
			}
			highestPart = int(min(t.Int32(), math.MaxInt16))
		}
	})
	return func(k *shared) {
		if s.replayPart(k.states[at], part, ranges) {
			k.setState(at, topic, s, changed)
			k.notePart(at, highestPart)
		}
	}
}

func queueMarkRecord(queue string, m queueMark) record.Record {
	var w writer
	w.int16(0)
	w.raw(m.topic[:])
	w.int64(m.starts)
	if m.deleted {
		w.int8(1)
	} else {
		w.int8(0)
	}
	w.noTags()
	return record.Record{Key: keyOf(queueMarkKey, queue), Value: w}
}

func (c *core) replayQueueMark(queue string, value []byte) error {
	if value == nil {
		delete(c.unstarted.marks, queue)
		return nil
	}
	r := newReader(value)
	if version := r.Int16(); version != 0 {
		return unknownVersion("the mark of a queue", version)
	}
	var m queueMark
	copy(m.topic[:], r.Span(len(m.topic)))
	m.starts, m.deleted = r.Int64(), r.Int8() != 0
	r.tags(func(int, []byte) {})
	if err := r.Complete(); err != nil {
		return err
	}
	c.unstarted.marks[queue] = m
	return nil
}
