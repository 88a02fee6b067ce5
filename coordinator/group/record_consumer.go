package group

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// The records of a consumer group, in Kafka's flexible formats. Keys are an int16, the group's id, and the member id
// for records about one member. Values start with an int16, 0.
//
//	key 3, group            group epoch int32; tag 0: hash of the subscribed topics, int64. The retention of an empty group's
//	                        offsets counts from this record's timestamp
//	key 5, group, member    subscription:
//	                          instance id, rack       compact strings, null: none
//	                          client id, client host  compact strings
//	                          topics                  compact array of compact strings
//	                          pattern                 compact string, null: none
//	                          rebalance timeout, ms   int32
//	                          assignor                compact string, null: none
//	                          tag 0                   only for members that use the classic protocol: session timeout,
//	                                                  ms, int32, and protocols, a compact array of name and metadata
//	                          tag 10000               only for members with a pattern: the principal. Kafka has no such tag
//	                          tag 10010               only beside that: the principal's groups, if it has any
//	key 6, group            target epoch int32
//	key 7, group, member    target assignment: partitions
//	key 8, group, member    current assignment: epoch int32, previous epoch int32, state int8, assigned partitions,
//	                        partitions to revoke
//
//	partitions              compact array of a topic id, 16 bytes, and a compact array of int32; tag 0 in current
//	                        assignments: the epochs since which the member has them, a compact array of int32 (KIP-1251)

func memberKeyOf(version int16, group, member string) writer {
	w := keyOf(version, group)
	w.string(member)
	return w
}

func consumerRecord(g *group) record.Record {
	w := make(writer, 0, 20)
	w.int16(0)
	w.int32(g.consumer().epoch)
	w.uvarint(1)
	w.uvarint(0)
	w.uvarint(8)
	w.int64(g.consumer().hash)
	return record.Record{Key: keyOf(consumerKey, g.id), Value: w}
}

func targetRecord(g *group) record.Record {
	w := make(writer, 0, 8)
	w.int16(0)
	w.int32(g.consumer().targetEpoch)
	w.noTags()
	return record.Record{Key: keyOf(targetKey, g.id), Value: w}
}

func memberRecord(group string, m *consumerMember) record.Record {
	w := make(writer, 0, 128)
	w.int16(0)
	w.compactNullable(m.instance)
	w.compactNullable(m.rack)
	w.compact(m.clientID)
	w.compact(m.clientHost)
	w.uvarint(len(m.topics) + 1)
	for _, t := range m.topics {
		w.compact(t)
	}
	w.compactNullable(m.pattern)
	w.int32(int32(m.rebalanceTimeout.Milliseconds()))
	var assignor *string
	if m.assignor != "" {
		assignor = &m.assignor
	}
	w.compactNullable(assignor)
	switch {
	case m.classic != nil:
		w.oneTag(0, m.classic.encode())
	case m.thread != nil:
		w.oneTag(threadTag, m.thread.encode())
	case m.principalGroups != "":
		w.uvarint(2)
		w.tag(principalTag, []byte(m.principal))
		w.tag(principalGroupsTag, []byte(m.principalGroups))
	case m.principal != "":
		w.oneTag(principalTag, []byte(m.principal))
	default:
		w.noTags()
	}
	return record.Record{Key: memberKeyOf(memberKey, group, m.id), Value: w}
}

// These are far from the tags that Kafka may add. Earlier releases skip them.
const principalTag, principalGroupsTag = 10_000, 10_010

func (m *classicMember) encode() writer {
	var w writer
	w.int32(int32(m.sessionTimeout.Milliseconds()))
	w.uvarint(len(m.protocols) + 1)
	for _, p := range m.protocols {
		w.compact(p.Name)
		w.compactBytes(p.Metadata)
		w.noTags()
	}
	w.noTags()
	return w
}

func targetMemberRecord(group, member string, a assignment) record.Record {
	w := make(writer, 0, 64)
	w.int16(0)
	w.partitions(a, nil)
	w.noTags()
	return record.Record{Key: memberKeyOf(targetMemberKey, group, member), Value: w}
}

func currentRecord(group string, m *consumerMember) record.Record {
	w := make(writer, 0, 64)
	w.int16(0)
	w.int32(m.epoch)
	w.int32(m.previous)
	w.int8(int8(m.state))
	w.partitions(m.assigned, m.since)
	w.partitions(m.revoking, m.since)
	w.noTags()
	return record.Record{Key: memberKeyOf(currentKey, group, m.id), Value: w}
}

