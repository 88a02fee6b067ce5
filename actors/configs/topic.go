package configs

// topicKeys are the configs of a single topic.
var topicKeys = []*Key{
	{
		Name: "accept.stored.batches", Type: Boolean, Default: is("false"), Copy: MarksCopy,
		Doc: "Not in Kafka: whether producers send record batches as a log has stored them, with gaps between offsets and with the " +
			"timestamps of that time, instead of new ones. `troupe topic restore` and `troupe import` set it on the topics that they " +
			"write. While it is true, ordinary producers are rejected, and no record is deleted for its age or the partition's size.",
	},
	{
		Name: "cleanup.policy", Type: List, Default: is("delete"), allowed: elementsOf("compact", "delete"),
		Synonym: "log.cleanup.policy",
		Doc: "What happens to old records. delete removes them by age and size (retention.ms, retention.bytes), compact keeps " +
			"the newest record of each key, both together do both, and an empty list keeps everything for ever.",
	},
	{
		Name: "compression.gzip.level", Type: Int, Default: is("-1"), allowed: betweenOr(1, 9, -1),
		Synonym: "compression.gzip.level",
		Doc:     "The compression level if compression.type is gzip: 1 is the fastest, 9 the smallest, -1 the codec's default.",
	},
	{
		Name: "compression.lz4.level", Type: Int, Default: is("9"), allowed: between(1, 17),
		Synonym: "compression.lz4.level",
		Doc:     "The compression level if compression.type is lz4, from 1, the fastest, to 17, the smallest.",
		Effect:  lz4Steps,
	},
	{
		Name: "compression.type", Type: String, Default: is("producer"), allowed: oneOf("uncompressed", "zstd", "lz4", "snappy", "gzip",
			"producer"),
		Synonym: "compression.type",
		Doc: "The compression codec of stored batches. producer keeps the codec that the producer chose and costs nothing; any other " +
			"value makes the broker recompress batches with a different codec, and uncompressed stores them without compression.",
	},
	{
		Name: "compression.zstd.level", Type: Int, Default: is("3"), allowed: between(-131072, 22),
		Synonym: "compression.zstd.level",
		Doc: "The compression level if compression.type is zstd. 3 is a good compromise, 22 is the smallest, and negative levels " +
			"trade size for speed.",
		Effect: zstdSteps,
	},
	{
		Name: "confluent.key.schema.validation", Type: Boolean, Default: is("false"),
		Doc: "As in Confluent Server: whether records are rejected whose key does not begin with the id of a schema that the schema " +
			"registry has for the topic's keys. The schema of topic T must be registered as subject T-key, unless " +
			"confluent.key.subject.name.strategy says otherwise. Null is accepted.",
	},
	{
		Name: "confluent.key.subject.name.strategy", Type: String, Default: is(topicNames), allowed: oneOf(topicNames, recordNames,
			topicRecordNames),
		Doc: subjectNames("keys"),
	},
	{
		Name: "confluent.value.schema.validation", Type: Boolean, Default: is("false"),
		Doc: "As in Confluent Server: whether records are rejected whose value does not begin with the id of a schema that the schema " +
			"registry has for the topic's values. The schema of topic T must be registered as subject T-value, unless " +
			"confluent.value.subject.name.strategy says otherwise. Null is accepted.",
	},
	{
		Name: "confluent.value.subject.name.strategy", Type: String, Default: is(topicNames), allowed: oneOf(topicNames, recordNames,
			topicRecordNames),
		Doc: subjectNames("values"),
	},
	{
		Name: "delete.retention.ms", Type: Long, Default: is("86400000"), allowed: atLeast(0),
		Synonym: "log.cleaner.delete.retention.ms",
		Doc: "How long compaction keeps a tombstone (a record with a null value), so that consumers that are behind still " +
			"learn of the deletion.",
	},
	{
		Name: "file.delete.delay.ms", Type: Long, Default: is("60000"), allowed: atLeast(0),
		Synonym: "log.segment.delete.delay.ms",
		Doc:     "How long a file stays on disk after it was removed from the log.",
		Effect:  deletedAtNextCheck,
	},
	{
		Name: "flush.messages", Type: Long, Default: is("9223372036854775807"), allowed: atLeast(1),
		Synonym: "log.flush.interval.messages",
		Doc:     "The number of records after which the log must be synced to disk.",
		Effect:  alwaysSynced,
	},
	{
		Name: "flush.ms", Type: Long, Default: is("9223372036854775807"), allowed: atLeast(0),
		Synonym: "log.flush.interval.ms",
		Doc:     "The longest time that a record may wait in the page cache before the log must be synced to disk.",
		Effect:  alwaysSynced,
	},
	{
		Name: "follower.replication.throttled.replicas", Type: List, Default: is(""), allowed: throttledReplicas, Copy: NamesNodes,
		Doc: "The follower replicas whose copying is slowed down while partitions move, as partition:node pairs, or * for all " +
			"of them.",
		Effect: noThrottle,
	},
	{
		Name: "import.ends", Type: String, Default: is(""), explain: explainImportEnds, whenSet: true, Copy: MarksCopy,
		Doc: "Not in Kafka: for each partition, the offset up to which a restore, an import or a link has copied the records, or -1 if " +
			"that is unknown. The offsets are separated by commas, and missing ones are 0. A fork before them needs --accept-loss.",
	},
	{
		Name: "import.source", Type: String, Default: is(""), whenSet: true, Copy: MarksCopy,
		Doc: "Not in Kafka: the ids of the Kafka cluster and of the topic there that `troupe import` copies into this one. Once " +
			"accept.stored.batches is false, the import of the topic is finished. The staging topic of a restore has the value backup.",
	},
	{
		Name: "index.interval.bytes", Type: Int, Default: is("4096"), allowed: atLeast(0),
		Synonym: "log.index.interval.bytes",
		Doc: "How many bytes of log lie between two entries of a segment's offset index. More entries find an offset with less " +
			"reading and take more memory.",
		Effect: ownIndexes,
	},
	{
		Name: LeaderRacks, Type: List, Default: is(""), allowed: anyElements, whenSet: true, Copy: NamesNodes,
		Synonym: DefaultLeaderRacks,
		Doc: "Not in Kafka: the racks in which the topic's leaders should be, the best first. Each partition is led in the best rack " +
			"that has a replica in the ISR. If none of them has, or the list is empty, any replica may lead.",
	},
	{
		Name: "leader.replication.throttled.replicas", Type: List, Default: is(""), allowed: throttledReplicas, Copy: NamesNodes,
		Doc: "The leader replicas that send to moving partitions at a limited rate, as partition:node pairs, or * for all of " +
			"them.",
		Effect: noThrottle,
	},
	{
		Name: "link.name", Type: String, Default: is(""), whenSet: true, Copy: MarksCopy,
		Doc: "Not in Kafka: the cluster link that copies another cluster's topic into this one. While accept.stored.batches is true, " +
			"only that link writes to the topic. `troupe link` sets and removes it.",
	},
	{
		Name: "link.path", Type: List, Default: is(""), allowed: anyElements, whenSet: true, Copy: MarksCopy,
		Doc: "Not in Kafka: the ids of the clusters through which links have copied the topic. No link copies it back to one of them.",
	},
	{
		Name: "local.retention.bytes", Type: Long, Default: is("-2"), allowed: atLeast(-2),
		Synonym: "log.local.retention.bytes",
		Doc: "How many bytes of a tiered partition stay on the node's own disk once they are copied away. -2 means as many as " +
			"retention.bytes.",
	},
	{
		Name: "local.retention.ms", Type: Long, Default: is("-2"), allowed: atLeast(-2),
		Synonym: "log.local.retention.ms",
		Doc: "How long records of a tiered partition stay on the node's own disk once they are copied away. -2 means as long " +
			"as retention.ms.",
	},
	{
		Name: "max.compaction.lag.ms", Type: Long, Default: is("9223372036854775807"), allowed: atLeast(1),
		Synonym: "log.cleaner.max.compaction.lag.ms",
		Doc:     "The maximum time for which a record may remain uncompacted after it was written.",
	},
	{
		Name: "max.message.bytes", Type: Int, Default: is("1048588"), allowed: atLeast(0),
		Synonym: "message.max.bytes",
		Doc: "The maximum size of a record batch, compressed, as the broker receives it. Larger ones are rejected with " +
			"MESSAGE_TOO_LARGE.",
	},
	{
		Name: "message.id.window.count", Type: Long, Default: is("65536"), allowed: between(0, 10_000_000),
		Doc: "Not in Kafka: the number of a partition's last records that are searched for the Nats-Msg-Id of a message " +
			"published over NATS. If one of them has the same id, the message is a duplicate and is not stored again. A " +
			"leader reads the ids from the log when it first needs them, and keeps them in memory, about 100 bytes each. 0 " +
			"disables the check.",
	},
	{
		Name: "message.id.window.ms", Type: Long, Default: is("120000"), allowed: atLeast(0),
		Doc: "Not in Kafka: the time for which a message with a Nats-Msg-Id is recognised as a duplicate, as far as " +
			"message.id.window.count allows. After a change of the leader, the time starts again. Compaction waits " +
			"for the window, and retention does not.",
	},
	{
		Name: "message.timestamp.after.max.ms", Type: Long, Default: is("3600000"), allowed: atLeast(0),
		Synonym: "log.message.timestamp.after.max.ms",
		Doc: "How far a record's timestamp may be ahead of the broker's clock. Batches beyond that are rejected with " +
			"INVALID_TIMESTAMP. With LogAppendTime, this is not checked.",
	},
	{
		Name: "message.timestamp.before.max.ms", Type: Long, Default: is("9223372036854775807"), allowed: atLeast(0),
		Synonym: "log.message.timestamp.before.max.ms",
		Doc: "How far a record's timestamp may be behind the broker's clock. Batches beyond that are rejected with " +
			"INVALID_TIMESTAMP. Raise it before you import old records.",
	},
	{
		Name: "message.timestamp.type", Type: String, Default: is("CreateTime"), allowed: oneOf("CreateTime", "LogAppendTime"),
		Synonym: "log.message.timestamp.type",
		Doc: "Which timestamps records have: CreateTime keeps those of the producer, LogAppendTime replaces them with the time " +
			"at which the leader appended the batch.",
	},
	{
		Name: "min.cleanable.dirty.ratio", Type: Double, Default: is("0.5"), allowed: fraction(0, 1),
		Synonym: "log.cleaner.min.cleanable.ratio",
		Doc:     "The uncompacted fraction of a log at which compaction starts. A lower ratio saves disk space, but rewrites more.",
	},
	{
		Name: "min.compaction.lag.ms", Type: Long, Default: is("0"), allowed: atLeast(0),
		Synonym: "log.cleaner.min.compaction.lag.ms",
		Doc:     "How long a record is protected from compaction, so that consumers can read every version during that time.",
	},
	{
		Name: "min.insync.replicas", Type: Int, Default: is("1"), allowed: atLeast(1),
		Synonym: "min.insync.replicas",
		Doc: "How many replicas, including the leader, must be in sync for a produce with acks=all. With fewer, it is rejected " +
			"with NOT_ENOUGH_REPLICAS. A produce always needs at least the majority with which raft commits. A value above the " +
			"replication factor counts as that factor.",
	},
	{
		Name: "preallocate", Type: Boolean, Default: is("false"),
		Synonym: "log.preallocate",
		Doc:     "Whether a new segment file gets its full size on disk when it is created.",
		Effect:  ownFiles,
	},
	{
		Name: "remote.log.copy.disable", Type: Boolean, Default: is("false"),
		Doc: "Stops copying the segments of a tiered topic to the remote store. Existing copies can still be read.",
	},
	{
		Name: "remote.log.delete.on.disable", Type: Boolean, Default: is("false"),
		Doc: "Whether the remote copies are deleted when tiering is turned off for the topic.",
	},
	{
		Name: "remote.storage.enable", Type: Boolean, Default: is("false"),
		Doc: "Whether records are copied to the object store, so that the nodes keep only recent ones. All nodes need --object-store.",
	},
	{
		Name: "retention.bytes", Type: Long, Default: is("-1"),
		Synonym: "log.retention.bytes",
		Doc: "The maximum size of one partition. Beyond it, the oldest records are deleted, in whole files, so a partition may " +
			"exceed the limit by up to one file. -1 sets no limit. A topic needs this many bytes for each of its partitions.",
	},
	{
		Name: "retention.ms", Type: Long, Default: is("604800000"), allowed: atLeast(-1),
		Synonym: "log.retention.ms",
		Doc: "How long records are kept, whether they have been read or not. Whole files are deleted, when the timestamp of " +
			"their newest record is too old. For records without a timestamp, or with one before 1970, the time at which they " +
			"were written counts. -1 keeps records for ever.",
	},
	{
		Name: "segment.bytes", Type: Int, Default: is("1073741824"), allowed: atLeast(minSegment),
		Synonym: "log.segment.bytes",
		Doc: "The maximum size of a segment file. Retention deletes whole files, so with smaller ones it follows retention.ms " +
			"and retention.bytes more closely.",
		Effect: smallerFiles,
	},
	{
		Name: "segment.index.bytes", Type: Int, Default: is("10485760"), allowed: atLeast(4),
		Synonym: "log.index.size.max.bytes",
		Doc:     "The maximum size of a segment's offset index on disk.",
		Effect:  ownIndexes,
	},
	{
		Name: "segment.jitter.ms", Type: Long, Default: is("0"), allowed: atLeast(0),
		Synonym: "log.roll.jitter.ms",
		Doc: "The maximum random time by which segment.ms is shortened, so that many partitions don't start new segments at " +
			"the same moment.",
		Effect: noJitter,
	},
	{
		Name: "segment.ms", Type: Long, Default: is("604800000"), allowed: atLeast(1),
		Synonym: "log.roll.ms",
		Doc:     "The age at which a segment file is closed even if it is not full, so that retention can delete its records.",
	},
	{
		Name: "unclean.leader.election.enable", Type: Boolean, Default: is("false"),
		Synonym: "unclean.leader.election.enable",
		Doc: "Whether a replica that lacks committed records may become the leader if no other remains. The partition is " +
			"available again then, but those records are lost.",
		Effect: noUnclean,
	},
	{
		Name: "validate.compressed.records", Type: Boolean, Default: is("true"),
		Synonym: "log.validate.compressed.records",
		Doc: "Not in Kafka: whether compressed batches are decompressed to check their records, as Kafka always does. Turning " +
			"it off saves CPU time, but an invalid batch then stops every consumer of its partition, so all producers must be " +
			"trusted. The checks that compaction and message.timestamp.before.max.ms need are always made.",
	},
	{
		Name: "write.caching", Type: Boolean, Default: is("false"),
		Synonym: "log.write.caching",
		Doc: "Not in Kafka: whether acks=all is acknowledged when a majority of the replicas has the records in memory, " +
			"instead of on disk. This is faster, but acknowledged records are lost if the machines of a majority crash or " +
			"lose power at the same time. The crash of a process loses nothing.",
	},
	{
		Name: "remote.copy.lag.bytes", Type: Long, Default: is("-1"),
		allowed: atLeast(-1), Synonym: "log.remote.copy.lag.bytes",
		Doc:    "How many newer bytes a log must have before a segment is copied to remote storage.",
		Effect: noTiered,
	},
	{
		Name: "remote.copy.lag.ms", Type: Long, Default: is("0"),
		allowed: atLeast(-1), Synonym: "log.remote.copy.lag.ms",
		Doc:    "How old a segment must be before it is copied to remote storage.",
		Effect: noTiered,
	},
	{
		Name: "max.decompressed.message.bytes", Type: Int, Default: is("2147483639"),
		allowed: between(1, 2147483639), Synonym: "max.decompressed.message.bytes",
		Doc:    "The largest record of a compressed batch, when it is decompressed.",
		Effect: ownDecompression,
	},
}
