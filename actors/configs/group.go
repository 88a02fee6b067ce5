package configs

// groupKeys are the configs of a single group, which the broker's configs limit.
var groupKeys = []*Key{
	{
		Name: "consumer.assignment.interval.ms", Type: Int, Default: is("1000"), allowed: atLeast(0),
		Synonym: "group.consumer.assignment.interval.ms",
		Doc: "The minimum time between two computations of this consumer group's assignment, to handle changes of many members " +
			"together.",
		Effect: assignedAtOnce,
	},
	{
		Name: "consumer.heartbeat.interval.ms", Type: Int, Default: is("5000"), allowed: atLeast(1),
		Synonym: "group.consumer.heartbeat.interval.ms",
		Doc:     "How often the members of this consumer group send a heartbeat. The broker sends them this interval.",
	},
	{
		Name: "consumer.session.timeout.ms", Type: Int, Default: is("45000"), allowed: atLeast(1),
		Synonym: "group.consumer.session.timeout.ms",
		Doc: "How long a member of this consumer group may send no heartbeat before it is removed and its partitions are assigned to " +
			"others.",
	},
	{
		Name: "share.assignment.interval.ms", Type: Int, Default: is("1000"), allowed: atLeast(0),
		Synonym: "group.share.assignment.interval.ms",
		Doc:     "The minimum time between two computations of this share group's assignment.",
		Effect:  assignedAtOnce,
	},
	{
		Name: ShareOffsetReset, Type: String, Default: is("latest"), allowed: offsetReset,
		Doc: "Where a share group starts in a partition that it has never read: latest, earliest, or by_duration: with an ISO 8601 " +
			"duration before the present time.",
	},
	{
		Name: "share.delivery.count.limit", Type: Int, Default: is("5"), allowed: atLeast(2),
		Synonym: "group.share.delivery.count.limit",
		Doc:     "How many times a record is delivered to this share group before it is archived.",
	},
	{
		Name: "share.heartbeat.interval.ms", Type: Int, Default: is("5000"), allowed: atLeast(1),
		Synonym: "group.share.heartbeat.interval.ms",
		Doc:     "How often the members of this share group send a heartbeat.",
	},
	{
		Name: "share.isolation.level", Type: String, Default: is("read_uncommitted"), allowed: oneOf("read_committed", "read_uncommitted"),
		Doc: "Whether this share group sees records of open and aborted transactions (read_uncommitted) or not " +
			"(read_committed).",
	},
	{
		Name: "share.partition.max.record.locks", Type: Int, Default: is("2000"), allowed: atLeast(100),
		Synonym: "group.share.partition.max.record.locks",
		Doc:     "How many records of one partition may be locked by members of this share group at the same time.",
	},
	{
		Name: "share.record.lock.duration.ms", Type: Int, Default: is("30000"), allowed: atLeast(1000),
		Synonym: "group.share.record.lock.duration.ms",
		Doc:     "How long a member of this share group keeps a record locked before it is delivered to another member.",
	},
	{
		Name: "share.renew.acknowledge.enable", Type: Boolean, Default: is("true"),
		Doc: "Whether members of this share group may renew their lock on a record before it expires.",
	},
	{
		Name: "share.session.timeout.ms", Type: Int, Default: is("45000"), allowed: atLeast(1),
		Synonym: "group.share.session.timeout.ms",
		Doc:     "How long a member of this share group may be silent before it is removed.",
	},
	{
		Name: "streams.assignment.interval.ms", Type: Int, Default: is("1000"), allowed: atLeast(0),
		Synonym: "group.streams.assignment.interval.ms",
		Doc:     "The minimum time between two computations of this streams group's task assignment.",
	},
	{
		Name: "streams.heartbeat.interval.ms", Type: Int, Default: is("5000"), allowed: atLeast(1),
		Synonym: "group.streams.heartbeat.interval.ms",
		Doc:     "How often the members of this streams group send a heartbeat.",
	},
	{
		Name: "streams.initial.rebalance.delay.ms", Type: Int, Default: is("3000"), allowed: atLeast(0),
		Synonym: "group.streams.initial.rebalance.delay.ms",
		Doc:     "How long a streams group that was empty waits for more members before it assigns tasks for the first time.",
	},
	{
		Name: "streams.num.standby.replicas", Type: Int, Default: is("0"), allowed: atLeast(0),
		Synonym: "group.streams.num.standby.replicas",
		Doc:     "How many standby copies of each stateful task this streams group keeps, ready to take over.",
	},
	{
		Name: "streams.session.timeout.ms", Type: Int, Default: is("45000"), allowed: atLeast(1),
		Synonym: "group.streams.session.timeout.ms",
		Doc:     "How long a member of this streams group may be silent before its tasks move.",
	},
	{
		Name: "streams.assignor.name", Type: String, Default: is("sticky"),
		Synonym: "group.streams.assignors",
		Doc:     "The assignor of this streams group.",
		Effect:  stickyTasks,
	},
	{
		Name: "streams.rack.aware.assignment.tags", Type: List, Default: is(""),
		Synonym: "group.streams.rack.aware.assignment.tags",
		Doc:     "The client tags over whose values standby tasks are spread.",
	},
}
