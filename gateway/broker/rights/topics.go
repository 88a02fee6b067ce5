package rights

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/troupe/troupe/actors/msg"
	"github.com/troupe/troupe/gateway/auth"
)

// Rules for records. The name is a topic's.
var (
	// Produce appends to a topic, or adds its partitions to a transaction. A transaction also needs ProduceInTransaction.
	Produce = onTopic(msg.WriteOperation, "publishing to")
	// Consume reads records, alone or as a member of a group.
	Consume = onTopic(msg.ReadOperation, "reading")
	// SeeOffsets looks up where a partition begins and ends, an offset for a time or an epoch, or what a group has committed for it.
	SeeOffsets        = onTopic(msg.DescribeOperation, "reading")
	DescribeProducers = onTopic(msg.ReadOperation, "describing the producers of")
	DeleteRecords     = onTopic(msg.DeleteOperation, "deleting records of")
)

// GetProducerID gets a producer id without a transactional id. It takes no name: Write on any topic is enough.
var GetProducerID = (&Rule{op: msg.WriteOperation, on: msg.TopicACLResource, anyName: true, code: kerr.ClusterAuthorizationFailed,
	doing: "getting a producer id"}).orOnCluster(msg.IdempotentWriteOperation)

// Rules for the administration of topics. The name is a topic's.
var (
	DescribeTopic = onTopic(msg.DescribeOperation, "describing topic")
	// CreateTopic also applies to a topic that is created on first use, and to the new topic of a fork.
	CreateTopic = onTopic(msg.CreateOperation, "creating topic").orOnCluster(msg.CreateOperation)
	// DeleteTopic accepts Delete on the cluster, which only an ACL for All gives.
	DeleteTopic          = onTopic(msg.DeleteOperation, "deleting topic").orOnCluster(msg.DeleteOperation)
	AddPartitions        = onTopic(msg.AlterOperation, "adding partitions to")
	DescribeTopicConfigs = onTopic(msg.DescribeConfigsOperation, "describing the configs of")
	AlterTopicConfigs    = onTopic(msg.AlterConfigsOperation, "altering the configs of")
)

// Filters for topics.
var (
	// ListedTopic shows a topic's name: in a list of topics, as a match of a pattern, and in what is told of a group or a transaction.
	ListedTopic = Filter{DescribeTopic}
	// ProducerDetails shows which producer holds back the consumers of a topic, in the explanation of a group's lag.
	ProducerDetails = Filter{DescribeProducers}
	// ListedConfigs shows a topic's configs in a response that is about more.
	ListedConfigs = Filter{DescribeTopicConfigs}
	// ListedRecords shows the records of a topic that a wildcard or a pattern matches, and the key that blocks a queue.
	ListedRecords = Filter{Consume}
)

// CheckAutoCreate returns an error if a client that publishes to a missing topic may not create it.
func CheckAutoCreate(a *auth.Authority, c *auth.Client, topic string) error {
	if CreateTopic.Allows(a, c, topic) {
		return nil
	}
	return msg.Errorf(CreateTopic.code, "publishing to %s: there is no such topic, and %s may not create it", topic, c.Principal)
}

// LackedForFork returns what a client lacks to give a new topic the records of another one, in the words of Needs, or nil. It has to
// be allowed to consume the source, except in the last step of a restore, which forks the staging topic.
func LackedForFork(a *auth.Authority, c *auth.Client, source, target string) (lacked []string) {
	if !a.Restores(source, target) && !Consume.Allows(a, c, source) {
		lacked = append(lacked, Consume.Needs(source))
	}
	if !CreateTopic.Allows(a, c, target) {
		lacked = append(lacked, CreateTopic.Needs(target))
	}
	return lacked
}

// TopicOperations returns what a client may do to a topic, as a bit for each operation (KIP-430).
func TopicOperations(a *auth.Authority, c *auth.Client, topic string) int32 {
	return a.AuthorizedOperations(c, msg.TopicACLResource, topic)
}
