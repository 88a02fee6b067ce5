package kafka

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
	"github.com/troupe/troupe/gateway/broker/route"
	"github.com/troupe/troupe/gateway/kafka/conn"
)

// DescribeShareGroupOffsets (90) returns the start offsets of share groups: all records before them are finished (KIP-932).
//
// v1: the lag, which leaves out the finished records after the start offset (KIP-1226).
//
// A partition or a group without a state has -1 for both. A group that is named twice is described once.
func init() {
	a := register(0, 1, (*Server).describeShareGroupOffsets)
	setAnswerSize(a, func(_ *Server, req *kmsg.DescribeShareGroupOffsetsRequest) int {
		if slices.ContainsFunc(req.Groups, wantsShareStates) {
			return len(req.Groups)*groupAnswerSize + maxShareStateBytes
		}
		return len(req.Groups) * groupAnswerSize
	})
}

func (s *Server) describeShareGroupOffsets(c *conn.Call, req *kmsg.DescribeShareGroupOffsetsRequest) {
	resp := req.ResponseKind().(*kmsg.DescribeShareGroupOffsetsResponse)
	req.Groups = dedupe(req.Groups, func(g kmsg.DescribeShareGroupOffsetsRequestGroup) string { return g.GroupID })
	resp.Groups = make([]kmsg.DescribeShareGroupOffsetsResponseGroup, len(req.Groups))
	g, a := route.NewGather(s.Clock, groupTimeout, func(int) { c.Reply(resp) }), &asker{s, c, c.Client()}
	room := maxShareStateBytes
	for i, wanted := range req.Groups {
		out := &resp.Groups[i]
		out.GroupID, out.ErrorCode = wanted.GroupID, kerr.CoordinatorNotAvailable.Code
		if !a.may(rights.DescribeGroup, wanted.GroupID) {
			out.ErrorCode, out.ErrorMessage = noGroupRight, missing(rights.DescribeGroup, "the group")
			continue
		}
		q, deliver := &msg.DescribeShares{Group: wanted.GroupID}, g.Expect()
		s.postGroup(wanted.GroupID, q, func(err error) {
			if errors.Is(err, kerr.GroupIDNotFound) {
				err = nil
			}
			deliver(func() {
				if out.ErrorCode, out.ErrorMessage = msg.Code(err), errorText(err); err == nil && wanted.Topics == nil {
					out.Topics = a.allShareOffsets(q, wantsShareStates(wanted), &room)
					if _, tagged := findTag(&wanted.UnknownTags, model.HiddenTag); tagged {
						reportHidden(&out.UnknownTags, slices.ContainsFunc(q.Partitions, a.hidesShare))
					}
				} else if err == nil {
					out.Topics = a.namedShareOffsets(q, wanted.Topics)
				}
				c.Failed(out.ErrorCode)
			})
		})
	}
	g.Seal()
}

func (a *asker) hidesShare(p msg.DescribedShare) bool { return !a.sees(rights.ListedTopic, p.Topic) }

func shareOffsetOf(p *msg.DescribedShare) kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition {
	return kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{Partition: p.Partition, StartOffset: p.Start, Lag: p.Lag}
}

func (a *asker) allShareOffsets(q *msg.DescribeShares, detailed bool, room *int) (all []kmsg.DescribeShareGroupOffsetsResponseGroupTopic) {
	for i := range q.Partitions {
		p := &q.Partitions[i]
		if len(all) == 0 || all[len(all)-1].Topic != p.Topic {
			if !a.sees(rights.ListedTopic, p.Topic) {
				continue
			}
			all = append(all, kmsg.DescribeShareGroupOffsetsResponseGroupTopic{Topic: p.Topic, TopicID: p.TopicID})
		}
		t, out := &all[len(all)-1], shareOffsetOf(p)
		if detailed {
			out.UnknownTags.Set(msg.ShareStateTag, shareDetails(p, room))
		}
		t.Partitions = append(t.Partitions, out)
	}
	return all
}

func (a *asker) namedShareOffsets(q *msg.DescribeShares, topics []kmsg.DescribeShareGroupOffsetsRequestGroupTopic,
) (all []kmsg.DescribeShareGroupOffsetsResponseGroupTopic) {
	stored := make(map[namedPartition]*msg.DescribedShare, len(q.Partitions))
	for i, p := range q.Partitions {
		stored[namedPartition{p.Topic, p.Partition}] = &q.Partitions[i]
	}
	for _, wanted := range topics {
		out, allowed := kmsg.DescribeShareGroupOffsetsResponseGroupTopic{Topic: wanted.Topic}, a.may(rights.SeeOffsets, wanted.Topic)
		if t, exists := a.Image().Topic(wanted.Topic); exists && allowed {
			out.TopicID = t.ID
		}
		for _, n := range wanted.Partitions {
			p := shareOffsetOf(&msg.DescribedShare{Partition: n, Start: -1, Lag: -1})
			if found := stored[namedPartition{wanted.Topic, n}]; !allowed {
				p.ErrorCode, p.ErrorMessage = noTopicRight, missing(rights.SeeOffsets, "the topic")
			} else if found != nil {
				p = shareOffsetOf(found)
			}
			out.Partitions = append(out.Partitions, p)
		}
		all = append(all, out)
	}
	return all
}
