package configs

// nodeKeys are the configs of the node's identity, roles and metrics.
var nodeKeys = []*Key{
	{
		Name: "background.threads", Type: Int, Default: is("10"), allowed: atLeast(1),
		Doc:    "How many threads run background tasks.",
		Effect: goroutines,
	},
	{
		Name: "broker.id", Type: Int, Default: is("-1"), ReadOnly: true,
		Doc:    "The older name of node.id. -1 means that it is not set.",
		Effect: "Always has the value of node.id, which is the one that is used.",
	},
	{
		Name: "broker.rack", Type: String, ReadOnly: true,
		Doc: "The node's rack, zone or room. Replicas of a partition are spread over racks, and clients learn the rack of each node, " +
			"so that they can read from a near one.",
	},
	{
		Name: "config.providers", Type: List, Default: is(""), allowed: anyElements,
		Doc:    "The providers that resolve ${provider:path:key} placeholders in the configs with which a node is started.",
		Effect: "Only Kafka's env, file and directory providers exist, and under these names they need no class. " + fromStart,
	},
	{
		Name: "controlled.shutdown.enable", Type: Boolean, Default: is("true"), ReadOnly: true,
		Doc: "Whether a node that is stopped first transfers the leadership of its partitions to other nodes.",
		Effect: "Accepted; has no effect here: before a node stops, it always transfers its leaderships, finishes in-flight requests, " +
			"and syncs its logs.",
	},
	{
		Name: "initial.broker.registration.timeout.ms", Type: Int, Default: is("60000"), ReadOnly: true,
		Doc:    "How long a starting node tries to register with the controller before it gives up.",
		Effect: "Accepted; has no effect here: a node keeps trying to register until it is stopped.",
	},
	{
		Name: "kafka.metrics.polling.interval.secs", Type: Int, Default: is("10"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "How often the reporters in kafka.metrics.reporters collect.",
		Effect: ownMetrics,
	},
	{
		Name: "kafka.metrics.reporters", Type: List, Default: is(""), allowed: anyElements, ReadOnly: true,
		Doc:    "The reporters for metrics of the older, Yammer kind.",
		Effect: ownMetrics,
	},
	{
		Name: "metric.reporters", Type: List, Default: is("org.apache.kafka.common.metrics.JmxReporter"), allowed: anyElements,
		Doc:    "The classes that are notified of every metric and can export it.",
		Effect: ownMetrics,
	},
	{
		Name: "metrics.num.samples", Type: Int, Default: is("2"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "The number of windows over which a rate or an average is computed.",
		Effect: ownMetrics,
	},
	{
		Name: "metrics.recording.level", Type: String, Default: is("INFO"), ReadOnly: true,
		Doc:    "How detailed the recorded metrics are: INFO, DEBUG or TRACE.",
		Effect: ownMetrics,
	},
	{
		Name: "metrics.sample.window.ms", Type: Long, Default: is("30000"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "The length of one of the windows over which a rate or an average is computed.",
		Effect: ownMetrics,
	},
	{
		Name: "node.id", Type: Int, allowed: atLeast(0), ReadOnly: true,
		Doc: "The node's id, which is unique in the cluster. A node keeps its id for ever; its data directory remembers it.",
	},
	{
		Name: "process.roles", Type: List, allowed: someElementsOf("broker", "controller"), ReadOnly: true,
		Doc:    "Whether the process is a broker, a controller or both.",
		Effect: "Accepted; has no effect here: every node is a broker and a controller.",
	},
	{
		Name: "telemetry.max.bytes", Type: Int, Default: is("1048576"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "The maximum size of the metrics that a client may push.",
		Effect: "Accepted; has no effect here: clients are not requested to push their metrics.",
	},
	{
		Name: "unclean.leader.election.enable", Type: Boolean, Default: is("false"),
		Doc:    "The node's default for topics: whether a replica that lacks committed records may become the leader if no other remains.",
		Effect: noUnclean,
	},
}
