package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/coordinator/metadata"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// OffsetForLeaderEpoch (23) returns the end offset of a leader epoch, from which a consumer can tell whether records
// that it has read were truncated (KIP-101, KIP-320).
//
// v2: the client's own leader epoch is checked; v3: replica id, which is ignored here; v4: flexible.
func init() { register(2, 4, (*Server).offsetForLeaderEpoch) }

func (s *Server) offsetForLeaderEpoch(c *conn.Call, req *kmsg.OffsetForLeaderEpochRequest) {
	resp := req.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
	image := s.Image()
	resp.Topics = make([]kmsg.OffsetForLeaderEpochResponseTopic, len(req.Topics))
	for i := range req.Topics {
		requested, out := &req.Topics[i], &resp.Topics[i]
		topic, _ := image.Topic(requested.Topic)
		out.Topic = requested.Topic
		out.Partitions = make([]kmsg.OffsetForLeaderEpochResponseTopicPartition, len(requested.Partitions))
		for j := range requested.Partitions {
			p, q := &out.Partitions[j], &requested.Partitions[j]
			p.Default()
			p.Partition = q.Partition
			var err error
			p.LeaderEpoch, p.EndOffset, err = s.endOffsetForEpoch(topic, q)
			p.ErrorCode = msg.Code(err)
			c.Failed(p.ErrorCode)
		}
	}
	c.Reply(resp)
}

func (s *Server) endOffsetForEpoch(t *metadata.Topic, q *kmsg.OffsetForLeaderEpochRequestTopicPartition) (int32, int64, error) {
	_, view, err := s.findLocalLeaderInEpoch(t, q.Partition, q.CurrentLeaderEpoch)
	if err != nil {
		return -1, -1, err
	}
	return view.EndOffsetForEpoch(q.LeaderEpoch)
}
