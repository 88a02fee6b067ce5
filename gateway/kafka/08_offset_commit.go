package kafka

import (
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// OffsetCommit (8) stores the offsets that a group has consumed.
//
// v2 to v4: the request has a retention time for its offsets, which v5 removed; v6: leader epochs; v7: static
// members; v8: flexible; v9: member epochs (KIP-848); v10: topic ids instead of names.
//
// An offset for a topic or partition that does not exist fails alone, with UNKNOWN_TOPIC_OR_PARTITION, or
// UNKNOWN_TOPIC_ID if the topic was given by id, whatever the coordinator returns for the other offsets. If there are
// no others, the coordinator is not asked.
func init() { register(2, 10, (*Server).offsetCommit) }

func (s *Server) offsetCommit(c *conn.Call, req *kmsg.OffsetCommitRequest) {
	q := &msg.CommitOffsets{
		Group: req.Group, Epoch: req.Generation, MemberID: req.MemberID, InstanceID: req.InstanceID,
		KnowsEpochs: c.Version >= 9, Retention: -1,
	}
	if req.RetentionTimeMillis >= 0 && c.Version <= 4 {
		q.Retention = time.Duration(min(req.RetentionTimeMillis, maxRetention.Milliseconds())) * time.Millisecond
	}
	req.UnknownTags.Each(func(tag uint32, value []byte) {
		if tag == msg.SetBackTag && len(value) == 8 && c.Client().IsLink() {
			q.SetBackBefore = int64(binary.BigEndian.Uint64(value))
		}
	})
	s.commitOffsets(c, req.Topics, c.Version >= 10, q, func(results []committedPartition) {
		resp := req.ResponseKind().(*kmsg.OffsetCommitResponse)
		for _, t := range req.Topics {
			topic := kmsg.NewOffsetCommitResponseTopic()
			topic.Topic, topic.TopicID = t.Topic, t.TopicID
			for _, r := range results[:len(t.Partitions)] {
				topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: r.number,
					ErrorCode: msg.Code(r.err)})
				c.Failed(msg.Code(r.err))
			}
			results = results[len(t.Partitions):]
			resp.Topics = append(resp.Topics, topic)
		}
		c.Reply(resp)
	})
}

// maxRetention bounds the retention time that a client may request.
const maxRetention = 100 * 365 * 24 * time.Hour

// committedPartition is the result of a commit for one partition.
type committedPartition struct {
	number int32
	err    error
}

// commitOffsets sends the offsets of these topics, which are given by name or id, to the coordinator of the group. It
// calls answer with one result for each partition, in the order of the topics.
func (s *Server) commitOffsets(c *conn.Call, topics []kmsg.OffsetCommitRequestTopic, byID bool, q *msg.CommitOffsets,
	answer func([]committedPartition)) {
	for i := range topics {
		s.offsetsToCommit(&topics[i], byID, q)
	}
	results := make([]committedPartition, len(q.Offsets)) // a copy, as the coordinator may still be using the request
	anyExists := false
	for i := range q.Offsets {
		results[i] = committedPartition{q.Offsets[i].Partition, q.Offsets[i].Err}
		anyExists = anyExists || results[i].err == nil
	}
	if !anyExists {
		answer(results)
		return
	}
	c.Counters().Committed(q.Group, q.Offsets)
	s.askGroup(c, q.Group, q, func(requestErr error) {
		client := c.Client() // each connection has its own
		audited := s.Broker.Audit().RecordCommit(client, client, q, requestErr)
		for i := range results {
			if results[i].err == nil {
				results[i].err = itemError(requestErr, func() error { return q.Offsets[i].Err })
			}
		}
		if audited {
			s.Broker.Audit().After(func() { answer(results) })
			return
		}
		answer(results)
	})
}

// offsetsToCommit adds a topic's offsets to the request to the coordinator.
func (s *Server) offsetsToCommit(t *kmsg.OffsetCommitRequestTopic, byID bool, q *msg.CommitOffsets) {
	name, unknown := t.Topic, kerr.UnknownTopicOrPartition
	topic, ok := s.Image().Topic(name)
	if byID {
		if topic, ok = s.Image().TopicByID(t.TopicID); ok {
			name = topic.Name
		} else {
			unknown = kerr.UnknownTopicID
		}
	}
	for _, p := range t.Partitions { // by name, the id is zero: the topic that has the name now is meant
		var missing error
		if !ok || !topic.Has(p.Partition) {
			missing = unknown
		}
		q.Offsets = append(q.Offsets, msg.CommittedOffset{
			Topic: name, TopicID: t.TopicID, Partition: p.Partition, Offset: p.Offset, LeaderEpoch: p.LeaderEpoch,
			Metadata: orEmpty(p.Metadata), Err: missing,
		})
	}
}
