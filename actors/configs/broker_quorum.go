package configs

// quorumKeys are the configs of the metadata quorum and the controller.
var quorumKeys = []*Key{
	{
		Name: "broker.heartbeat.interval.ms", Type: Int, Default: is("2000"), ReadOnly: true,
		Doc:    "How often a broker sends a heartbeat to the controller.",
		Effect: ownQuorum,
	},
	{
		Name: "broker.session.timeout.ms", Type: Int, Default: is("9000"), ReadOnly: true,
		Doc:    "How long a broker may send no heartbeat before the controller fences it and moves its leaderships to other nodes.",
		Effect: ownQuorum,
	},
	{
		Name: "controller.listener.names", Type: List, allowed: someElements, ReadOnly: true,
		Doc:    "The listeners for communication of controllers with each other and with brokers.",
		Effect: ownLinks,
	},
	{
		Name: "controller.quorum.append.linger.ms", Type: Int, Default: is("25"), allowed: atLeast(0), ReadOnly: true,
		Doc:    "How long the metadata leader collects changes before it writes them to disk together.",
		Effect: ownQuorum,
	},
	{
		Name: "controller.quorum.auto.join.enable", Type: Boolean, Default: is("false"), ReadOnly: true,
		Doc:    "Whether a new controller automatically joins the voters.",
		Effect: ownQuorum,
	},
	{
		Name: "controller.quorum.bootstrap.servers", Type: List, Default: is(""), allowed: anyElements, ReadOnly: true,
		Doc:    "The controllers through which a starting node finds the cluster, as host:port.",
		Effect: ownSeeds,
	},
	{
		Name: "controller.quorum.election.backoff.max.ms", Type: Int, Default: is("1000"), allowed: atLeast(0), ReadOnly: true,
		Doc:    "The maximum pause before a controller that lost an election starts another one.",
		Effect: ownQuorum,
	},
	{
		Name: "controller.quorum.election.timeout.ms", Type: Int, Default: is("1000"), allowed: atLeast(0), ReadOnly: true,
		Doc:    "How long a candidate waits for votes before it starts a new election.",
		Effect: ownQuorum,
	},
	{
		Name: "controller.quorum.fetch.max.bytes", Type: Int, Default: is("1048576"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "The maximum bytes of metadata that a follower fetches from the metadata leader in one request.",
		Effect: ownQuorum,
	},
	{
		Name: "controller.quorum.fetch.snapshot.max.bytes", Type: Int, Default: is("1048576"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "The maximum bytes of a metadata snapshot that are fetched in one request.",
		Effect: ownQuorum,
	},
	{
		Name: "controller.quorum.fetch.timeout.ms", Type: Int, Default: is("2000"), allowed: atLeast(0), ReadOnly: true,
		Doc:    "How long a voter may fail to reach the metadata leader before it starts an election.",
		Effect: ownQuorum,
	},
	{
		Name: "controller.quorum.request.timeout.ms", Type: Int, Default: is("2000"), allowed: atLeast(0), ReadOnly: true,
		Doc:    "How long a node waits for a response of the metadata quorum before it repeats the request.",
		Effect: ownQuorum,
	},
	{
		Name: "controller.quorum.retry.backoff.ms", Type: Int, Default: is("20"), allowed: atLeast(0), ReadOnly: true,
		Doc:    "The pause between a failed request to the metadata quorum and the next attempt.",
		Effect: ownQuorum,
	},
	{
		Name: "controller.quorum.voters", Type: List, Default: is(""), allowed: anyElements, ReadOnly: true,
		Doc:    "The fixed voters of the metadata quorum, as id@host:port.",
		Effect: ownSeeds,
	},
	{
		Name: "controller.socket.timeout.ms", Type: Int, Default: is("30000"), ReadOnly: true,
		Doc:    "The socket timeout of a broker's connection to the controller.",
		Effect: ownLinks,
	},
	{
		Name: "metadata.log.dir", Type: String, ReadOnly: true,
		Doc:    "The directory of the metadata log, if it should be on a separate disk.",
		Effect: "Accepted; has no effect here: the metadata log is stored in the data directory, like any other partition.",
	},
	{
		Name: "metadata.log.max.record.bytes.between.snapshots", Type: Long, Default: is("20971520"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "How many bytes of metadata changes accumulate before a snapshot is taken.",
		Effect: ownMetadataLog,
	},
	{
		Name: "metadata.log.max.snapshot.interval.ms", Type: Long, Default: is("3600000"), allowed: atLeast(0), ReadOnly: true,
		Doc:    "The maximum time between two metadata snapshots if there are changes. 0 takes snapshots by size only.",
		Effect: ownMetadataLog,
	},
	{
		Name: "metadata.log.segment.bytes", Type: Int, Default: is("1073741824"), allowed: atLeast(8388608), ReadOnly: true,
		Doc:    "The maximum size of a file of the metadata log.",
		Effect: ownMetadataLog,
	},
	{
		Name: "metadata.log.segment.ms", Type: Long, Default: is("604800000"), ReadOnly: true,
		Doc:    "The age at which a file of the metadata log is closed.",
		Effect: ownMetadataLog,
	},
	{
		Name: "metadata.max.idle.interval.ms", Type: Int, Default: is("500"), allowed: atLeast(0), ReadOnly: true,
		Doc:    "How often the metadata leader writes an empty record if there are no changes, to prove that it still can.",
		Effect: ownQuorum,
	},
	{
		Name: "metadata.max.retention.bytes", Type: Long, Default: is("104857600"), ReadOnly: true,
		Doc:    "How many bytes of metadata log and snapshots are kept before the oldest are deleted.",
		Effect: ownMetadataLog,
	},
	{
		Name: "metadata.max.retention.ms", Type: Long, Default: is("604800000"), ReadOnly: true,
		Doc:    "How long files of the metadata log and snapshots are kept.",
		Effect: ownMetadataLog,
	},
}
