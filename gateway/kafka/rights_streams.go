package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/rights"
)

// checkStreamsGroupHeartbeat checks the topology that a member joins with. The coordinator checks the group's own at each heartbeat.
func checkStreamsGroupHeartbeat(a *asker, req *kmsg.StreamsGroupHeartbeatRequest) bool {
	deny := func(rule *rights.Rule, what string) bool {
		return refuse(a, rule.Code(), func(r *kmsg.StreamsGroupHeartbeatResponse) {
			r.ErrorCode, r.ErrorMessage = rule.Code().Code, missing(rule, what)
		})
	}
	if !a.may(rights.JoinGroup, req.Group) {
		return deny(rights.JoinGroup, "the group")
	}
	hidden := func(topic string) bool { return !a.may(rights.Subscribe, topic) }
	if req.Topology != nil && slices.ContainsFunc(topologyOf(req.Topology).Topics(), hidden) {
		return deny(rights.Subscribe, "all topics of the topology")
	}
	return true
}

// checkStreamsGroupDescribe hides a group whose topology has a topic that the client may not describe.
func checkStreamsGroupDescribe(a *asker, req *kmsg.StreamsGroupDescribeRequest) bool {
	refused := withhold(&req.Groups, func(id *string) bool { return a.may(rights.DescribeGroup, *id) })
	return amend(a, len(req.Groups) > 0 || len(refused) == 0, func(resp *kmsg.StreamsGroupDescribeResponse) {
		for i, g := range resp.Groups {
			if g.Topology != nil && slices.ContainsFunc(g.Topology.Subtopologies, a.hidesSubtopology) {
				resp.Groups[i] = failedStreamsGroup(g.Group, noTopicRight, missing(rights.SeeAssignment, "all topics of the group"))
			}
		}
		for _, id := range dedupe(refused, identity) {
			resp.Groups = append(resp.Groups, failedStreamsGroup(id, noGroupRight, missing(rights.DescribeGroup, "the group")))
		}
	})
}

func (a *asker) hidesSubtopology(s kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology) bool {
	internal := convertAll(slices.Concat(s.StateChangelogTopics, s.RepartitionSourceTopics),
		func(t kmsg.TopicInfo) string { return t.Topic })
	return slices.ContainsFunc(slices.Concat(s.SourceTopics, s.RepartitionSinkTopics, internal), func(topic string) bool {
		return !a.may(rights.SeeAssignment, topic)
	})
}
