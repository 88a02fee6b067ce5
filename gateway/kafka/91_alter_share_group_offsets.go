package kafka

import (
	"cmp"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// AlterShareGroupOffsets (91) sets the start offsets of a share group without members, and forgets all deliveries there (KIP-932).
//
// A missing group is created. An offset beyond the end of its log counts as the end, as it is when the group next reads there.
func init() { register(0, 0, (*Server).alterShareGroupOffsets) }

func (s *Server) alterShareGroupOffsets(c *conn.Call, req *kmsg.AlterShareGroupOffsetsRequest) {
	q := &msg.ResetShares{Group: req.GroupID, States: map[int]*msg.ShareState{}}
	for _, t := range req.Topics {
		denial := rights.CommitTopic.Check(s.Authority, c.Client(), t.Topic)
		for _, p := range t.Partitions {
			state, invalid := readShareState(c, &p)
			if state != nil {
				q.States[len(q.Offsets)] = state
			}
			q.Offsets = append(q.Offsets,
				msg.CommittedOffset{Topic: t.Topic, Partition: p.Partition, Offset: p.StartOffset, Err: cmp.Or(denial, invalid)})
		}
	}
	s.alterGroup(c, req.GroupID, q, func(err error) {
		resp := req.ResponseKind().(*kmsg.AlterShareGroupOffsetsResponse)
		resp.ErrorCode, resp.ErrorMessage = msg.Code(err), errorText(err)
		for i := 0; err == nil && i < len(q.Offsets); i++ {
			o := &q.Offsets[i]
			if i == 0 || o.Topic != q.Offsets[i-1].Topic {
				resp.Topics = append(resp.Topics, kmsg.AlterShareGroupOffsetsResponseTopic{Topic: o.Topic, TopicID: o.TopicID})
			}
			t := &resp.Topics[len(resp.Topics)-1]
			t.Partitions = append(t.Partitions, kmsg.AlterShareGroupOffsetsResponseTopicPartition{Partition: o.Partition,
				ErrorCode: msg.Code(o.Err), ErrorMessage: errorText(o.Err)})
		}
		c.Failed(resp.ErrorCode)
		c.Reply(resp)
	})
}
