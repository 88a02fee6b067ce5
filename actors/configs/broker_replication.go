package configs

// replicationKeys are the configs of replication between nodes, and of quotas for replication and clients.
var replicationKeys = []*Key{
	{
		Name: "alter.log.dirs.replication.quota.window.num", Type: Int, Default: is("11"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "The number of windows over which the quota on moving replicas between directories is measured.",
		Effect: noThrottle,
	},
	{
		Name: "alter.log.dirs.replication.quota.window.size.seconds", Type: Int, Default: is("1"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "The length of a window of the quota on moving replicas between directories.",
		Effect: noThrottle,
	},
	{
		Name: "auto.feature.upgrade.enable", Type: Boolean, Default: is("true"), whenSet: true,
		Doc: "Whether the cluster uses the features of a new release as soon as all nodes run it. After that, no node can go back to the " +
			"previous release.",
	},
	{
		Name: "auto.leader.rebalance.enable", Type: Boolean, Default: is("true"), ReadOnly: true,
		Doc: "Whether leadership automatically returns to the preferred replica of a partition.",
	},
	{
		Name: "client.quota.callback.class", Type: Class, ReadOnly: true,
		Doc:    "A plug-in that determines which quota applies to a client.",
		Effect: noJVM,
	},
	{
		Name: "controller.quota.window.num", Type: Int, Default: is("11"), allowed: atLeast(1), ReadOnly: true,
		Doc: "The number of windows over which the quota on creating and deleting partitions is measured.",
	},
	{
		Name: "controller.quota.window.size.seconds", Type: Int, Default: is("1"), allowed: atLeast(1), ReadOnly: true,
		Doc: "The length of a window of the quota on creating and deleting partitions.",
	},
	{
		Name: DefaultLeaderRacks, Type: List, Default: is(""), allowed: anyElements, whenSet: true, ClusterWide: true,
		Doc: "Not in Kafka: the leader.racks of topics that don't set one, also of the internal ones, whose leaders are the " +
			"coordinators of groups and transactions. If it is set dynamically, it also pins the controller.",
	},
	{
		Name: "follower.replication.throttled.rate", Type: Long, allowed: atLeast(0), whenSet: true,
		Doc: "The bytes per second that a node sends and requests for replicas that move, are repaired, or need the log's files. It " +
			"applies to all topics; entries for voters are not throttled.",
	},
	{
		Name: "leader.imbalance.check.interval.seconds", Type: Long, Default: is("300"), allowed: atLeast(1), ReadOnly: true,
		Doc: "How often the controller checks for leaders that are not the preferred replica. Unless it is set, leaders " +
			"return within 30 s, or later after a relapse.",
	},
	{
		Name: "leader.replication.throttled.rate", Type: Long, allowed: atLeast(0), whenSet: true,
		Doc: "The bytes per second at which a node sends copies of the replicas in leader.replication.throttled.replicas. It " +
			"is set dynamically only.",
		Effect: noThrottle,
	},
	{
		Name: "num.replica.fetchers", Type: Int, Default: is("1"), allowed: atLeast(1),
		Doc:    "How many threads fetch from each other broker. More of them copy more partitions at the same time.",
		Effect: raftReplicates,
	},
	{
		Name: "quota.window.num", Type: Int, Default: is("11"), allowed: atLeast(1), ReadOnly: true,
		Doc: "The number of windows over which a client's quota is measured.",
	},
	{
		Name: "quota.window.size.seconds", Type: Int, Default: is("1"), allowed: atLeast(1), ReadOnly: true,
		Doc: "The length of a window of a client's quota.",
	},
	{
		Name: "replica.alter.log.dirs.io.max.bytes.per.second", Type: Long, allowed: atLeast(0), whenSet: true,
		Doc: "The bytes per second that moving replicas between directories may take. It is set dynamically only.",
	},
	{
		Name: "replica.fetch.backoff.ms", Type: Int, Default: is("1000"), allowed: atLeast(0), ReadOnly: true,
		Doc:    "How long a follower waits after a failed fetch before it fetches the partition again.",
		Effect: raftReplicates,
	},
	{
		Name: "replica.fetch.max.bytes", Type: Int, Default: is("1048576"), allowed: atLeast(0), ReadOnly: true,
		Doc:    "The maximum bytes of one partition that a follower fetches in one request.",
		Effect: raftReplicates,
	},
	{
		Name: "replica.fetch.min.bytes", Type: Int, Default: is("1"), ReadOnly: true,
		Doc:    "The minimum bytes that a follower's fetch waits for.",
		Effect: raftReplicates,
	},
	{
		Name: "replica.fetch.response.max.bytes", Type: Int, Default: is("10485760"), allowed: atLeast(0), ReadOnly: true,
		Doc:    "The maximum size of a fetch response to a follower, over all partitions.",
		Effect: raftReplicates,
	},
	{
		Name: "replica.fetch.wait.max.ms", Type: Int, Default: is("500"), ReadOnly: true,
		Doc:    "The maximum time for which a follower's fetch waits for new records.",
		Effect: raftReplicates,
	},
	{
		Name: "replica.high.watermark.checkpoint.interval.ms", Type: Long, Default: is("5000"), ReadOnly: true,
		Doc:    "How often high watermarks are written to disk.",
		Effect: "Accepted; has no effect here: the high watermark is raft's commit index, which is determined again at the start.",
	},
	{
		Name: "replica.lag.time.max.ms", Type: Long, Default: is("30000"), ReadOnly: true,
		Doc:    "How long a follower may be behind before it no longer counts as in sync.",
		Effect: "Accepted; has no effect here: a follower leaves the ISR after a fixed 30 s without having caught up.",
	},
	{
		Name: RackAwareReads, Type: Boolean, Default: is("false"), whenSet: true,
		Doc: "Not in Kafka: whether this node reads for its NATS and HTTP consumers from an in-sync follower in its own rack, if the " +
			"leader is in another one.",
	},
	{
		Name: "replica.selector.class", Type: String, ReadOnly: true,
		Doc: "A plug-in that chooses the replica from which a consumer reads, for example one in its rack.",
		Effect: "org.apache.kafka.common.replica.RackAwareReplicaSelector sends consumers to a replica in their rack; with any other " +
			"class they read from the leader.",
	},
	{
		Name: "replica.socket.receive.buffer.bytes", Type: Int, Default: is("65536"), ReadOnly: true,
		Doc:    "The receive buffer of a follower's connection to its leader.",
		Effect: ownLinks,
	},
	{
		Name: "replica.socket.timeout.ms", Type: Int, Default: is("30000"), ReadOnly: true,
		Doc:    "The socket timeout of a follower's requests to its leader.",
		Effect: ownLinks,
	},
	{
		Name: "replication.quota.window.num", Type: Int, Default: is("11"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "The number of windows over which the replication throttles are measured.",
		Effect: noThrottle,
	},
	{
		Name: "replication.quota.window.size.seconds", Type: Int, Default: is("1"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "The length of a window of the replication throttles.",
		Effect: noThrottle,
	},
}
