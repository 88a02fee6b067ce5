package kafka

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/broker/rights"
)

var noClusterRight = kerr.ClusterAuthorizationFailed.Code

// needCluster is the need of an API whose whole request has one rule about the cluster. set puts the error and its text
// into the answer.
func needCluster[Q kmsg.Request, P kmsg.Response](rule *rights.Rule, set func(req Q, resp P, text *string)) need {
	return need{
		rules: of(rule),
		check: checks(func(a *asker, req Q) bool {
			return a.may(rule, "") || refuse(a, rule.Code(),
				func(resp P) { set(req, resp, missing(rule, "the cluster")) })
		}),
	}
}

func refuseReplicaMoves(req *kmsg.AlterReplicaLogDirsRequest, resp *kmsg.AlterReplicaLogDirsResponse, _ *string) {
	for _, dir := range req.Dirs {
		for _, t := range dir.Topics {
			out := kmsg.NewAlterReplicaLogDirsResponseTopic()
			out.Topic = t.Topic
			for _, p := range t.Partitions {
				out.Partitions = append(out.Partitions, kmsg.AlterReplicaLogDirsResponseTopicPartition{Partition: p,
					ErrorCode: noClusterRight})
			}
			resp.Topics = append(resp.Topics, out)
		}
	}
}

func refuseElection(req *kmsg.ElectLeadersRequest, resp *kmsg.ElectLeadersResponse, text *string) {
	rejectElection(resp, req, msg.Errorf(kerr.ClusterAuthorizationFailed, "%s", *text))
}

func refuseReassignments(req *kmsg.AlterPartitionAssignmentsRequest, resp *kmsg.AlterPartitionAssignmentsResponse, text *string) {
	rejectReassignments(resp, req, msg.Errorf(kerr.ClusterAuthorizationFailed, "%s", *text))
}

func refuseNewACLs(req *kmsg.CreateACLsRequest, resp *kmsg.CreateACLsResponse, text *string) {
	for range req.Creations {
		resp.Results = append(resp.Results, kmsg.CreateACLsResponseResult{ErrorCode: noClusterRight, ErrorMessage: text})
	}
}

func refuseACLDeletion(req *kmsg.DeleteACLsRequest, resp *kmsg.DeleteACLsResponse, text *string) {
	for range req.Filters {
		resp.Results = append(resp.Results, kmsg.DeleteACLsResponseResult{ErrorCode: noClusterRight, ErrorMessage: text})
	}
}

func refuseQuotas(req *kmsg.AlterClientQuotasRequest, resp *kmsg.AlterClientQuotasResponse, text *string) {
	for _, e := range req.Entries {
		out := kmsg.AlterClientQuotasResponseEntry{ErrorCode: noClusterRight, ErrorMessage: text}
		for _, part := range e.Entity {
			out.Entity = append(out.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: part.Type, Name: part.Name})
		}
		resp.Entries = append(resp.Entries, out)
	}
}

func refuseCredentials(req *kmsg.AlterUserSCRAMCredentialsRequest, resp *kmsg.AlterUserSCRAMCredentialsResponse, text *string) {
	var users []string
	for _, d := range req.Deletions {
		users = append(users, d.Name)
	}
	for _, u := range req.Upsertions {
		users = append(users, u.Name)
	}
	for _, user := range dedupe(users, identity) {
		resp.Results = append(resp.Results, kmsg.AlterUserSCRAMCredentialsResponseResult{
			User: user, ErrorCode: noClusterRight, ErrorMessage: text,
		})
	}
}
