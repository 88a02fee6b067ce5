package configs

// logKeys are the defaults for topics' logs, and the location of the logs.
var logKeys = []*Key{
	{
		Name: "compression.gzip.level", Type: Int, Default: is("-1"), allowed: betweenOr(1, 9, -1),
		Doc: "The gzip level of topics that don't set their own compression.gzip.level.",
	},
	{
		Name: "compression.lz4.level", Type: Int, Default: is("9"), allowed: between(1, 17),
		Doc:    "The lz4 level of topics that don't set their own compression.lz4.level.",
		Effect: lz4Steps,
	},
	{
		Name: "compression.type", Type: String, Default: is("producer"), allowed: oneOf("uncompressed", "zstd", "lz4", "snappy", "gzip",
			"producer"),
		Doc: "The compression codec of topics that don't set their own compression.type; producer keeps the codec that the producer chose.",
	},
	{
		Name: "compression.zstd.level", Type: Int, Default: is("3"), allowed: between(-131072, 22),
		Doc:    "The zstd level of topics that don't set their own compression.zstd.level.",
		Effect: zstdSteps,
	},
	{
		Name: "log.cleanup.policy", Type: List, Default: is("delete"), allowed: elementsOf("compact", "delete"),
		Doc: "The cleanup.policy of topics that don't set one: delete, compact, both, or an empty list to keep everything.",
	},
	{
		Name: "log.dir", Type: List, Default: is("/tmp/kafka-logs"), allowed: someElements, ReadOnly: true,
		Doc:    "The directory for logs if log.dirs is not set.",
		Effect: "Accepted; has no effect here: the data directory is set with --data when the node starts.",
	},
	{
		Name: "log.dirs", Type: List, allowed: someElements, ReadOnly: true,
		Doc:    "The directories that hold the logs of partitions.",
		Effect: "Set with --data when the node starts.",
	},
	{
		Name: "log.dir.failure.timeout.ms", Type: Long, Default: is("30000"), allowed: atLeast(1), ReadOnly: true,
		Doc: "How long a node with a failed log directory continues if it can't notify the controller.",
		Effect: "Accepted; has no effect here: the replicas in a failed directory go offline at once, and other nodes notice that " +
			"without the controller.",
	},
	{
		Name: "cordoned.log.dirs", Type: List, Default: is(""), allowed: anyElements, PerNode: true,
		Doc:    "The log directories in which no new partitions are placed.",
		Effect: "Accepted; has no effect here: a new partition goes to the directory with the fewest partitions that is not full.",
	},
	{
		Name: "log.flush.interval.messages", Type: Long, Default: is("9223372036854775807"), allowed: atLeast(1),
		Doc:    "The node's default for flush.messages: records written to a log between two syncs.",
		Effect: alwaysSynced,
	},
	{
		Name: "log.flush.interval.ms", Type: Long,
		Doc:    "The node's default for flush.ms. If it is not set, log.flush.scheduler.interval.ms is used.",
		Effect: alwaysSynced,
	},
	{
		Name: "log.flush.offset.checkpoint.interval.ms", Type: Int, Default: is("60000"), allowed: atLeast(0), ReadOnly: true,
		Doc: "How often the checkpoint of the flushed part of each log is written.",
		Effect: "Accepted; has no effect here: each group commit notes how far logs are synced, so there is no checkpoint file to " +
			"rewrite.",
	},
	{
		Name: "log.flush.scheduler.interval.ms", Type: Long, Default: is("9223372036854775807"), ReadOnly: true,
		Doc:    "How often a background task checks for logs that have to be synced.",
		Effect: alwaysSynced,
	},
	{
		Name: "log.flush.start.offset.checkpoint.interval.ms", Type: Int, Default: is("60000"), allowed: atLeast(0), ReadOnly: true,
		Doc:    "How often the checkpoint of the log start offsets is written.",
		Effect: "Accepted; has no effect here: a new log start offset is a committed entry of the log itself.",
	},
	{
		Name: "log.index.interval.bytes", Type: Int, Default: is("4096"), allowed: atLeast(0),
		Doc:    "The node's default for index.interval.bytes, the bytes of log between two index entries.",
		Effect: ownIndexes,
	},
	{
		Name: "log.index.size.max.bytes", Type: Int, Default: is("10485760"), allowed: atLeast(4),
		Doc:    "The node's default for segment.index.bytes, the maximum size of a segment's offset index.",
		Effect: ownIndexes,
	},
	{
		Name: "log.message.timestamp.after.max.ms", Type: Long, Default: is("3600000"), allowed: atLeast(0),
		Doc: "How far ahead of the broker's clock timestamps may be, in topics that don't set message.timestamp.after.max.ms.",
	},
	{
		Name: "log.message.timestamp.before.max.ms", Type: Long, Default: is("9223372036854775807"), allowed: atLeast(0),
		Doc: "How far behind the broker's clock timestamps may be, in topics that don't set message.timestamp.before.max.ms.",
	},
	{
		Name: "log.message.timestamp.type", Type: String, Default: is("CreateTime"), allowed: oneOf("CreateTime", "LogAppendTime"),
		Doc: "Whether records have the producer's timestamp (CreateTime) or the broker's (LogAppendTime), in topics that don't set " +
			"message.timestamp.type.",
	},
	{
		Name: "log.preallocate", Type: Boolean, Default: is("false"),
		Doc:    "The node's default for preallocate: whether new segment files get their full size at once.",
		Effect: ownFiles,
	},
	{
		Name: "log.retention.bytes", Type: Long, Default: is("-1"),
		Doc: "The maximum size of a partition, in topics without their own retention.bytes. -1 sets no limit.",
	},
	{
		Name: "clock.max.offset.ms", Type: Long, Default: is("60000"), allowed: atLeast(5000), ReadOnly: true,
		Doc: "Not in Kafka: how far the node's clock may be from those of a majority of the nodes. Beyond that, the node hands over " +
			"its leaderships, deletes nothing by age and delivers no delayed records.",
	},
	{
		Name: "log.retention.check.interval.ms", Type: Long, Default: is("300000"), allowed: atLeast(1), ReadOnly: true,
		Doc: "How often the node checks for log files that can be deleted according to the retention configs.",
	},
	{
		Name: "log.retention.hours", Type: Int, Default: is("168"), allowed: unlimitedOr(1), ReadOnly: true,
		Doc: "How long records are kept, in hours, unless log.retention.minutes or log.retention.ms is set. " +
			"Negative means for ever.",
	},
	{
		Name: "log.retention.minutes", Type: Int, allowed: unlimitedOr(1), ReadOnly: true,
		Doc: "How long records are kept, in minutes. It overrides log.retention.hours, and log.retention.ms overrides it. Negative " +
			"means for ever.",
	},
	{
		Name: "log.retention.ms", Type: Long, allowed: unlimitedOr(1),
		Doc: "How long records are kept in topics without their own retention.ms. It overrides log.retention.minutes and " +
			"log.retention.hours, and unlike them can be changed while the node runs. -1 means for ever.",
	},
	{
		Name: "log.roll.hours", Type: Int, Default: is("168"), allowed: atLeast(1), ReadOnly: true,
		Doc: "The age at which a segment file is closed, in hours, unless log.roll.ms is set.",
	},
	{
		Name: "log.roll.jitter.hours", Type: Int, Default: is("0"), allowed: atLeast(0), ReadOnly: true,
		Doc: "The maximum random time by which segment files are closed before their age limit, in hours, unless " +
			"log.roll.jitter.ms is set.",
		Effect: noJitter,
	},
	{
		Name: "log.roll.jitter.ms", Type: Long, allowed: atLeast(0),
		Doc: "The maximum random time by which segment files are closed before their age limit, in milliseconds. It overrides " +
			"log.roll.jitter.hours.",
		Effect: noJitter,
	},
	{
		Name: "log.roll.ms", Type: Long, allowed: atLeast(1),
		Doc: "The age at which a segment file is closed in topics without their own segment.ms. It overrides log.roll.hours.",
	},
	{
		Name: "log.scrubber.interval.ms", Type: Long, Default: is("86400000"), allowed: atLeast(1000),
		Doc: "Not in Kafka: how often a node begins to verify the checksums of all its logs in the background.",
	},
	{
		Name: "log.scrubber.io.max.bytes.per.second", Type: Long, Default: is("8388608"), allowed: atLeast(0),
		Doc: "Not in Kafka: how fast a node reads its logs to verify them in the background. 0 turns that off.",
	},
	{
		Name: GarbageGrace, Type: Long, Default: is("86400000"), allowed: atLeast(1000),
		Doc: "Not in Kafka: how long an object of tiered storage must be garbage before it is deleted. It is also the time between " +
			"two searches for garbage, and the time that a copy of the cluster has to notice the original.",
	},
	{
		Name: "log.segment.bytes", Type: Int, Default: is("1073741824"), allowed: atLeast(1048576),
		Doc:    "The maximum size of a segment file, in topics without their own segment.bytes.",
		Effect: smallerFiles,
	},
	{
		Name: "log.segment.delete.delay.ms", Type: Long, Default: is("60000"), allowed: atLeast(0),
		Doc:    "The node's default for file.delete.delay.ms, the time for which a file stays on disk after it was removed from the log.",
		Effect: deletedAtNextCheck,
	},
	{
		Name: "log.validate.compressed.records", Type: Boolean, Default: is("true"),
		Doc: "Not in Kafka: the validate.compressed.records of topics that don't set one.",
	},
	{
		Name: "log.write.caching", Type: Boolean, Default: is("false"),
		Doc: "Not in Kafka: the write.caching of topics that don't set one. Leave it false unless every topic can lose its last " +
			"moments.",
	},
	{
		Name: "message.max.bytes", Type: Int, Default: is("1048588"), allowed: atLeast(0),
		Doc: "The maximum size of a record batch as it is received, in topics without their own max.message.bytes.",
	},
	{
		Name: "min.insync.replicas", Type: Int, Default: is("1"), allowed: atLeast(1),
		Doc: "How many in-sync replicas acks=all needs, in topics without their own min.insync.replicas. Change it for all nodes " +
			"alike.",
	},
	{
		Name: "num.recovery.threads.per.data.dir", Type: Int, Default: is("2"), allowed: atLeast(1),
		Doc:    "How many threads per data directory recover logs at the start and close them at the stop.",
		Effect: goroutines,
	},
	{
		Name: "num.replica.alter.log.dirs.threads", Type: Int, ReadOnly: true,
		Doc:    "How many threads move replicas from one of the node's directories to another.",
		Effect: "Accepted; has no effect here: one replica moves at a time.",
	},
	{
		Name: "max.decompressed.message.bytes", Type: Int, Default: is("2147483639"), allowed: between(1, 2147483639),
		Doc:    "The largest decompressed record, in topics without a value of their own.",
		Effect: ownDecompression,
	},
}
