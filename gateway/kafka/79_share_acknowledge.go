package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/share"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// ShareAcknowledge (79) accepts, releases or rejects records of a share group, and may close the share session (KIP-932).
//
// v2: the renewal of locks (KIP-1222).
//
// The acknowledgements for a partition are applied together or not at all, and are durable when the response is sent. A session that is
// closed, or whose connection is, releases its member's records.
func init() { register(1, 2, (*Server).shareAcknowledge) }

func (s *Server) shareAcknowledge(c *conn.Call, req *kmsg.ShareAcknowledgeRequest) {
	if tag, tagged := findTag(&req.UnknownTags, model.WorkerTag); tagged {
		s.acknowledgeForWorker(c, req, tag)
		return
	}
	x := s.newShareExchange(c, req.GroupID, req.MemberID, req.ShareSessionEpoch, req.IsRenewAck)
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			id := msg.TopicPartition{Topic: t.TopicID, Partition: p.Partition}
			x.outcomeOf(id)
			for _, b := range p.AcknowledgementBatches {
				x.addAcks(id, b.FirstOffset, b.LastOffset, b.AcknowledgeTypes)
			}
		}
	}
	var err error = msg.Errorf(kerr.InvalidShareSessionEpoch, "only a ShareFetch can open a share session")
	if req.ShareSessionEpoch != firstSessionEpoch {
		_, err = x.continueSession(nil, nil)
	}
	resp := req.ResponseKind().(*kmsg.ShareAcknowledgeResponse)
	if resp.ErrorCode, resp.ErrorMessage = msg.Code(err), errorText(err); err != nil {
		c.Failed(resp.ErrorCode)
		c.Reply(resp)
		return
	}
	x.serve(func(r *share.Response) {
		resp.AcquisitionLockTimeoutMillis = x.lockMillis(r)
		for _, id := range x.sorted() {
			err, p := x.outcomes[id].ackErr, kmsg.NewShareAcknowledgeResponseTopicPartition()
			p.Partition, p.ErrorCode, p.ErrorMessage = id.Partition, msg.Code(err), errorText(err)
			p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = x.redirect(id, err)
			if c.Failed(p.ErrorCode); len(resp.Topics) == 0 || resp.Topics[len(resp.Topics)-1].TopicID != id.Topic {
				resp.Topics = append(resp.Topics, kmsg.ShareAcknowledgeResponseTopic{TopicID: id.Topic})
			}
			t := &resp.Topics[len(resp.Topics)-1]
			t.Partitions = append(t.Partitions, p)
		}
		for _, n := range x.leaders {
			resp.NodeEndpoints = append(resp.NodeEndpoints,
				kmsg.ShareAcknowledgeResponseNodeEndpoint{NodeID: n.node.ID, Host: n.at.Host, Port: n.at.Port, Rack: rackOf(n.node)})
		}
		c.Reply(resp)
	})
}
