package brokersim

import (
	"bytes"
	"fmt"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/wal/record"
)

// probeKey is the key of the records that find out whether a partition takes writes. Their value is larger than the mtu.
const probeKey = "probe"

var probeValue = bytes.Repeat([]byte(probeKey), 300)

// call sends a request to a node on a new connection. It returns nil if n is nil, or there is no response in time.
func (s *script) call(n *node, q kmsg.Request) (response kmsg.Response) {
	if n == nil {
		return nil
	}
	line, err := s.cluster.asker(n, s.name)
	if err != nil {
		return nil
	}
	defer line.wire.close()
	s.wait(func(wake func()) {
		line.ask(q, func(r kmsg.Response) {
			response = r
			wake()
		})
		s.cluster.clock.AfterFunc(requestTimeout, wake)
	})
	return response
}

// produce writes one record with acks=all. It returns the offset, or -1 if the record was not acknowledged.
func (s *script) produce(n *node, id msg.TopicPartition, r record.Record) int64 {
	response, _ := s.call(n, produceRequest(id, record.BuildTimed([]record.Record{r}))).(*kmsg.ProduceResponse)
	if response == nil || response.Topics[0].Partitions[0].ErrorCode != 0 {
		return -1
	}
	return response.Topics[0].Partitions[0].BaseOffset
}

func (s *script) anyNode() *node { return s.cluster.nodes[s.random.IntN(len(s.cluster.nodes))] }

// findLeader returns the leader that a random node names to clients, or nil.
func (s *script) findLeader(id msg.TopicPartition) *node {
	n := s.anyNode()
	if !n.running() {
		return nil
	}
	if leader := s.cluster.knownLeader(n, id); leader != nil && n.inside.Image().Alive(leader.id) {
		return leader
	}
	return nil
}

// probe tries once to write to a partition as a client does, and reports whether that was acknowledged. Only coordinators write to
// their topics, so there it is enough that the named leader serves.
func (s *script) probe(id msg.TopicPartition) bool {
	c := s.cluster
	if id.Topic == msg.MetadataTopicID {
		return s.probeMetadata()
	}
	leader := s.findLeader(id)
	if t, known := c.latestImage().TopicByID(id.Topic); known && msg.InternalTopic(t.Name) {
		return leader != nil && leader == c.serving(id)
	}
	offset := s.produce(leader, id, record.Record{Key: []byte(probeKey), Value: probeValue, Timestamp: c.clock.Now().UnixMilli()})
	if offset >= 0 && c.watched[id] {
		c.checks.acknowledged.has(ack{id: id, producer: -1, sequence: -1, count: 1, base: offset})
	}
	return offset >= 0
}

// probeMetadata changes the quota of a client that does not exist, which concerns no partition.
func (s *script) probeMetadata() bool {
	q := &kmsg.AlterClientQuotasRequest{Entries: []kmsg.AlterClientQuotasRequestEntry{{
		Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "client-id", Name: new("nobody")}},
		Ops:    []kmsg.AlterClientQuotasRequestEntryOp{{Key: "producer_byte_rate", Value: float64(1 + s.cluster.Now().Milliseconds())}},
	}}}
	response, _ := s.call(s.anyNode(), q).(*kmsg.AlterClientQuotasResponse)
	return response != nil && response.Entries[0].ErrorCode == 0
}

// replay reads a partition from its start, or from a time. Either needs its log to be open.
func (s *script) replay(topic string, id msg.TopicPartition) {
	const earliest = -2
	leader, reads := s.findLeader(id), &s.cluster.checks.reads
	listed, _ := s.call(leader, &kmsg.ListOffsetsRequest{Version: 1, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{
		Topic:      topic,
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: id.Partition, Timestamp: []int64{earliest, 0}[s.random.IntN(2)]}},
	}}}).(*kmsg.ListOffsetsResponse)
	if listed == nil || listed.Topics[0].Partitions[0].Offset < 0 {
		return
	}
	fetched, _ := s.call(leader, fetchRequest(id, listed.Topics[0].Partitions[0].Offset, -1, msg.ReadUncommitted)).(*kmsg.FetchResponse)
	if fetched == nil || len(fetched.Topics) == 0 {
		return
	}
	for b, rest, err := record.Next(fetched.Topics[0].Partitions[0].RecordBatches); err == nil; b, rest, err = record.Next(rest) {
		reads.early = append(reads.early, earlyRead{id, b.BaseOffset(), crc32.Checksum(b, castagnoli)})
	}
}

// describe names a partition, and lists what each of its replicas shows.
func (c *Cluster) describe(id msg.TopicPartition) string {
	text := "partition " + id.String()
	if t, known := c.latestImage().TopicByID(id.Topic); known {
		text += " of " + t.Name
	}
	for _, n := range c.nodes {
		if p, here := n.partition(id); here && !n.life.dead {
			s := p.View().State()
			text += fmt.Sprintf("\n  node %d: leader %d, epoch %d, serves %t, ISR %v of %v, log %d..%d, HW %d, LSO %d, error %v",
				n.id, s.Leader, s.Epoch, serves(n, s), s.InSync, s.Replicas, s.LogStart, s.LogEnd,
				s.HighWatermark, s.LastStable, s.Err)
		}
	}
	return text
}
