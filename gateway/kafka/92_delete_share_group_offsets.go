package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DeleteShareGroupOffsets (92) deletes what a share group without members has stored about topics (KIP-932).
func init() { register(0, 0, (*Server).deleteShareGroupOffsets) }

func (s *Server) deleteShareGroupOffsets(c *conn.Call, req *kmsg.DeleteShareGroupOffsetsRequest) {
	q := &msg.DeleteShares{Group: req.GroupID}
	for _, t := range req.Topics {
		q.Topics = append(q.Topics, msg.CommittedOffset{Topic: t.Topic, Err: rights.CommitTopic.Check(s.Authority, c.Client(), t.Topic)})
	}
	s.alterGroup(c, req.GroupID, q, func(err error) {
		resp := req.ResponseKind().(*kmsg.DeleteShareGroupOffsetsResponse)
		resp.ErrorCode, resp.ErrorMessage = msg.Code(err), errorText(err)
		for i := 0; err == nil && i < len(q.Topics); i++ {
			t := &q.Topics[i]
			out := kmsg.DeleteShareGroupOffsetsResponseTopic{Topic: t.Topic, ErrorCode: msg.Code(t.Err), ErrorMessage: errorText(t.Err)}
			if topic, exists := s.Image().Topic(t.Topic); exists && t.Err == nil {
				out.TopicID = topic.ID
			}
			resp.Topics = append(resp.Topics, out)
		}
		c.Failed(resp.ErrorCode)
		c.Reply(resp)
	})
}
