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
			deliver := g.Expect()
			s.Broker.DeleteRecordsHere(c.Client(), t.Topic, p.Partition, p.Offset, func(low int64, err error) {
				deliver(func() { out.LowWatermark, out.ErrorCode = low, msg.Code(err) })
			})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	g.Seal()
}
