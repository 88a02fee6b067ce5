package rights

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
)

// Rules for the cluster. They take no name. Every client may see the cluster's id and the addresses of its nodes.
var (
	// InspectCluster shows nodes, disks, the quorum, reassignments, users and ACLs.
	InspectCluster = onCluster(msg.DescribeOperation, "inspecting the cluster")
	// AdministerCluster changes those, elects leaders, raises feature levels and recovers.
	AdministerCluster = onCluster(msg.AlterOperation, "administering the cluster")
	// DescribeClusterConfigs and AlterClusterConfigs cover quotas, and all configs that belong to no topic and no group.
	DescribeClusterConfigs = onCluster(msg.DescribeConfigsOperation, "describing the cluster's configs")
	AlterClusterConfigs    = onCluster(msg.AlterConfigsOperation, "altering the cluster's configs")
	// ActAsBroker sends what in Kafka only brokers send to each other.
	ActAsBroker = onCluster(msg.ClusterActionOperation, "acting as a broker")
)

// ClusterDetails shows what InspectCluster allows, in a response that has other parts without it, such as a probe's.
var ClusterDetails = Filter{InspectCluster}

// ClusterOperations returns what a client may do to the cluster, as a bit for each operation (KIP-430). It is 0 for a client that may
// not inspect the cluster.
func ClusterOperations(a *auth.Authority, c *auth.Client) int32 {
	if !ClusterDetails.Shows(a, c, "") {
		return 0
	}
	return a.AuthorizedOperations(c, msg.ClusterACLResource, msg.ClusterACLName)
}

// DescribeConfigs returns the rule for reading the configs of a type of resource.
func DescribeConfigs(t msg.ResourceType) *Rule {
	return byResource(t, DescribeTopicConfigs, DescribeGroupConfigs, DescribeClusterConfigs)
}

// AlterConfigs returns the rule for changing the configs of a type of resource.
func AlterConfigs(t msg.ResourceType) *Rule {
	return byResource(t, AlterTopicConfigs, AlterGroupConfigs, AlterClusterConfigs)
}

func byResource(t msg.ResourceType, topic, group, cluster *Rule) *Rule {
	switch t {
	case msg.TopicResource:
		return topic
	case msg.GroupResource:
		return group
	}
	return cluster
}

// Rules for delegation tokens.
var (
	// CreateTokenFor creates a token whose owner is another user. The name is that principal.
	CreateTokenFor = &Rule{op: msg.CreateTokensOperation, on: msg.UserACLResource, code: kerr.DelegationTokenAuthorizationFailed,
		doing: "creating a token of"}
	// DescribeToken is one of the ways to pass ShowsToken. The name is the token's id.
	DescribeToken = &Rule{op: msg.DescribeOperation, on: msg.DelegationTokenACLResource, code: kerr.DelegationTokenAuthorizationFailed,
		doing: "describing token"}
	// RevokeTokens ends the tokens of other users at once, as deleting them would. Users of OAuth and certificates can't be deleted.
	RevokeTokens = Filter{AdministerCluster}
)

// ShowsToken is the Filter for a list of delegation tokens. Their owners, requesters and renewers need no ACL. c must not be nil.
func ShowsToken(a *auth.Authority, c *auth.Client, t *msg.DelegationToken) bool {
	principal := c.Principal.String()
	return t.Owner == principal || t.Requester == principal || slices.Contains(t.Renewers, principal) ||
		Filter{DescribeToken}.Shows(a, c, t.ID) || a.Shows(c, msg.DescribeTokensOperation, msg.UserACLResource, t.Owner)
}
