package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/broker/rights"
)

var noGroupRight = kerr.GroupAuthorizationFailed.Code

// ofMember checks the request of a member of a group.
func ofMember[Q kmsg.Request, P kmsg.Response](group func(Q) string, set func(P)) func(*asker) bool {
	return checks(func(a *asker, req Q) bool {
		return a.may(rights.JoinGroup, group(req)) || refuse(a, rights.JoinGroup.Code(), set)
	})
}

var (
	checkJoinGroup = ofMember(func(q *kmsg.JoinGroupRequest) string { return q.Group },
		func(r *kmsg.JoinGroupResponse) { r.ErrorCode, r.Generation = noGroupRight, -1 })
	checkHeartbeat = ofMember(func(q *kmsg.HeartbeatRequest) string { return q.Group },
		func(r *kmsg.HeartbeatResponse) { r.ErrorCode = noGroupRight })
	checkLeaveGroup = ofMember(func(q *kmsg.LeaveGroupRequest) string { return q.Group },
		func(r *kmsg.LeaveGroupResponse) { r.ErrorCode = noGroupRight })
	checkSyncGroup = ofMember(func(q *kmsg.SyncGroupRequest) string { return q.Group },
		func(r *kmsg.SyncGroupResponse) { r.ErrorCode = noGroupRight })
)

// checkConsumerGroupHeartbeat refuses a member that subscribes to a topic by a name that it may not describe. The coordinator
// leaves such topics out of what a pattern matches. They are removed from the assignment here, too, as that of release 28375a93
// does not.
func checkConsumerGroupHeartbeat(a *asker, req *kmsg.ConsumerGroupHeartbeatRequest) bool {
	if !a.may(rights.JoinGroup, req.Group) {
		return refuse(a, kerr.GroupAuthorizationFailed, func(r *kmsg.ConsumerGroupHeartbeatResponse) {
			r.ErrorCode, r.ErrorMessage = noGroupRight, missing(rights.JoinGroup, "the group")
		})
	}
	for _, topic := range req.SubscribedTopicNames {
		if !a.may(rights.Subscribe, topic) {
			return refuse(a, kerr.TopicAuthorizationFailed, func(r *kmsg.ConsumerGroupHeartbeatResponse) {
				r.ErrorCode, r.ErrorMessage = noTopicRight, missing(rights.Subscribe, "all topics of the subscription")
			})
		}
	}
	return amend(a, true, func(resp *kmsg.ConsumerGroupHeartbeatResponse) {
		if resp.Assignment == nil {
			return
		}
		resp.Assignment.Topics = slices.DeleteFunc(resp.Assignment.Topics,
			func(t kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic) bool {
				topic, known := a.Image().TopicByID(t.TopicID)
				return known && !a.sees(rights.ListedTopic, topic.Name)
			})
	})
}

func checkDeleteGroups(a *asker, req *kmsg.DeleteGroupsRequest) bool {
	refused := withhold(&req.Groups, func(id *string) bool { return a.may(rights.DeleteGroup, *id) })
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Groups) > 0, func(resp *kmsg.DeleteGroupsResponse) {
		for _, id := range dedupe(refused, identity) {
			out := kmsg.NewDeleteGroupsResponseGroup()
			out.Group, out.ErrorCode, out.ErrorMessage = id, noGroupRight, missing(rights.DeleteGroup, "the group")
			resp.Groups = append(resp.Groups, out)
		}
	})
}

func checkDescribeGroups(a *asker, req *kmsg.DescribeGroupsRequest) bool {
	refused := withhold(&req.Groups, func(id *string) bool { return a.may(rights.DescribeGroup, *id) })
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Groups) > 0, func(resp *kmsg.DescribeGroupsResponse) {
		for _, id := range dedupe(refused, identity) {
			out := kmsg.NewDescribeGroupsResponseGroup()
			out.Group, out.ErrorCode, out.ErrorMessage = id, noGroupRight, missing(rights.DescribeGroup, "the group")
			resp.Groups = append(resp.Groups, out)
		}
	})
}

// checkConsumerGroupDescribe hides the members of a group that has a topic which the client may not describe.
func checkConsumerGroupDescribe(a *asker, req *kmsg.ConsumerGroupDescribeRequest) bool {
	refused := withhold(&req.Groups, func(id *string) bool { return a.may(rights.DescribeGroup, *id) })
	return amend(a, len(req.Groups) > 0 || len(refused) == 0, func(resp *kmsg.ConsumerGroupDescribeResponse) {
		for i := range resp.Groups {
			if g := &resp.Groups[i]; a.hidesMembers(g) {
				g.ErrorCode, g.ErrorMessage, g.Members = noTopicRight, missing(rights.SeeAssignment, "all topics of the group"), nil
			}
		}
		for _, id := range dedupe(refused, identity) {
			out := kmsg.NewConsumerGroupDescribeResponseGroup()
			out.Group, out.ErrorCode, out.ErrorMessage = id, noGroupRight, missing(rights.DescribeGroup, "the group")
			resp.Groups = append(resp.Groups, out)
		}
	})
}

func (a *asker) hidesMembers(g *kmsg.ConsumerGroupDescribeResponseGroup) bool {
	hidden := func(t kmsg.AssignmentTopicPartition) bool { return !a.may(rights.SeeAssignment, t.Topic) }
	return slices.ContainsFunc(g.Members, func(m kmsg.ConsumerGroupDescribeResponseGroupMember) bool {
		return slices.ContainsFunc(m.Assignment.TopicPartitions, hidden) || slices.ContainsFunc(m.TargetAssignment.TopicPartitions, hidden)
	})
}

// checkListGroups lists the groups that the client may describe.
func checkListGroups(a *asker, _ *kmsg.ListGroupsRequest) bool {
	return amend(a, true, func(resp *kmsg.ListGroupsResponse) {
		resp.Groups = slices.DeleteFunc(resp.Groups, func(g kmsg.ListGroupsResponseGroup) bool {
			return !rights.ShowsGroup(a.Authority, a.client, g.Group)
		})
	})
}

func checkFindCoordinator(a *asker, req *kmsg.FindCoordinatorRequest) bool {
	rule := rights.DescribeGroup
	switch req.CoordinatorType {
	case transactionKey:
		rule = rights.DescribeTransaction
	case shareKey:
		rule = rights.ActAsBroker
	}
	err := rule.Code()
	allowed := func(key *string) bool { return a.may(rule, *key) }
	if a.call.Version < 4 {
		return allowed(&req.CoordinatorKey) || refuse(a, err, func(r *kmsg.FindCoordinatorResponse) {
			r.ErrorCode, r.ErrorMessage, r.NodeID, r.Port = err.Code, missing(rule, nameOf(rule)), -1, -1
		})
	}
	refused := withhold(&req.CoordinatorKeys, allowed)
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.CoordinatorKeys) > 0, func(resp *kmsg.FindCoordinatorResponse) {
		for _, key := range refused {
			out := kmsg.NewFindCoordinatorResponseCoordinator()
			out.Key, out.NodeID, out.Port, out.ErrorCode, out.ErrorMessage = key, -1, -1, err.Code, missing(rule, nameOf(rule))
			resp.Coordinators = append(resp.Coordinators, out)
		}
	})
}
