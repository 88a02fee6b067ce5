package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// ShareGroupHeartbeat (76) is the request with which members join a share group, remain in it, and leave (KIP-932).
//
// A member is assigned all partitions of its topics. Only if members times partitions exceed 4,096 are they dealt out, each to at least
// two members.
func init() { register(1, 1, (*Server).shareGroupHeartbeat) }

func (s *Server) shareGroupHeartbeat(c *conn.Call, req *kmsg.ShareGroupHeartbeatRequest) {
	q := &msg.HeartbeatShare{Group: req.GroupID, MemberID: req.MemberID, Epoch: req.MemberEpoch, Rack: req.RackID, ClientID: c.ClientID,
		ClientHost: clientHost(c), Topics: req.SubscribedTopicNames}
	s.askGroup(c, req.GroupID, q, func(err error) {
		resp := req.ResponseKind().(*kmsg.ShareGroupHeartbeatResponse)
		if resp.ErrorCode, resp.ErrorMessage = msg.Code(err), errorText(err); err == nil {
			resp.MemberID, resp.MemberEpoch, resp.HeartbeatIntervalMillis = &req.MemberID, q.NewEpoch, int32(q.Interval.Milliseconds())
		}
		if err == nil && q.Assignment != nil {
			resp.Assignment = &kmsg.ShareGroupHeartbeatResponseAssignment{}
			for _, t := range *q.Assignment {
				resp.Assignment.TopicPartitions = append(resp.Assignment.TopicPartitions,
					kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{TopicID: t.Topic, Partitions: t.Partitions})
			}
		}
		c.Failed(resp.ErrorCode)
		c.Reply(resp)
	})
}
