package configs

// topicDefaultKeys are the configs of creating and deleting topics.
var topicDefaultKeys = []*Key{
	{
		Name: "alter.config.policy.class.name", Type: Class, ReadOnly: true,
		Doc:    "A plug-in that can reject changes of configs.",
		Effect: ownBounds,
	},
	{
		Name: "auto.create.topics.enable", Type: Boolean, Default: is("true"), ReadOnly: true,
		Doc: "Whether a topic that a client requests by name is created automatically if it does not exist, with the " +
			"defaults. Turn it off to prevent misspelt names from becoming topics.",
	},
	{
		Name: "create.topic.policy.class.name", Type: Class, ReadOnly: true,
		Doc:    "A plug-in that can reject the creation of topics, for example because of their names.",
		Effect: ownBounds,
	},
	{
		Name: "default.replication.factor", Type: Int, Default: is("1"), ReadOnly: true,
		Doc:    "How many replicas the partitions of a topic get if the request does not specify it, as with automatic creation.",
		Effect: "Works as in Kafka. If it is not set, it is 3 in a cluster of three nodes or more.",
	},
	{
		Name: "delete.topic.enable", Type: Boolean, Default: is("true"), ReadOnly: true,
		Doc: "Whether topics can be deleted. If it is false, DeleteTopics fails with TOPIC_DELETION_DISABLED.",
	},
	{
		Name: "max.request.partition.size.limit", Type: Int, Default: is("2000"), allowed: atLeast(1), ReadOnly: true,
		Doc: "The maximum number of partitions in a DescribeTopicPartitions response. Clients request the remaining ones separately.",
	},
	{
		Name: "num.partitions", Type: Int, Default: is("1"), allowed: atLeast(1), ReadOnly: true,
		Doc: "How many partitions a topic gets if the request does not specify it, as with automatic creation.",
	},
}
