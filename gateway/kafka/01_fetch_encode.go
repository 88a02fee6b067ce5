package kafka

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/budget"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// A fetch reply is encoded here rather than by kmsg, so that records are never copied: only the fields between them
// are encoded, and the records are sent from where they are, in memory or in a file. A test compares the result with
// kmsg's for every version.
//
//	throttle time        int32
//	error, session id    int16, int32                                from v7
//	topics               array of
//	    name or id       string, or 16 bytes                         from v13
//	    partitions       array of
//	        number, error                  int32, int16
//	        high watermark, last stable    int64, int64
//	        log start                      int64                     from v5
//	        aborted transactions           nullable array of producer id, first offset: int64, int64
//	        preferred read replica         int32                     from v11
//	        records                        bytes, never null: librdkafka takes null for corruption
//	        tags    0 diverging epoch: epoch int32, end offset int64           from v12
//	                1 current leader: leader int32, epoch int32                from v12, set from v16
//	tags    0 node endpoints: array of node int32, host string, port int32, rack nullable string     from v16
//
// Flexible versions, from v12, encode lengths as varints of length+1.

// fetchAnswer is the answer to a fetch. It holds the records' memory and file sections until they are written.
type fetchAnswer struct {
	server    *Server
	version   int16
	code      int16
	sessionID int32
	parts     []fetchPart // those with omit set are not encoded
	nodes     []fetchNode
	bytes     int // of records
	memory    budget.Reservation
	large     *largeFetch // of the fetch that this finally answers
	throttle  int32
}

// fetchNode is a leader with the address that it advertises to the client.
type fetchNode struct {
	node *metadata.Node
	at   metadata.Endpoint
}

// Done releases the records.
func (a *fetchAnswer) Done() {
	for i := range a.parts {
		if release := a.parts[i].read.Release; release != nil {
			release()
		}
	}
	a.memory.Release()
	a.large.release()
}

// SetThrottle implements kmsg.SetThrottleResponse.
func (a *fetchAnswer) SetThrottle(millis int32) { a.throttle = millis }

// Encode appends the header's tagged fields and the body.
func (a *fetchAnswer) Encode(o *conn.Outgoing) {
	e := fetchEncoder{b: o.Text, flexible: a.version >= 12, version: a.version}
	e.tags(0) // of the reply's header
	e.int32(a.throttle)
	if a.version >= 7 {
		e.int16(a.code)
		e.int32(a.sessionID)
	}
	e.length(a.visitTopics(nil))
	a.visitTopics(func(first *fetchPart, count int) {
		if a.version >= 13 {
			e.b = append(e.b, first.id[:]...)
		} else {
			e.string(first.topic)
		}
		e.length(count)
		for p := first; count > 0; p = p.next(a) {
			if p.omit {
				continue
			}
			e.partition(p)
			o.Text = e.b
			o.AppendRecords(&p.read)
			e.partitionTags(p)
			count--
		}
		e.tags(0)
	})
	e.nodes(a.nodes)
	o.Text = e.b
}

// visitTopics calls visit for each topic of the reply, with its first partition and its number of partitions, and
// returns the number of topics. Only consecutive partitions of a topic are grouped. Partitions with omit set are not
// counted.
func (a *fetchAnswer) visitTopics(visit func(first *fetchPart, count int)) int {
	topics, count := 0, 0
	var first *fetchPart
	for i := range a.parts {
		p := &a.parts[i]
		if p.omit {
			continue
		}
		if first != nil && p.id == first.id && p.topic == first.topic {
			count++
			continue
		}
		if first != nil && visit != nil {
			visit(first, count)
		}
		topics++
		first, count = p, 1
	}
	if first != nil && visit != nil {
		visit(first, count)
	}
	return topics
}

// next returns the part after p, or nil after the last one.
func (p *fetchPart) next(a *fetchAnswer) *fetchPart {
	if p.index+1 == len(a.parts) {
		return nil
	}
	return &a.parts[p.index+1]
}

// fetchEncoder appends the fields of a fetch reply.
type fetchEncoder struct {
	b        []byte
	version  int16
	flexible bool
}

