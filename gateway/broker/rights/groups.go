package rights

import (
	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
)

// Rules for groups. The name is a group's.
var (
	// JoinGroup is all that a member does: join, sync, heartbeat and leave. Its records need Consume.
	JoinGroup = onGroup(msg.ReadOperation, "reading as group")
	// CommitOffsets commits or resets a group's offsets, as a member or not. Each topic needs CommitTopic.
	CommitOffsets = onGroup(msg.ReadOperation, "committing for group")
	// DescribeGroup shows a group's coordinator, state and offsets. Members need SeeAssignment, and offsets SeeOffsets.
	DescribeGroup = onGroup(msg.DescribeOperation, "describing group")
	DeleteGroup   = onGroup(msg.DeleteOperation, "deleting group")
	// DeleteOffsets deletes some of a group's offsets. Each topic needs CommitTopic.
	DeleteOffsets        = onGroup(msg.DeleteOperation, "deleting offsets of group")
	DescribeGroupConfigs = onGroup(msg.DescribeConfigsOperation, "describing the configs of group")
	AlterGroupConfigs    = onGroup(msg.AlterConfigsOperation, "altering the configs of group")
)

// Rules for the topics of a group. The name is a topic's.
var (
	// Subscribe names a topic in the subscription of a member that fetches by itself, as Kafka's consumers do.
	Subscribe = onTopic(msg.DescribeOperation, "subscribing to")
	// CommitTopic changes a group's offsets for a topic.
	CommitTopic = onTopic(msg.ReadOperation, "reading")
	// SeeAssignment shows the members of a group. It is needed for every topic that is assigned to one of them.
	SeeAssignment = onTopic(msg.DescribeOperation, "describing the consumers of")
)

// GroupDetails shows the members, topics and lag of a group in a list.
var GroupDetails = Filter{DescribeGroup}

// ShowsGroup is the Filter for a list of groups. A client that may describe the cluster sees the names of all.
func ShowsGroup(a *auth.Authority, c *auth.Client, group string) bool {
	return ClusterDetails.Shows(a, c, "") || GroupDetails.Shows(a, c, group)
}

// GroupOperations returns what a client may do to a group, as a bit for each operation (KIP-430).
func GroupOperations(a *auth.Authority, c *auth.Client, group string) int32 {
	return a.AuthorizedOperations(c, msg.GroupACLResource, group)
}
