package kafka

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
)

var noGroupRight = kerr.GroupAuthorizationFailed.Code

func (a *asker) mayGroup(op msg.ACLOperation, id string) bool {
	return a.may(op, msg.GroupACLResource, id)
}

// ofGroup checks an operation on the one group that a request is about.
func ofGroup[Q kmsg.Request, P kmsg.Response](op msg.ACLOperation, group func(Q) string, set func(P)) func(*asker) bool {
	return checks(func(a *asker, req Q) bool {
		return a.mayGroup(op, group(req)) || refuse(a, kerr.GroupAuthorizationFailed, set)
	})
}

var (
	checkJoinGroup = ofGroup(msg.ReadOperation, func(q *kmsg.JoinGroupRequest) string { return q.Group },
		func(r *kmsg.JoinGroupResponse) { r.ErrorCode, r.Generation = noGroupRight, -1 })
	checkHeartbeat = ofGroup(msg.ReadOperation, func(q *kmsg.HeartbeatRequest) string { return q.Group },
		func(r *kmsg.HeartbeatResponse) { r.ErrorCode = noGroupRight })
	checkLeaveGroup = ofGroup(msg.ReadOperation, func(q *kmsg.LeaveGroupRequest) string { return q.Group },
		func(r *kmsg.LeaveGroupResponse) { r.ErrorCode = noGroupRight })
	checkSyncGroup = ofGroup(msg.ReadOperation, func(q *kmsg.SyncGroupRequest) string { return q.Group },
		func(r *kmsg.SyncGroupResponse) { r.ErrorCode = noGroupRight })
)

// checkConsumerGroupHeartbeat refuses a member that subscribes to a topic by a name that it may not describe. The coordinator
// leaves such topics out of what a pattern matches. They are removed from the assignment here, too, as that of release 28375a93
// does not.
func checkConsumerGroupHeartbeat(a *asker, req *kmsg.ConsumerGroupHeartbeatRequest) bool {
	if !a.mayGroup(msg.ReadOperation, req.Group) {
		return refuse(a, kerr.GroupAuthorizationFailed, func(r *kmsg.ConsumerGroupHeartbeatResponse) {
			r.ErrorCode, r.ErrorMessage = noGroupRight, missing(msg.ReadOperation, "the group")
		})
	}
	for _, topic := range req.SubscribedTopicNames {
		if !a.mayTopic(msg.DescribeOperation, topic) {
			return refuse(a, kerr.TopicAuthorizationFailed, func(r *kmsg.ConsumerGroupHeartbeatResponse) {
				r.ErrorCode, r.ErrorMessage = noTopicRight, missing(msg.DescribeOperation, "all topics of the subscription")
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
				return known && !a.Authority.Shows(a.client, msg.DescribeOperation, msg.TopicACLResource, topic.Name)
			})
	})
}

func checkDeleteGroups(a *asker, req *kmsg.DeleteGroupsRequest) bool {
	refused := withhold(&req.Groups, func(id *string) bool { return a.mayGroup(msg.DeleteOperation, *id) })
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Groups) > 0, func(resp *kmsg.DeleteGroupsResponse) {
		for _, id := range dedupe(refused, identity) {
			out := kmsg.NewDeleteGroupsResponseGroup()
			out.Group, out.ErrorCode, out.ErrorMessage = id, noGroupRight, missing(msg.DeleteOperation, "the group")
			resp.Groups = append(resp.Groups, out)
		}
	})
}

func checkDescribeGroups(a *asker, req *kmsg.DescribeGroupsRequest) bool {
	refused := withhold(&req.Groups, func(id *string) bool { return a.mayGroup(msg.DescribeOperation, *id) })
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.Groups) > 0, func(resp *kmsg.DescribeGroupsResponse) {
		for _, id := range dedupe(refused, identity) {
			out := kmsg.NewDescribeGroupsResponseGroup()
			out.Group, out.ErrorCode, out.ErrorMessage = id, noGroupRight, missing(msg.DescribeOperation, "the group")
			resp.Groups = append(resp.Groups, out)
		}
	})
}