func (e *fetchEncoder) int16(v int16)    { e.b = binary.BigEndian.AppendUint16(e.b, uint16(v)) }
func (e *fetchEncoder) int32(v int32)    { e.b = binary.BigEndian.AppendUint32(e.b, uint32(v)) }
func (e *fetchEncoder) int64(v int64)    { e.b = binary.BigEndian.AppendUint64(e.b, uint64(v)) }
func (e *fetchEncoder) uvarint(v uint64) { e.b = binary.AppendUvarint(e.b, v) }

// length appends the length of an array or of bytes; -1 means null.
func (e *fetchEncoder) length(n int) {
	if e.flexible {
		e.uvarint(uint64(n + 1))
		return
	}
	e.int32(int32(n))
}

func (e *fetchEncoder) string(s string) {
	if e.flexible {
		e.uvarint(uint64(len(s) + 1))
	} else {
		e.int16(int16(len(s)))
	}
	e.b = append(e.b, s...)
}

// tags appends the number of tagged fields that follow, in flexible versions.
func (e *fetchEncoder) tags(n int) {
	if e.flexible {
		e.uvarint(uint64(n))
	}
}

// partition appends a partition's fields up to and including the records' length.
func (e *fetchEncoder) partition(p *fetchPart) {
	e.int32(p.partition)
	e.int16(p.code)
	e.int64(p.highWatermark)
	e.int64(p.lastStable)
	if e.version >= 5 {
		e.int64(p.logStart)
	}
	if !p.readCommitted {
		e.length(-1)
	} else {
		e.aborted(p.read.Aborted)
	}
	if e.version >= 11 {
		if p.hasPreferred {
			e.int32(p.preferred)
		} else {
			e.int32(msg.NoNode)
		}
	}
	e.length(p.read.Bytes)
}

// aborted appends aborted transactions in the order in which they ended, as Kafka does.
func (e *fetchEncoder) aborted(list []msg.AbortedTransaction) {
	list = slices.SortedStableFunc(slices.Values(list),
		func(a, b msg.AbortedTransaction) int { return cmp.Compare(a.LastOffset, b.LastOffset) })
	e.length(len(list))
	for _, t := range list {
		e.int64(t.ProducerID)
		e.int64(t.FirstOffset)
		e.tags(0)
	}
}

func (e *fetchEncoder) partitionTags(p *fetchPart) {
	if !e.flexible {
		return
	}
	count := 0
	if p.diverges {
		count++
	}
	if p.redirected {
		count++
	}
	e.tags(count)
	if p.diverges {
		e.uvarint(0)
		e.uvarint(4 + 8 + 1)
		e.int32(p.divergingEpoch)
		e.int64(p.divergingEnd)
		e.tags(0)
	}
	if p.redirected {
		e.uvarint(1)
		e.uvarint(4 + 4 + 1)
		e.int32(p.leaderID)
		e.int32(p.leaderEpoch)
		e.tags(0)
	}
}

// nodes appends the reply's own tagged fields: the node endpoints.
func (e *fetchEncoder) nodes(nodes []fetchNode) {
	if !e.flexible || len(nodes) == 0 {
		e.tags(0)
		return
	}
	inner := fetchEncoder{flexible: true}
	inner.length(len(nodes))
	for _, n := range nodes {
		inner.int32(n.node.ID)
		inner.string(n.at.Host)
		inner.int32(n.at.Port)
		if n.node.Rack == "" {
			inner.length(-1)
		} else {
			inner.string(n.node.Rack)
		}
		inner.tags(0)
	}
	e.tags(1)
	e.uvarint(0)
	e.uvarint(uint64(len(inner.b)))
	e.b = append(e.b, inner.b...)
}

// redirect adds the leader and its address to the answer of a partition that this node does not lead, from v16 on
// (KIP-951).
func (a *fetchAnswer) redirect(p *fetchPart, listener string) {
	stale := p.code == kerr.NotLeaderForPartition.Code || p.code == kerr.FencedLeaderEpoch.Code
	if a.version < 16 || !stale {
		return
	}
	leadership := a.server.Broker.Leadership(msg.TopicPartition{Topic: p.id, Partition: p.partition})
	p.redirected, p.leaderID, p.leaderEpoch = true, leadership.Leader, leadership.Epoch
	for _, known := range a.nodes {
		if known.node.ID == leadership.Leader {
			return
		}
	}
	if node, at, ok := a.server.aliveNodeEndpoint(a.server.Image(), leadership.Leader, listener); ok {
		a.nodes = append(a.nodes, fetchNode{node, at})
	}
}
