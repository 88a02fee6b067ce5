package configs

// networkKeys are the configs of listeners, connections and requests.
var networkKeys = []*Key{
	{
		Name: "advertised.listeners", Type: List, allowed: listenerAddresses, ReadOnly: true,
		Doc: "The addresses that are advertised to clients, as NAME://host:port, if they differ from listeners, for example " +
			"behind NAT, in containers and in clouds.",
		Effect: "Means the same as --kafka-advertise.",
	},
	{
		Name: "connection.failed.authentication.delay.ms", Type: Int, Default: is("100"), allowed: atLeast(0), ReadOnly: true,
		Doc: "The delay of the response to a failed authentication, which slows down guessing.",
	},
	{
		Name: "connections.max.idle.ms", Type: Long, Default: is("600000"), ReadOnly: true,
		Doc: "How long a connection may be idle before the broker closes it.",
	},
	{
		Name: "early.start.listeners", Type: List, allowed: anyElements, ReadOnly: true,
		Doc:    "The listeners that accept connections before the authorizer is ready.",
		Effect: "Accepted; has no effect here: every listener opens when the node is ready to serve.",
	},
	{
		Name: "fetch.max.bytes", Type: Int, Default: is("57671680"), allowed: atLeast(1024), ReadOnly: true,
		Doc: "The maximum size of a fetch response, whatever the consumer requests. A first batch that is larger " +
			"is still sent completely, so that consumers make progress.",
	},
	{
		Name: "inter.broker.listener.name", Type: String, ReadOnly: true,
		Doc:    "The listener for communication between brokers.",
		Effect: ownLinks,
	},
	{
		Name: "listener.security.protocol.map", Type: String,
		Default: is("SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT"), allowed: protocolMap, PerNode: true,
		Doc: "The security protocol of each listener, as NAME:PROTOCOL pairs. It lets two listeners with the same protocol " +
			"differ, for example for an internal and an external network.",
		Effect: "A listener that is not in it has the protocol that it is named after. Without this config, other names mean PLAINTEXT, " +
			"or SSL if the node was started with --tls. " + fromStart,
	},
	{
		Name: "listeners", Type: List, Default: is("PLAINTEXT://:9092"), allowed: listenerAddresses, PerNode: true,
		Doc: "The addresses on which the broker listens for Kafka clients, as NAME://host:port. An empty host means all of the " +
			"machine's addresses.",
		Effect: "Means the same as --kafka. " + fromStart,
	},
	{
		Name: "max.connection.creation.rate", Type: Int, Default: is("2147483647"), allowed: atLeast(0),
		Doc:    "How many new connections per second the broker accepts.",
		Effect: "Accepted; has no effect here: the client quota connection_creation_rate limits each address.",
	},
	{
		Name: "max.connections", Type: Int, Default: is("2147483647"), allowed: atLeast(0),
		Doc: "The maximum number of open connections, on all listeners together. Further ones are closed as soon as they are " +
			"accepted. The limit is lower if the process may open only few files, as logs need some, too.",
	},
	{
		Name: "max.connections.per.ip", Type: Int, Default: is("2147483647"), allowed: atLeast(0),
		Doc: "The maximum number of open connections of one client address. Further ones are closed as soon as they are accepted.",
	},
	{
		Name: "max.connections.per.ip.overrides", Type: String, Default: is(""), allowed: addressCounts,
		Doc:    "Limits for single addresses, which override max.connections.per.ip, as host:count pairs.",
		Effect: "Accepted; has no effect here: max.connections.per.ip applies to every address.",
	},
	{
		Name: "max.incremental.fetch.session.cache.slots", Type: Int, Default: is("1000"), allowed: atLeast(0), ReadOnly: true,
		Doc: "How many fetch sessions the broker remembers. A consumer without a session repeats its partitions in each " +
			"request.",
	},
	{
		Name: "num.io.threads", Type: Int, Default: is("8"), allowed: atLeast(1),
		Doc:    "How many threads process requests, including disk access.",
		Effect: goroutines,
	},
	{
		Name: "num.network.threads", Type: Int, Default: is("3"), allowed: atLeast(1),
		Doc:    "How many threads per listener read requests from the network and write responses to it.",
		Effect: goroutines,
	},
	{
		Name: "queued.max.request.bytes", Type: Long, Default: is("-1"), ReadOnly: true,
		Doc: "How many bytes of requests may be queued before the broker stops reading from its connections. -1 " +
			"sets no limit.",
		Effect: ownBudget,
	},
	{
		Name: "queued.max.requests", Type: Int, Default: is("500"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "How many requests may be queued before the network threads stop reading.",
		Effect: ownBudget,
	},
	{
		Name: "request.timeout.ms", Type: Int, Default: is("30000"), ReadOnly: true,
		Doc:    "How long the broker waits for the response to a request to another broker.",
		Effect: "Accepted; has no effect here: brokers don't send each other Kafka requests, and clients set their own timeouts.",
	},
	{
		Name: "socket.connection.setup.timeout.max.ms", Type: Long, Default: is("30000"), ReadOnly: true,
		Doc:    "The maximum timeout for setting up a connection between brokers. The timeout grows to this value after failures.",
		Effect: ownLinks,
	},
	{
		Name: "socket.connection.setup.timeout.ms", Type: Long, Default: is("10000"), ReadOnly: true,
		Doc:    "The timeout for setting up a connection to another broker.",
		Effect: ownLinks,
	},
	{
		Name: "socket.listen.backlog.size", Type: Int, Default: is("50"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "How many connections may wait to be accepted on a listener.",
		Effect: "Accepted; has no effect here: the listen queue is as long as the system allows (net.core.somaxconn).",
	},
	{
		Name: "socket.receive.buffer.bytes", Type: Int, Default: is("102400"), ReadOnly: true,
		Doc:    "The size of the system's receive buffer (SO_RCVBUF) of a client connection. -1 leaves it to the system.",
		Effect: kernelSockets,
	},
	{
		Name: "socket.request.max.bytes", Type: Int, Default: is("104857600"), allowed: atLeast(1), ReadOnly: true,
		Doc: "The maximum size of a request. A client that sends a larger one is disconnected, as it may not be " +
			"using Kafka's protocol at all.",
	},
	{
		Name: "socket.send.buffer.bytes", Type: Int, Default: is("102400"), ReadOnly: true,
		Doc:    "The size of the system's send buffer (SO_SNDBUF) of a client connection. -1 leaves it to the system.",
		Effect: kernelSockets,
	},
	{
		Name: "fetch.purgatory.purge.interval.requests", Type: Int, Default: is("1000"), ReadOnly: true,
		Doc:    "How many completed fetch requests the purgatory may hold before they are removed.",
		Effect: noPurgatory,
	},
	{
		Name: "producer.purgatory.purge.interval.requests", Type: Int, Default: is("1000"), ReadOnly: true,
		Doc:    "How many completed produce requests the purgatory may hold before they are removed.",
		Effect: noPurgatory,
	},
	{
		Name: "delete.records.purgatory.purge.interval.requests", Type: Int, Default: is("1"), ReadOnly: true,
		Doc:    "How many completed DeleteRecords requests the purgatory may hold before they are removed.",
		Effect: noPurgatory,
	},
	{
		Name: "share.fetch.purgatory.purge.interval.requests", Type: Int, Default: is("1000"), ReadOnly: true,
		Doc:    "How many completed share fetch requests the purgatory may hold before they are removed.",
		Effect: noPurgatory,
	},
}
