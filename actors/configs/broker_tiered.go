package configs

// tieredKeys are the configs of tiered storage.
var tieredKeys = []*Key{
	{
		Name: "follower.fetch.last.tiered.offset.enable", Type: Boolean, Default: is("false"),
		Doc:    "Whether a follower without data starts after the tiered part of the log, instead of at its beginning.",
		Effect: noTiered,
	},
	{
		Name: "log.local.retention.bytes", Type: Long, Default: is("-2"), allowed: atLeast(-2),
		Doc: "The node's default for local.retention.bytes. -2 means the same as log.retention.bytes.",
	},
	{
		Name: "log.local.retention.ms", Type: Long, Default: is("-2"), allowed: atLeast(-2),
		Doc: "The node's default for local.retention.ms. -2 means the same as log.retention.ms.",
	},
	{
		Name: "remote.fetch.max.wait.ms", Type: Int, Default: is("500"), allowed: atLeast(1),
		Doc:    "How long a fetch waits for the remote store before it returns without its data.",
		Effect: noTiered,
	},
	{
		Name: "remote.list.offsets.request.timeout.ms", Type: Long, Default: is("30000"), allowed: atLeast(1),
		Doc:    "The timeout of a ListOffsets request that has to read from the remote store.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.index.file.cache.total.size.bytes", Type: Long, Default: is("1073741824"), allowed: atLeast(1),
		Doc:    "The maximum disk space for cached indexes of the remote store.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.manager.copier.thread.pool.size", Type: Int, Default: is("10"), allowed: atLeast(1),
		Doc:    "How many threads copy segments to the remote store.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.manager.copy.max.bytes.per.second", Type: Long, Default: is("9223372036854775807"), allowed: atLeast(1),
		Doc: "How many bytes per second each node may upload to the object store, on average.",
	},
	{
		Name: "remote.log.manager.copy.quota.window.num", Type: Int, Default: is("11"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "The number of windows over which the limit on copying to the remote store is measured.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.manager.copy.quota.window.size.seconds", Type: Int, Default: is("1"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "The length of a window of the limit on copying to the remote store.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.manager.expiration.thread.pool.size", Type: Int, Default: is("10"), allowed: atLeast(1),
		Doc:    "How many threads delete segments that expired in the remote store.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.manager.fetch.max.bytes.per.second", Type: Long, Default: is("9223372036854775807"), allowed: atLeast(1),
		Doc: "How many bytes per second each node may read from the object store, on average.",
	},
	{
		Name: "remote.log.manager.fetch.quota.window.num", Type: Int, Default: is("11"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "The number of windows over which the limit on reading from the remote store is measured.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.manager.fetch.quota.window.size.seconds", Type: Int, Default: is("1"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "The length of a window of the limit on reading from the remote store.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.manager.follower.thread.pool.size", Type: Int, Default: is("2"), allowed: atLeast(1),
		Doc:    "How many threads keep followers informed about the segments in the remote store.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.manager.task.interval.ms", Type: Long, Default: is("30000"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "How often each partition is checked for segments to copy or delete.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.manager.thread.pool.size", Type: Int, Default: is("2"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "How many threads schedule the work with the remote store.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.metadata.custom.metadata.max.bytes", Type: Int, Default: is("128"), allowed: atLeast(0), ReadOnly: true,
		Doc:    "The maximum size of the custom metadata that a remote store's plug-in may keep per segment.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.metadata.manager.class.name", Type: String,
		Default: is("org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager"), allowed: notEmpty,
		ReadOnly: true,
		Doc:      "The plug-in that stores which segments are in the remote store. The default one uses a topic.",
		Effect:   noTiered,
	},
	{
		Name: "remote.log.metadata.manager.class.path", Type: String, ReadOnly: true,
		Doc:    "Where the plug-in for remote metadata is loaded from, if not from the broker's own class path.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.metadata.manager.impl.prefix", Type: String, Default: is("rlmm.config."), allowed: notEmpty, ReadOnly: true,
		Doc:    "The prefix of the configs that are passed to the plug-in for remote metadata.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.metadata.manager.listener.name", Type: String, allowed: notEmpty, ReadOnly: true,
		Doc:    "The listener through which the plug-in for remote metadata connects to the brokers.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.reader.max.pending.tasks", Type: Int, Default: is("100"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "How many reads from the remote store may be queued before further ones are rejected.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.reader.threads", Type: Int, Default: is("10"), allowed: atLeast(1),
		Doc:    "How many threads read from the remote store.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.storage.manager.class.name", Type: String, allowed: notEmpty, ReadOnly: true,
		Doc:    "The plug-in that copies segments to the remote store and reads them.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.storage.manager.class.path", Type: String, ReadOnly: true,
		Doc:    "Where the plug-in for the remote store is loaded from, if not from the broker's own class path.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.storage.manager.impl.prefix", Type: String, Default: is("rsm.config."), allowed: notEmpty, ReadOnly: true,
		Doc:    "The prefix of the configs that are passed to the plug-in for the remote store.",
		Effect: noTiered,
	},
	{
		Name: "remote.log.storage.system.enable", Type: Boolean, Default: is("false"), ReadOnly: true,
		Doc:    "Whether tiered storage is enabled.",
		Effect: noTiered,
	},
	{
		Name: "log.remote.copy.lag.bytes", Type: Long, Default: is("-1"), allowed: atLeast(-1),
		Doc:    "The node's default for remote.copy.lag.bytes.",
		Effect: noTiered,
	},
	{
		Name: "log.remote.copy.lag.ms", Type: Long, Default: is("0"), allowed: atLeast(-1),
		Doc:    "The node's default for remote.copy.lag.ms.",
		Effect: noTiered,
	},
}
