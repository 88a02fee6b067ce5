package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DeleteRecords (21) advances the log start of partitions. Consumers can't read the records before it any more. A
// file is deleted when all its records are before the log start.
//
//	v2    flexible
//
// An internal topic fails with INVALID_TOPIC_EXCEPTION: its coordinators would lose the state that they have not
// written again since. A topic whose cleanup.policy is only compact fails with POLICY_VIOLATION: there, compaction
// decides what is deleted.
func init() { register(0, 2, (*Server).deleteRecords) }

func (s *Server) deleteRecords(c *conn.Call, req *kmsg.DeleteRecordsRequest) {
	resp := req.ResponseKind().(*kmsg.DeleteRecordsResponse)
	g := route.NewGather(s.Clock, requestTimeout(req.TimeoutMillis), func(int) { c.Reply(resp) })
	for _, t := range req.Topics {
		topic := kmsg.NewDeleteRecordsResponseTopic()
		topic.Topic = t.Topic
		topic.Partitions = make([]kmsg.DeleteRecordsResponseTopicPartition, len(t.Partitions))
		for i, p := range t.Partitions {
			out := &topic.Partitions[i]
			out.Partition, out.LowWatermark = p.Partition, -1
			out.ErrorCode = kerr.RequestTimedOut.Code // remains if the timeout passes before the partition answers
			s.deletePartitionRecords(g, t.Topic, p.Partition, p.Offset, out)
		}
		resp.Topics = append(resp.Topics, topic)
	}
	g.Seal()
}

func (s *Server) deletePartitionRecords(g *route.Gather, topic string, partition int32, offset int64,
	out *kmsg.DeleteRecordsResponseTopicPartition) {
	set := func(low int64, err error) { out.LowWatermark, out.ErrorCode = low, msg.Code(err) }
	image := s.Image()
	t, ok := image.Topic(topic)
	if !ok {
		set(-1, kerr.UnknownTopicOrPartition)
		return
	}
	if t.Internal {
		set(-1, kerr.InvalidTopicException)
		return
	}
	if cfg := s.configs.Topic(image, t); !cfg.Delete && cfg.Compact {
		set(-1, kerr.PolicyViolation)
		return
	}
	p, _, kafkaErr := s.findLocalLeader(t, partition)
	if kafkaErr != nil {
		set(-1, kafkaErr)
		return
	}
	deliver := g.Expect()
	q := &msg.DeleteRecords{Offset: offset, Done: func(low int64, err error) { deliver(func() { set(low, err) }) }}
	if err := p.Post(q); err != nil {
		q.Refuse(err)
	}
}
