package group

import (
	"time"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// A classic group:
//
//	key    int16   2
//	       string  group
//
//	value  int16   3
//	       string  protocol type
//	       int32   generation
//	       string  protocol                      null: none
//	       string  the leader's member id        null: none; members have to join again, if there are any
//	       int64   when its state began, ms
//	       array   members
//	         string  member id
//	         string  instance id                 null: none
//	         string  client id
//	         string  client host
//	         int32   rebalance timeout, ms
//	         int32   session timeout, ms
//	         bytes   metadata in the protocol
//	         bytes   assignment

func classicRecord(g *group) record.Record {
	k := g.classic()
	return k.record(g.id, k.leader, k.members.list)
}

func (k *classic) record(group, leader string, members []*member) record.Record {
	w := make(writer, 0, 64)
	w.int16(3)
	w.string(k.protocolType)
	w.int32(k.generation)
	w.optional(k.protocol)
	w.optional(leader)
	w.int64(k.since.UnixMilli())
	w.int32(int32(len(members)))
	for _, m := range members {
		w.string(m.id)
		w.nullable(m.instance)
		w.string(m.clientID)
		w.string(m.clientHost)
		w.int32(int32(m.rebalanceTimeout.Milliseconds()))
		w.int32(int32(m.sessionTimeout.Milliseconds()))
		w.bytes(m.metadata(k.protocol))
		w.bytes(m.assignment)
	}
	return record.Record{Key: keyOf(classicKey, group), Value: w}
}

func classicTombstone(group string) record.Record { return tombstone(keyOf(classicKey, group)) }

// minMemberSize is the size of the smallest possible member.
const minMemberSize = 2 + 2 + 2 + 2 + 4 + 4 + 4

// readClassic reads a value of versions 0 to 3. The members' metadata is known for the group's protocol only, and their
// sessions have to be renewed.
func readClassic(value []byte) (*classic, error) {
	r := newReader(value)
	version := r.Int16()
	if version < 0 || version > 3 {
		return nil, unknownVersion("a classic group", version)
	}
	k := &classic{state: empty, written: true}
	k.protocolType = r.string()
	k.generation = r.Int32()
	k.protocol = r.optional()
	k.leader = r.optional()
	if version >= 2 {
		k.since = time.UnixMilli(r.Int64())
	}
	for n := r.count(minMemberSize - 6); n > 0 && r.Ok(); n-- {
		k.admit(readMember(&r, version, k.protocol))
	}
	if !r.Ok() {
		return nil, r.Complete()
	}
	if len(k.members.list) > 0 {
		k.state = stable
		k.topics = k.subscribedTopics()
	}
	return k, nil
}

func readMember(r *reader, version int16, protocol string) *member {
	m := &member{id: r.string()}
	if version >= 3 {
		m.instance = r.nullable()
	}
	m.clientID, m.clientHost = r.string(), r.string()
	if version >= 1 {
		m.rebalanceTimeout = time.Duration(r.Int32()) * time.Millisecond
	}
	m.sessionTimeout = time.Duration(r.Int32()) * time.Millisecond
	if version == 0 {
		m.rebalanceTimeout = m.sessionTimeout
	}
	m.protocols = []msg.GroupProtocol{{Name: protocol, Metadata: clone(r.bytes())}}
	m.assignment = clone(r.bytes())
	return m
}

// admit adds a member that was read from the log.
func (k *classic) admit(m *member) {
	if k.members.get(m.id) != nil {
		return
	}
	k.members.add(m.id, m)
	k.count(m.protocols, 1)
	if m.instance != nil {
		if k.statics == nil {
			k.statics = map[string]string{}
		}
		k.statics[*m.instance] = m.id
	}
}

// clone copies bytes from a chunk of the log, which is valid only until it is released. Nil stays nil.
func clone(b []byte) []byte {
	if b == nil {
		return nil
	}
	return append([]byte{}, b...)
}