// checkConsumerGroupDescribe hides the members of a group that has a topic which the client may not describe.
func checkConsumerGroupDescribe(a *asker, req *kmsg.ConsumerGroupDescribeRequest) bool {
	refused := withhold(&req.Groups, func(id *string) bool { return a.mayGroup(msg.DescribeOperation, *id) })
	return amend(a, len(req.Groups) > 0 || len(refused) == 0, func(resp *kmsg.ConsumerGroupDescribeResponse) {
		for i := range resp.Groups {
			if g := &resp.Groups[i]; a.hidesMembers(g) {
				g.ErrorCode, g.ErrorMessage, g.Members = noTopicRight, missing(msg.DescribeOperation, "all topics of the group"), nil
			}
		}
		for _, id := range dedupe(refused, identity) {
			out := kmsg.NewConsumerGroupDescribeResponseGroup()
			out.Group, out.ErrorCode, out.ErrorMessage = id, noGroupRight, missing(msg.DescribeOperation, "the group")
			resp.Groups = append(resp.Groups, out)
		}
	})
}

func (a *asker) hidesMembers(g *kmsg.ConsumerGroupDescribeResponseGroup) bool {
	hidden := func(t kmsg.AssignmentTopicPartition) bool { return !a.mayTopic(msg.DescribeOperation, t.Topic) }
	return slices.ContainsFunc(g.Members, func(m kmsg.ConsumerGroupDescribeResponseGroupMember) bool {
		return slices.ContainsFunc(m.Assignment.TopicPartitions, hidden) || slices.ContainsFunc(m.TargetAssignment.TopicPartitions, hidden)
	})
}

// checkListGroups lists the groups that the client may describe.
func checkListGroups(a *asker, _ *kmsg.ListGroupsRequest) bool {
	if a.Authority.Shows(a.client, msg.DescribeOperation, msg.ClusterACLResource, msg.ClusterACLName) {
		return true
	}
	return amend(a, true, func(resp *kmsg.ListGroupsResponse) {
		resp.Groups = slices.DeleteFunc(resp.Groups, func(g kmsg.ListGroupsResponseGroup) bool {
			return !a.Authority.Shows(a.client, msg.DescribeOperation, msg.GroupACLResource, g.Group)
		})
	})
}

func checkFindCoordinator(a *asker, req *kmsg.FindCoordinatorRequest) bool {
	op, on, err := msg.DescribeOperation, msg.GroupACLResource, kerr.GroupAuthorizationFailed
	switch req.CoordinatorType {
	case transactionKey:
		on, err = msg.TransactionalIDACLResource, kerr.TransactionalIDAuthorizationFailed
	case shareKey:
		op, on, err = msg.ClusterActionOperation, msg.ClusterACLResource, kerr.ClusterAuthorizationFailed
	}
	allowed := func(key *string) bool {
		if on == msg.ClusterACLResource {
			return a.mayCluster(op)
		}
		return a.may(op, on, *key)
	}
	if a.call.Version < 4 {
		return allowed(&req.CoordinatorKey) || refuse(a, err, func(r *kmsg.FindCoordinatorResponse) {
			r.ErrorCode, r.ErrorMessage, r.NodeID, r.Port = err.Code, missing(op, nameOf(on)), -1, -1
		})
	}
	refused := withhold(&req.CoordinatorKeys, allowed)
	if len(refused) == 0 {
		return true
	}
	return amend(a, len(req.CoordinatorKeys) > 0, func(resp *kmsg.FindCoordinatorResponse) {
		for _, key := range refused {
			out := kmsg.NewFindCoordinatorResponseCoordinator()
			out.Key, out.NodeID, out.Port, out.ErrorCode, out.ErrorMessage = key, -1, -1, err.Code, missing(op, nameOf(on))
			resp.Coordinators = append(resp.Coordinators, out)
		}
	})
}
