package protocol

import "github.com/troupe/troupe/actors/msg"

// Request is what clients can do by publishing to a subject, or by subscribing to it, with the rights that it needs.
type Request struct {
	Kind Kind
	// Verb is that of a GroupRequest or an AdminRequest, "" for the other kinds.
	Verb string
	// Subject has <topic>, <group> and <N> for the names and numbers in it.
	Subject string
	Rights  []Right
	// Note completes the rights. A request needs rights or a note.
	Note string
}

// Right is an operation on a type of resource. They are Kafka's.
type Right struct {
	Operation msg.ACLOperation
	Resource  msg.ACLResource
}

var (
	readTopic   = Right{msg.ReadOperation, msg.TopicACLResource}
	writeTopic  = Right{msg.WriteOperation, msg.TopicACLResource}
	readGroup   = Right{msg.ReadOperation, msg.GroupACLResource}
	transaction = Right{msg.WriteOperation, msg.TransactionalIDACLResource}
)

// Requests returns all that clients can do. The table in docs/reference/nats-api.md is made from it. It decides
// nothing: the rules are in gateway/broker/rights, and a test of cmd/node holds that a node needs exactly these rights.
func Requests() []Request {
	const inTransactions = "in a transaction also Write on transactional id"
	all := []Request{
		{Publish, "", "troupe.<topic>", []Right{writeTopic}, "to create it, Create, too; " + inTransactions},
		{Publish, "", "troupe.<topic>.p<N>", []Right{writeTopic}, inTransactions},
		{Lead, "", "troupe.topic.<topic>.p<N>", []Right{writeTopic}, inTransactions},
		{Fetch, "", "troupe.fetch.<topic>.p<N>", []Right{readTopic}, ""},
		{Lead, "", "troupe.topic.<topic>.p<N>.fetch", []Right{readTopic}, ""},
		{Tail, "", "troupe.tail.<topic>", []Right{readTopic}, ""},
		{Tail, "", "troupe.ascii.tail.<topic>", []Right{readTopic}, ""},
	}
	for _, r := range []Request{
		{Verb: VerbPull, Rights: []Right{readGroup, readTopic}},
		{Verb: VerbPush, Rights: []Right{readGroup, readTopic}},
		{Verb: VerbCredit, Rights: []Right{readGroup}},
		{Verb: VerbCommit, Rights: []Right{readGroup, readTopic}, Note: inTransactions},
		{Verb: VerbSeek, Rights: []Right{readGroup, readTopic}},
		{Verb: VerbLeave, Rights: []Right{readGroup}},
		{Verb: VerbDescribe, Rights: []Right{{msg.DescribeOperation, msg.GroupACLResource}},
			Note: "to see members and offsets, on their topics, too"},
		{Verb: VerbTake, Rights: []Right{readGroup, readTopic}},
		{Verb: VerbAck, Rights: []Right{readGroup, readTopic}},
		{Verb: VerbCancelTake, Rights: []Right{readGroup}},
		{Verb: VerbLeaveQueue, Rights: []Right{readGroup}},
	} {
		r.Kind, r.Subject = GroupRequest, Prefix+group+".<group>."+r.Verb
		all = append(all, r)
	}
	onTopic := func(op msg.ACLOperation) []Right { return []Right{{op, msg.TopicACLResource}} }
	for _, r := range []Request{
		{Verb: ListTopics, Note: "nothing; lists the topics with Describe"},
		{Verb: DescribeTopics, Rights: onTopic(msg.DescribeOperation), Note: "to see configs, DescribeConfigs, too; to create it, Create"},
		{Verb: CreateTopics, Rights: onTopic(msg.CreateOperation), Note: "or cluster"},
		{Verb: DeleteTopics, Rights: onTopic(msg.DeleteOperation), Note: "or All on cluster"},
		{Verb: DeleteRecords, Rights: onTopic(msg.DeleteOperation)},
		{Verb: Lookup, Rights: onTopic(msg.ReadOperation)},
		{Verb: CreatePartitions, Rights: onTopic(msg.AlterOperation)},
		{Verb: AlterConfigs, Rights: onTopic(msg.AlterConfigsOperation)},
		{Verb: DescribeCluster, Note: "nothing"},
		{Verb: InitProducerID, Rights: []Right{{msg.IdempotentWriteOperation, msg.ClusterACLResource}}, Note: "or Write on any topic"},
		{Verb: InitTransactions, Rights: []Right{transaction}},
		{Verb: EndTransaction, Rights: []Right{transaction}},
		{Verb: ListGroups, Note: "nothing; lists the groups with Describe, or all with Describe on cluster"},
		{Verb: DeleteGroups, Rights: []Right{{msg.DeleteOperation, msg.GroupACLResource}}},
		{Verb: AlterGroupConfigs, Rights: []Right{{msg.AlterConfigsOperation, msg.GroupACLResource}},
			Note: "to set a dead-letter topic, Write on it, too"},
		{Verb: DescribeGroupConfigs, Rights: []Right{{msg.DescribeConfigsOperation, msg.GroupACLResource}}},
	} {
		r.Kind, r.Subject = AdminRequest, Prefix+admin+"."+r.Verb
		all = append(all, r)
	}
	return all
}
