package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/rights"
)

// ofGroup checks a rule for the group of a request. fields returns where a response has its error.
func ofGroup[Q kmsg.Request, P kmsg.Response](rule *rights.Rule, group func(Q) string, fields func(P) (*int16, **string),
) func(*asker) bool {
	return checks(func(a *asker, req Q) bool {
		return a.may(rule, group(req)) || refuse(a, rule.Code(), func(resp P) {
			code, text := fields(resp)
			*code, *text = noGroupRight, missing(rule, "the group")
		})
	})
}

// The handlers of these check the topics.
var (
	checkShareFetchGroup = ofGroup(rights.JoinGroup, func(q *kmsg.ShareFetchRequest) string { return orEmpty(q.GroupID) },
		func(r *kmsg.ShareFetchResponse) (*int16, **string) { return &r.ErrorCode, &r.ErrorMessage })
	checkShareAcknowledge = ofGroup(rights.JoinGroup, func(q *kmsg.ShareAcknowledgeRequest) string { return orEmpty(q.GroupID) },
		func(r *kmsg.ShareAcknowledgeResponse) (*int16, **string) { return &r.ErrorCode, &r.ErrorMessage })
	checkAlterShareOffsets = ofGroup(rights.CommitOffsets, func(q *kmsg.AlterShareGroupOffsetsRequest) string { return q.GroupID },
		func(r *kmsg.AlterShareGroupOffsetsResponse) (*int16, **string) { return &r.ErrorCode, &r.ErrorMessage })
	checkDeleteShareOffsets = ofGroup(rights.DeleteOffsets, func(q *kmsg.DeleteShareGroupOffsetsRequest) string { return q.GroupID },
		func(r *kmsg.DeleteShareGroupOffsetsResponse) (*int16, **string) { return &r.ErrorCode, &r.ErrorMessage })
)

func checkShareGroupHeartbeat(a *asker, req *kmsg.ShareGroupHeartbeatRequest) bool {
	deny := func(rule *rights.Rule, on string) bool {
		return refuse(a, rule.Code(), func(r *kmsg.ShareGroupHeartbeatResponse) {
			r.ErrorCode, r.ErrorMessage = rule.Code().Code, missing(rule, on)
		})
	}
	if !a.may(rights.JoinGroup, req.GroupID) {
		return deny(rights.JoinGroup, "the group")
	}
	return !slices.ContainsFunc(req.SubscribedTopicNames, func(topic string) bool { return !a.may(rights.Subscribe, topic) }) ||
		deny(rights.Subscribe, "all topics of the subscription")
}

// checkShareGroupDescribe hides the members of a group that has a topic which the client may not describe.
func checkShareGroupDescribe(a *asker, req *kmsg.ShareGroupDescribeRequest) bool {
	refused := withhold(&req.GroupIDs, func(id *string) bool { return a.may(rights.DescribeGroup, *id) })
	hidden := func(m kmsg.ShareGroupDescribeResponseGroupMember) bool {
		return slices.ContainsFunc(m.SubscribedTopicNames, func(topic string) bool { return !a.may(rights.SeeAssignment, topic) })
	}
	return amend(a, len(req.GroupIDs) > 0 || len(refused) == 0, func(resp *kmsg.ShareGroupDescribeResponse) {
		for i := range resp.Groups {
			if g := &resp.Groups[i]; slices.ContainsFunc(g.Members, hidden) {
				g.ErrorCode, g.Members = kerr.TopicAuthorizationFailed.Code, nil
				g.ErrorMessage = missing(rights.SeeAssignment, "all topics of the group")
			}
		}
		for _, id := range dedupe(refused, identity) {
			out := kmsg.NewShareGroupDescribeResponseGroup()
			out.GroupID, out.ErrorCode, out.ErrorMessage = id, noGroupRight, missing(rights.DescribeGroup, "the group")
			resp.Groups = append(resp.Groups, out)
		}
	})
}
