package kafka

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe/troupe/gateway/auth"
	"github.com/troupe/troupe/gateway/broker/rights"
)

// needs has the rules of each API. An API can't be registered without being here. The table in the package's
// documentation is made from it.
var needs = map[string]need{
	// Records.
	"Produce": {
		rules: of(rights.Produce, rights.ProduceInTransaction), byID: 13,
		note: "the latter for transactional records only",
	},
	"Fetch":                {rules: of(rights.Consume), byID: 13},
	"ListOffsets":          {rules: of(rights.SeeOffsets), check: checks(checkListOffsets)},
	"OffsetForLeaderEpoch": {rules: of(rights.SeeOffsets), check: checks(checkOffsetForLeaderEpoch)},
	"DeleteRecords":        {rules: of(rights.DeleteRecords), check: checks(checkDeleteRecords)},
	"DescribeProducers":    {rules: of(rights.DescribeProducers), check: checks(checkDescribeProducers)},
	"InitProducerID": {
		rules: of(rights.Transact), check: checks(checkInitProducerID),
		note: "without one, Write on any topic or IdempotentWrite on cluster",
	},

	// Topics.
	"Metadata": {
		rules: of(rights.DescribeTopic), check: checks(checkMetadata), byID: 12,
		note: "to create a missing topic, Create, too",
	},
	"DescribeTopicPartitions": {rules: of(rights.DescribeTopic), check: checks(checkDescribeTopicPartitions)},
	"CreateTopics": {
		rules: of(rights.CreateTopic), check: checks(checkCreateTopics),
		note: "or cluster; to see the configs, DescribeConfigs on topic",
	},
	"DeleteTopics": {
		rules: of(rights.DeleteTopic), check: checks(checkDeleteTopics), byID: 6, note: "or All on cluster",
	},
	"CreatePartitions": {rules: of(rights.AddPartitions), check: checks(checkCreatePartitions)},

	// Groups.
	"FindCoordinator": {
		rules: of(rights.DescribeGroup, rights.DescribeTransaction), check: checks(checkFindCoordinator),
		note: "as the key is; for share groups ClusterAction on cluster",
	},
	"JoinGroup":  {rules: of(rights.JoinGroup), check: checkJoinGroup},
	"SyncGroup":  {rules: of(rights.JoinGroup), check: checkSyncGroup},
	"Heartbeat":  {rules: of(rights.JoinGroup), check: checkHeartbeat},
	"LeaveGroup": {rules: of(rights.JoinGroup), check: checkLeaveGroup},
	"ConsumerGroupHeartbeat": {
		rules: of(rights.JoinGroup, rights.Subscribe), check: checks(checkConsumerGroupHeartbeat),
	},
	"OffsetCommit": {
		rules: of(rights.CommitOffsets, rights.CommitTopic), check: checks(checkOffsetCommit), byID: 10,
	},
	"OffsetFetch": {
		rules: of(rights.DescribeGroup, rights.SeeOffsets), check: checks(checkOffsetFetch), byID: 10,
	},
	"OffsetDelete": {rules: of(rights.DeleteOffsets, rights.CommitTopic), check: checks(checkOffsetDelete)},
	"ListGroups": {
		rules: of(rights.DescribeGroup), check: checks(checkListGroups), note: "or cluster",
	},
	"DescribeGroups": {rules: of(rights.DescribeGroup), check: checks(checkDescribeGroups)},
	"ConsumerGroupDescribe": {
		rules: of(rights.DescribeGroup, rights.SeeAssignment), check: checks(checkConsumerGroupDescribe),
		note: "all that are assigned",
	},
	"DeleteGroups": {rules: of(rights.DeleteGroup), check: checks(checkDeleteGroups)},

	// Streams groups.
	"StreamsGroupHeartbeat": {
		rules: of(rights.JoinGroup, rights.Subscribe), check: checks(checkStreamsGroupHeartbeat), note: "and Create on missing ones",
	},
	"StreamsGroupDescribe": {
		rules: of(rights.DescribeGroup, rights.SeeAssignment), check: checks(checkStreamsGroupDescribe), note: "all of the topology",
	},

	// Share groups.
	"ShareGroupHeartbeat": {rules: of(rights.JoinGroup, rights.Subscribe), check: checks(checkShareGroupHeartbeat)},
	"ShareGroupDescribe": {
		rules: of(rights.DescribeGroup, rights.SeeAssignment), check: checks(checkShareGroupDescribe), note: "all that are subscribed",
	},
	"ShareFetch":                {rules: of(rights.JoinGroup, rights.Consume), check: checkShareFetchGroup, byID: 1},
	"ShareAcknowledge":          {rules: of(rights.JoinGroup, rights.Consume), check: checkShareAcknowledge, byID: 1},
	"DescribeShareGroupOffsets": {rules: of(rights.DescribeGroup, rights.SeeOffsets)},
	"AlterShareGroupOffsets":    {rules: of(rights.CommitOffsets, rights.CommitTopic), check: checkAlterShareOffsets},
	"DeleteShareGroupOffsets":   {rules: of(rights.DeleteOffsets, rights.CommitTopic), check: checkDeleteShareOffsets},

	// Transactions.
	"AddPartitionsToTxn": {
		rules: of(rights.ProduceInTransaction, rights.Produce), check: checks(checkAddPartitionsToTxn),
		note: "from v4 on ClusterAction on cluster",
	},
	"AddOffsetsToTxn": {rules: of(rights.CommitInTransaction, rights.CommitOffsets),
		check: checks(checkAddOffsetsToTxn)},
	"TxnOffsetCommit": {
		rules: of(rights.CommitInTransaction, rights.CommitOffsets, rights.CommitTopic),
		check: checks(checkTxnOffsetCommit),
	},
	"EndTxn": {rules: of(rights.Transact), check: checks(checkEndTxn)},
	"WriteTxnMarkers": {
		rules: of(rights.WriteMarkers), check: checks(checkWriteTxnMarkers), note: "or Alter",
	},
	"DescribeTransactions": {
		rules: of(rights.DescribeTransaction), check: checks(checkDescribeTransactions),
		note: "to see its topics, on them, too",
	},
	"ListTransactions": {rules: of(rights.DescribeTransaction), check: checks(checkListTransactions)},

	// Configs and quotas.
	"DescribeConfigs": {
		rules: of(rights.DescribeTopicConfigs, rights.DescribeGroupConfigs, rights.DescribeClusterConfigs),
		check: checks(checkDescribeConfigs), note: ofResource,
	},
	"AlterConfigs": {
		rules: of(rights.AlterTopicConfigs, rights.AlterGroupConfigs, rights.AlterClusterConfigs),
		check: checks(checkAlterConfigs), note: ofResource,
	},
	"IncrementalAlterConfigs": {
		rules: of(rights.AlterTopicConfigs, rights.AlterGroupConfigs, rights.AlterClusterConfigs),
		check: checks(checkIncrementalAlterConfigs), note: ofResource,
	},
	"ListConfigResources": needCluster(rights.DescribeClusterConfigs,
		func(_ *kmsg.ListConfigResourcesRequest, r *kmsg.ListConfigResourcesResponse, _ *string) {
			r.ErrorCode = noClusterRight
		}),
	"DescribeClientQuotas": needCluster(rights.DescribeClusterConfigs,
		func(_ *kmsg.DescribeClientQuotasRequest, r *kmsg.DescribeClientQuotasResponse, text *string) {
			r.ErrorCode, r.ErrorMessage = noClusterRight, text
		}),
	"AlterClientQuotas": needCluster(rights.AlterClusterConfigs, refuseQuotas),

	// The cluster.
	"ApiVersions":     {note: "nothing"},
	"DescribeCluster": {note: "nothing; to see the authorized operations, Describe on cluster"},
	"DescribeLogDirs": needCluster(rights.InspectCluster,
		func(_ *kmsg.DescribeLogDirsRequest, r *kmsg.DescribeLogDirsResponse, _ *string) {
			r.ErrorCode = noClusterRight
		}),
	"AlterReplicaLogDirs":       needCluster(rights.AdministerCluster, refuseReplicaMoves),
	"ElectLeaders":              needCluster(rights.AdministerCluster, refuseElection),
	"AlterPartitionAssignments": needCluster(rights.AdministerCluster, refuseReassignments),
	"ListPartitionReassignments": needCluster(rights.InspectCluster,
		func(_ *kmsg.ListPartitionReassignmentsRequest, r *kmsg.ListPartitionReassignmentsResponse, text *string) {
			r.ErrorCode, r.ErrorMessage = noClusterRight, text
		}),
	"DescribeQuorum": needCluster(rights.InspectCluster,
		func(_ *kmsg.DescribeQuorumRequest, r *kmsg.DescribeQuorumResponse, text *string) {
			r.ErrorCode, r.ErrorMessage = noClusterRight, text
		}),
	"UpdateFeatures": needCluster(rights.AdministerCluster,
		func(_ *kmsg.UpdateFeaturesRequest, r *kmsg.UpdateFeaturesResponse, text *string) {
			r.ErrorCode, r.ErrorMessage = noClusterRight, text
		}),
	"UnregisterBroker": needCluster(rights.AdministerCluster,
		func(_ *kmsg.UnregisterBrokerRequest, r *kmsg.UnregisterBrokerResponse, text *string) {
			r.ErrorCode, r.ErrorMessage = noClusterRight, text
		}),

	// Security.
	"SASLHandshake":    {note: "nothing"},
	"SASLAuthenticate": {note: "nothing"},
	"DescribeACLs": needCluster(rights.InspectCluster,
		func(_ *kmsg.DescribeACLsRequest, r *kmsg.DescribeACLsResponse, text *string) {
			r.ErrorCode, r.ErrorMessage = noClusterRight, text
		}),
	"CreateACLs": needCluster(rights.AdministerCluster, refuseNewACLs),
	"DeleteACLs": needCluster(rights.AdministerCluster, refuseACLDeletion),
	"DescribeUserSCRAMCredentials": needCluster(rights.InspectCluster,
		func(_ *kmsg.DescribeUserSCRAMCredentialsRequest, r *kmsg.DescribeUserSCRAMCredentialsResponse, text *string) {
			r.ErrorCode, r.ErrorMessage = noClusterRight, text
		}),
	"AlterUserSCRAMCredentials": needCluster(rights.AdministerCluster, refuseCredentials),
	"CreateDelegationToken":     {rules: of(rights.CreateTokenFor), note: "for the token of another user"},
	"RenewDelegationToken":      {note: "to be the token's owner or one of its renewers"},
	"ExpireDelegationToken":     {note: "to be the token's owner or a renewer, or Alter on cluster to end it now"},
	"DescribeDelegationToken": {
		rules: of(rights.DescribeToken),
		note:  "or DescribeTokens on its owner; nothing for owner and renewers",
	},
}

const ofResource = "as the resource is"

func of(rules ...*rights.Rule) []*rights.Rule { return rules }

// nameOf returns the resource of a rule as messages name it.
func nameOf(r *rights.Rule) string { return "the " + auth.ResourceName(r.Resource()) }

// missing returns the message of a refusal.
func missing(r *rights.Rule, on string) *string {
	text := "not authorized: this needs " + auth.OperationName(r.Operation()) + " on " + on
	return &text
}
