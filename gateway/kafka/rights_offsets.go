package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/model"
	"github.com/troupe/troupe/gateway/broker/rights"
)

func checkOffsetCommit(a *asker, req *kmsg.OffsetCommitRequest) bool {
	answer := func(resp *kmsg.OffsetCommitResponse, topics []kmsg.OffsetCommitRequestTopic, code int16) {
		for _, t := range topics {
			out := kmsg.NewOffsetCommitResponseTopic()
			out.Topic, out.TopicID = t.Topic, t.TopicID
			for _, p := range t.Partitions {
				out.Partitions = append(out.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: code})
			}
			resp.Topics = append(resp.Topics, out)
		}
	}
	if !a.may(rights.CommitOffsets, req.Group) {
		return refuse(a, kerr.GroupAuthorizationFailed, func(r *kmsg.OffsetCommitResponse) { answer(r, req.Topics, noGroupRight) })
	}
	refused := withhold(&req.Topics, func(t *kmsg.OffsetCommitRequestTopic) bool {
		if req.Version >= 10 {
			return a.mayTopicByID(rights.CommitTopic, t.TopicID)
		}
		return a.may(rights.CommitTopic, t.Topic)
	})
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Topics) > 0, func(r *kmsg.OffsetCommitResponse) { answer(r, refused, noTopicRight) })
}

func checkTxnOffsetCommit(a *asker, req *kmsg.TxnOffsetCommitRequest) bool {
	answer := func(resp *kmsg.TxnOffsetCommitResponse, topics []kmsg.TxnOffsetCommitRequestTopic, code int16) {
		for _, t := range topics {
			out := kmsg.NewTxnOffsetCommitResponseTopic()
			out.Topic = t.Topic
			for _, p := range t.Partitions {
				out.Partitions = append(out.Partitions, kmsg.TxnOffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: code})
			}
			resp.Topics = append(resp.Topics, out)
		}
	}
	for _, need := range []struct {
		allowed bool
		err     *kerr.Error
	}{
		{a.may(rights.CommitInTransaction, req.TransactionalID), kerr.TransactionalIDAuthorizationFailed},
		{a.may(rights.CommitOffsets, req.Group), kerr.GroupAuthorizationFailed},
	} {
		if !need.allowed {
			return refuse(a, need.err, func(r *kmsg.TxnOffsetCommitResponse) { answer(r, req.Topics, need.err.Code) })
		}
	}
	refused := withhold(&req.Topics, func(t *kmsg.TxnOffsetCommitRequestTopic) bool { return a.may(rights.CommitTopic, t.Topic) })
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Topics) > 0, func(r *kmsg.TxnOffsetCommitResponse) { answer(r, refused, noTopicRight) })
}

func checkOffsetDelete(a *asker, req *kmsg.OffsetDeleteRequest) bool {
	if !a.may(rights.DeleteOffsets, req.Group) {
		return refuse(a, kerr.GroupAuthorizationFailed, func(r *kmsg.OffsetDeleteResponse) { r.ErrorCode = noGroupRight })
	}
	refused := withhold(&req.Topics, func(t *kmsg.OffsetDeleteRequestTopic) bool { return a.may(rights.CommitTopic, t.Topic) })
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Topics) > 0, func(resp *kmsg.OffsetDeleteResponse) {
		for _, t := range refused {
			out := kmsg.NewOffsetDeleteResponseTopic()
			out.Topic = t.Topic
			for _, p := range t.Partitions {
				out.Partitions = append(out.Partitions, kmsg.OffsetDeleteResponseTopicPartition{Partition: p.Partition,
					ErrorCode: noTopicRight})
			}
			if resp.ErrorCode == 0 {
				resp.Topics = append(resp.Topics, out)
			}
		}
	})
}