// partitions writes an assignment, with the epochs in which the partitions were assigned unless since is nil.
func (w *writer) partitions(a assignment, since epochs) {
	w.uvarint(len(a) + 1)
	for _, t := range a.topics() {
		w.raw(t[:])
		w.uvarint(len(a[t]) + 1)
		for _, p := range a[t] {
			w.int32(p)
		}
		if since == nil {
			w.noTags()
			continue
		}
		var tag writer
		tag.uvarint(len(a[t]) + 1)
		for _, p := range a[t] {
			tag.int32(since.of(t, p, 0))
		}
		w.oneTag(0, tag)
	}
}

// partitions reads an assignment, and adds its epochs to since.
func (r *reader) partitions(since epochs) assignment {
	a := assignment{}
	for n := r.compactCount(18); n > 0 && r.Ok(); n-- {
		var t msg.TopicID
		copy(t[:], r.Span(len(t)))
		var listed []int32
		for m := r.compactCount(4); m > 0; m-- {
			listed = append(listed, r.Int32())
			a.add(t, listed[len(listed)-1])
		}
		r.tags(func(tag int, b []byte) {
			if tag == 0 {
				since.read(t, listed, b)
			}
		})
	}
	return a
}

// read reads the epochs of a topic's partitions.
func (e epochs) read(t msg.TopicID, partitions []int32, b []byte) {
	r := newReader(b)
	for n, i := r.compactCount(4), 0; i < min(n, len(partitions)); i++ {
		if e[t] == nil {
			e[t] = map[int32]int32{}
		}
		e[t][partitions[i]] = r.Int32()
	}
}

// readConsumer reads a group's epoch and hash.
func readConsumer(value []byte) (epoch int32, hash int64, err error) {
	r := newReader(value)
	if version := r.Int16(); version != 0 {
		return 0, 0, unknownVersion("a consumer group", version)
	}
	epoch = r.Int32()
	r.tags(func(tag int, b []byte) {
		if tag == 0 {
			hash = new(newReader(b)).Int64()
		}
	})
	return epoch, hash, r.Complete()
}

// readConsumerMember reads a member's subscription into m.
func readConsumerMember(value []byte, m *consumerMember) error {
	r := newReader(value)
	if version := r.Int16(); version != 0 {
		return unknownVersion("a member of a consumer group", version)
	}
	m.instance, m.rack = r.compactNullable(), r.compactNullable()
	m.clientID, m.clientHost = r.compact(), r.compact()
	m.topics = nil
	for n := r.compactCount(1); n > 0; n-- {
		m.topics = append(m.topics, r.compact())
	}
	m.pattern = r.compactNullable()
	m.rebalanceTimeout = time.Duration(r.Int32()) * time.Millisecond
	m.assignor = ""
	if wish := r.compactNullable(); wish != nil {
		m.assignor = *wish
	}
	m.classic, m.principal, m.principalGroups = nil, "", ""
	r.tags(func(tag int, b []byte) {
		switch {
		case tag == 0 && len(b) > 1:
			m.classic = readClassicMember(b)
		case tag == threadTag:
			if m.thread = readThread(b); m.thread == nil {
				r.fail()
			}
		case tag == principalTag:
			m.principal = string(b)
		case tag == principalGroupsTag:
			m.principalGroups = string(b)
		}
	})
	return r.Complete()
}

// readClassicMember returns nil for a member without protocols, which is invalid.
func readClassicMember(b []byte) *classicMember {
	r := newReader(b)
	m := &classicMember{sessionTimeout: time.Duration(r.Int32()) * time.Millisecond}
	for n := r.compactCount(3); n > 0 && r.Ok(); n-- {
		m.protocols = append(m.protocols, msg.GroupProtocol{Name: r.compact(), Metadata: clone(r.compactBytes())})
		r.tags(nil)
	}
	if len(m.protocols) == 0 {
		return nil
	}
	return m
}

func readTarget(value []byte) (assignment, error) {
	r := newReader(value)
	if version := r.Int16(); version != 0 {
		return nil, unknownVersion("a member's target", version)
	}
	a := r.partitions(epochs{})
	return a, r.Complete()
}

// memberStatus is a member's current assignment and state.
type memberStatus struct {
	epoch, previous    int32
	state              memberState
	assigned, revoking assignment
	since              epochs
}

func readCurrent(value []byte) (memberStatus, error) {
	r := newReader(value)
	if version := r.Int16(); version != 0 {
		return memberStatus{}, unknownVersion("a member's assignment", version)
	}
	s := memberStatus{epoch: r.Int32(), previous: r.Int32(), state: memberState(r.Int8()), since: epochs{}}
	s.assigned, s.revoking = r.partitions(s.since), r.partitions(s.since)
	return s, r.Complete()
}
