package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
)

// needs has the rights that each API needs. An API can't be registered without being here. The table in the package's
// documentation is made from it.
var needs = map[string]need{
	// Records.
	"Produce": {
		rights: []right{onTopic(msg.WriteOperation), onTransaction(msg.WriteOperation)}, byID: 13,
		note: "the latter for transactional records only",
	},
	"Fetch":                {rights: []right{onTopic(msg.ReadOperation)}, byID: 13},
	"ListOffsets":          {rights: []right{onTopic(msg.DescribeOperation)}, check: checks(checkListOffsets)},
	"OffsetForLeaderEpoch": {rights: []right{onTopic(msg.DescribeOperation)}, check: checks(checkOffsetForLeaderEpoch)},
	"DeleteRecords":        {rights: []right{onTopic(msg.DeleteOperation)}, check: checks(checkDeleteRecords)},
	"DescribeProducers":    {rights: []right{onTopic(msg.ReadOperation)}, check: checks(checkDescribeProducers)},
	"InitProducerID": {
		rights: []right{onTransaction(msg.WriteOperation)}, check: checks(checkInitProducerID),
		note: "without one, Write on any topic or IdempotentWrite on cluster",
	},

	// Topics.
	"Metadata": {
		rights: []right{onTopic(msg.DescribeOperation)}, check: checks(checkMetadata), byID: 12,
		note: "to create a missing topic, Create, too",
	},
	"DescribeTopicPartitions": {rights: []right{onTopic(msg.DescribeOperation)}, check: checks(checkDescribeTopicPartitions)},
	"CreateTopics": {
		rights: []right{onTopic(msg.CreateOperation)}, check: checks(checkCreateTopics),
		note: "or cluster; to see the configs, DescribeConfigs on topic",
	},
	"DeleteTopics": {
		rights: []right{onTopic(msg.DeleteOperation)}, check: checks(checkDeleteTopics), byID: 6, note: "or All on cluster",
	},
	"CreatePartitions": {rights: []right{onTopic(msg.AlterOperation)}, check: checks(checkCreatePartitions)},

	// Groups.
	"FindCoordinator": {
		rights: []right{onGroup(msg.DescribeOperation), onTransaction(msg.DescribeOperation)}, check: checks(checkFindCoordinator),
		note: "as the key is; for share groups ClusterAction on cluster",
	},
	"JoinGroup":  {rights: []right{onGroup(msg.ReadOperation)}, check: checkJoinGroup},
	"SyncGroup":  {rights: []right{onGroup(msg.ReadOperation)}, check: checkSyncGroup},
	"Heartbeat":  {rights: []right{onGroup(msg.ReadOperation)}, check: checkHeartbeat},
	"LeaveGroup": {rights: []right{onGroup(msg.ReadOperation)}, check: checkLeaveGroup},
	"ConsumerGroupHeartbeat": {
		rights: []right{onGroup(msg.ReadOperation), onTopic(msg.DescribeOperation)}, check: checks(checkConsumerGroupHeartbeat),
	},
	"OffsetCommit": {
		rights: []right{onGroup(msg.ReadOperation), onTopic(msg.ReadOperation)}, check: checks(checkOffsetCommit), byID: 10,
	},
	"OffsetFetch": {
		rights: []right{onGroup(msg.DescribeOperation), onTopic(msg.DescribeOperation)}, check: checks(checkOffsetFetch), byID: 10,
	},
	"OffsetDelete": {rights: []right{onGroup(msg.DeleteOperation), onTopic(msg.ReadOperation)}, check: checks(checkOffsetDelete)},
	"ListGroups": {
		rights: []right{onGroup(msg.DescribeOperation)}, check: checks(checkListGroups), note: "or cluster",
	},
	"DescribeGroups": {rights: []right{onGroup(msg.DescribeOperation)}, check: checks(checkDescribeGroups)},
	"ConsumerGroupDescribe": {
		rights: []right{onGroup(msg.DescribeOperation), onTopic(msg.DescribeOperation)}, check: checks(checkConsumerGroupDescribe),
		note: "all that are assigned",
	},
	"DeleteGroups": {rights: []right{onGroup(msg.DeleteOperation)}, check: checks(checkDeleteGroups)},

	// Transactions.
	"AddPartitionsToTxn": {
		rights: []right{onTransaction(msg.WriteOperation), onTopic(msg.WriteOperation)}, check: checks(checkAddPartitionsToTxn),
		note: "from v4 on ClusterAction on cluster",
	},
	"AddOffsetsToTxn": {rights: []right{onTransaction(msg.WriteOperation), onGroup(msg.ReadOperation)},
		check: checks(checkAddOffsetsToTxn)},
	"TxnOffsetCommit": {
		rights: []right{onTransaction(msg.WriteOperation), onGroup(msg.ReadOperation), onTopic(msg.ReadOperation)},
		check:  checks(checkTxnOffsetCommit),
	},
	"EndTxn": {rights: []right{onTransaction(msg.WriteOperation)}, check: checks(checkEndTxn)},
	"WriteTxnMarkers": {
		rights: []right{onCluster(msg.ClusterActionOperation)}, check: checks(checkWriteTxnMarkers), note: "or Alter",
	},
	"DescribeTransactions": {
		rights: []right{onTransaction(msg.DescribeOperation)}, check: checks(checkDescribeTransactions),
		note: "to see its topics, on them, too",
	},
	"ListTransactions": {rights: []right{onTransaction(msg.DescribeOperation)}, check: checks(checkListTransactions)},

	// Configs and quotas.
	"DescribeConfigs": {
		rights: []right{onTopic(msg.DescribeConfigsOperation), onGroup(msg.DescribeConfigsOperation),
			onCluster(msg.DescribeConfigsOperation)},
		check: checks(checkDescribeConfigs), note: ofResource,
	},
	"AlterConfigs": {
		rights: []right{onTopic(msg.AlterConfigsOperation), onGroup(msg.AlterConfigsOperation), onCluster(msg.AlterConfigsOperation)},
		check:  checks(checkAlterConfigs), note: ofResource,
	},
	"IncrementalAlterConfigs": {
		rights: []right{onTopic(msg.AlterConfigsOperation), onGroup(msg.AlterConfigsOperation), onCluster(msg.AlterConfigsOperation)},
		check:  checks(checkIncrementalAlterConfigs), note: ofResource,
	},
	"ListConfigResources": needCluster(msg.DescribeConfigsOperation,
		func(_ *kmsg.ListConfigResourcesRequest, r *kmsg.ListConfigResourcesResponse, _ *string) {
			r.ErrorCode = noClusterRight
		}),
	"DescribeClientQuotas": needCluster(msg.DescribeConfigsOperation,
		func(_ *kmsg.DescribeClientQuotasRequest, r *kmsg.DescribeClientQuotasResponse, text *string) {
			r.ErrorCode, r.ErrorMessage = noClusterRight, text
		}),
	"AlterClientQuotas": needCluster(msg.AlterConfigsOperation, refuseQuotas),

	// The cluster.
	"ApiVersions":     {note: "nothing"},
	"DescribeCluster": {note: "nothing; to see the authorized operations, Describe on cluster"},
	"DescribeLogDirs": needCluster(msg.DescribeOperation,
		func(_ *kmsg.DescribeLogDirsRequest, r *kmsg.DescribeLogDirsResponse, _ *string) {
			r.ErrorCode = noClusterRight
		}),
	"AlterReplicaLogDirs":       needCluster(msg.AlterOperation, refuseReplicaMoves),
	"ElectLeaders":              needCluster(msg.AlterOperation, refuseElection),
	"AlterPartitionAssignments": needCluster(msg.AlterOperation, refuseReassignments),
	"ListPartitionReassignments": needCluster(msg.DescribeOperation,
		func(_ *kmsg.ListPartitionReassignmentsRequest, r *kmsg.ListPartitionReassignmentsResponse, text *string) {
			r.ErrorCode, r.ErrorMessage = noClusterRight, text
		}),
	"DescribeQuorum": needCluster(msg.DescribeOperation,
		func(_ *kmsg.DescribeQuorumRequest, r *kmsg.DescribeQuorumResponse, text *string) {
			r.ErrorCode, r.ErrorMessage = noClusterRight, text
		}),
	"UpdateFeatures": needCluster(msg.AlterOperation,
		func(_ *kmsg.UpdateFeaturesRequest, r *kmsg.UpdateFeaturesResponse, text *string) {
			r.ErrorCode, r.ErrorMessage = noClusterRight, text
		}),
	"UnregisterBroker": needCluster(msg.AlterOperation,
		func(_ *kmsg.UnregisterBrokerRequest, r *kmsg.UnregisterBrokerResponse, text *string) {
			r.ErrorCode, r.ErrorMessage = noClusterRight, text
		}),

	// Security.
	"SASLHandshake":    {note: "nothing"},
	"SASLAuthenticate": {note: "nothing"},
	"DescribeACLs": needCluster(msg.DescribeOperation,
		func(_ *kmsg.DescribeACLsRequest, r *kmsg.DescribeACLsResponse, text *string) {
			r.ErrorCode, r.ErrorMessage = noClusterRight, text
		}),
	"CreateACLs": needCluster(msg.AlterOperation, refuseNewACLs),
	"DeleteACLs": needCluster(msg.AlterOperation, refuseACLDeletion),
	"DescribeUserSCRAMCredentials": needCluster(msg.DescribeOperation,
		func(_ *kmsg.DescribeUserSCRAMCredentialsRequest, r *kmsg.DescribeUserSCRAMCredentialsResponse, text *string) {
			r.ErrorCode, r.ErrorMessage = noClusterRight, text
		}),
	"AlterUserSCRAMCredentials": needCluster(msg.AlterOperation, refuseCredentials),
	"CreateDelegationToken":     {rights: []right{{msg.CreateTokensOperation, msg.UserACLResource}}, note: "for the token of another user"},
	"RenewDelegationToken":      {note: "to be the token's owner or one of its renewers"},
	"ExpireDelegationToken":     {note: "to be the token's owner or one of its renewers"},
	"DescribeDelegationToken": {
		rights: []right{{msg.DescribeOperation, msg.DelegationTokenACLResource}},
		note:   "or DescribeTokens on its owner; nothing for owner and renewers",
	},
}

const ofResource = "as the resource is"

func onTopic(op msg.ACLOperation) right       { return right{op, msg.TopicACLResource} }
func onGroup(op msg.ACLOperation) right       { return right{op, msg.GroupACLResource} }
func onCluster(op msg.ACLOperation) right     { return right{op, msg.ClusterACLResource} }
func onTransaction(op msg.ACLOperation) right { return right{op, msg.TransactionalIDACLResource} }

// nameOf returns a type of resource as messages name it.
func nameOf(t msg.ACLResource) string { return "the " + auth.ResourceName(t) }

// missing returns the message of a refusal.
func missing(op msg.ACLOperation, on string) *string {
	text := "not authorized: this needs " + auth.OperationName(op) + " on " + on
	return &text
}