// checkOffsetFetch checks the versions with several groups. The others have one group, and other fields for it.
func checkOffsetFetch(a *asker, req *kmsg.OffsetFetchRequest) bool {
	if req.Version < 8 {
		return checkOffsetFetchSingleGroup(a, req)
	}
	noGroup := withhold(&req.Groups, func(g *kmsg.OffsetFetchRequestGroup) bool { return a.may(rights.DescribeGroup, g.Group) })
	refused := map[string][]kmsg.OffsetFetchRequestGroupTopic{} // by group
	reportsHidden := map[string]bool{}
	for i := range req.Groups {
		g := &req.Groups[i]
		if _, tagged := findTag(&g.UnknownTags, model.HiddenTag); tagged {
			reportsHidden[g.Group] = true
		}
		refused[g.Group] = withhold(&g.Topics, func(t *kmsg.OffsetFetchRequestGroupTopic) bool {
			if req.Version >= 10 {
				return a.mayTopicByID(rights.SeeOffsets, t.TopicID)
			}
			return a.may(rights.SeeOffsets, t.Topic)
		})
	}
	return amend(a, len(req.Groups) > 0 || len(noGroup) == 0, func(resp *kmsg.OffsetFetchResponse) {
		for i := range resp.Groups {
			if g := &resp.Groups[i]; g.ErrorCode == 0 {
				stored := len(g.Topics)
				g.Topics = a.describable(g.Topics)
				if reportsHidden[g.Group] {
					reportHidden(&g.UnknownTags, len(g.Topics) < stored)
				}
				g.Topics = append(g.Topics, failedOffsets(refused[g.Group], noTopicRight)...)
			}
		}
		for _, g := range noGroup {
			out := kmsg.NewOffsetFetchResponseGroup()
			out.Group, out.ErrorCode = g.Group, noGroupRight
			resp.Groups = append(resp.Groups, out)
		}
	})
}

// reportHidden responds to model.HiddenTag.
func reportHidden(tags *kmsg.Tags, isOmitted bool) {
	value := []byte{0}
	if isOmitted {
		value[0] = 1
	}
	tags.Set(model.HiddenTag, value)
}

// describable leaves out the topics that the client may not describe. They are there if it asked for all.
func (a *asker) describable(topics []kmsg.OffsetFetchResponseGroupTopic) []kmsg.OffsetFetchResponseGroupTopic {
	return slices.DeleteFunc(topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool {
		return t.Topic != "" && !a.sees(rights.ListedTopic, t.Topic)
	})
}

func checkOffsetFetchSingleGroup(a *asker, req *kmsg.OffsetFetchRequest) bool {
	answer := func(resp *kmsg.OffsetFetchResponse, topics []kmsg.OffsetFetchRequestTopic, code int16) {
		for _, t := range topics {
			out := kmsg.NewOffsetFetchResponseTopic()
			out.Topic = t.Topic
			for _, number := range t.Partitions {
				p := kmsg.NewOffsetFetchResponseTopicPartition()
				p.Partition, p.Offset, p.LeaderEpoch, p.Metadata, p.ErrorCode = number, -1, -1, new(string), code
				out.Partitions = append(out.Partitions, p)
			}
			resp.Topics = append(resp.Topics, out)
		}
	}
	if !a.may(rights.DescribeGroup, req.Group) {
		return refuse(a, kerr.GroupAuthorizationFailed, func(r *kmsg.OffsetFetchResponse) {
			if r.ErrorCode = noGroupRight; req.Version < 2 {
				answer(r, req.Topics, noGroupRight)
			}
		})
	}
	refused := withhold(&req.Topics, func(t *kmsg.OffsetFetchRequestTopic) bool { return a.may(rights.SeeOffsets, t.Topic) })
	return amend(a, len(req.Topics) > 0 || len(refused) == 0, func(resp *kmsg.OffsetFetchResponse) {
		if resp.ErrorCode != 0 {
			return
		}
		resp.Topics = slices.DeleteFunc(resp.Topics, func(t kmsg.OffsetFetchResponseTopic) bool {
			return !a.sees(rights.ListedTopic, t.Topic)
		})
		answer(resp, refused, noTopicRight)
	})
}
