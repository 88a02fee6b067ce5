package configs

// cleanerKeys are the configs of log compaction.
var cleanerKeys = []*Key{
	{
		Name: "log.cleaner.absent.replica.wait.ms", Type: Long, Default: is("3600000"), allowed: atLeast(1000),
		Doc: "Not in Kafka: how long compaction leaves the records alone that an absent replica lacks. A replica that returns later " +
			"needs a copy of the whole log.",
	},
	{
		Name: "log.cleaner.backoff.ms", Type: Long, Default: is("15000"), allowed: atLeast(0),
		Doc: "How long the cleaner pauses after it found nothing to clean.",
	},
	{
		Name: "log.cleaner.dedupe.buffer.size", Type: Long, Default: is("134217728"),
		Doc: "The memory, over all cleaner threads, in which compaction stores the newest offset of each key. With more of it, one " +
			"pass cleans more log.",
		Effect: "At most an eighth of the memory that the process may use. A log with more keys takes several passes.",
	},
	{
		Name: "log.cleaner.delete.retention.ms", Type: Long, Default: is("86400000"), allowed: atLeast(0),
		Doc: "How long compaction keeps tombstones, in topics without their own delete.retention.ms.",
	},
	{
		Name: "log.cleaner.enable", Type: Boolean, Default: is("true"), ReadOnly: true,
		Doc: "Whether the log cleaner runs. Without it, compacted topics grow without limit, including the offsets topic.",
	},
	{
		Name: "log.cleaner.io.buffer.load.factor", Type: Double, Default: is("0.9"),
		Doc:    "The maximum load factor of the dedupe buffer. A higher one cleans more per pass, with more hash collisions.",
		Effect: "Accepted; has no effect here: two keys are never taken for one, however full the buffer is.",
	},
	{
		Name: "log.cleaner.io.buffer.size", Type: Int, Default: is("524288"), allowed: atLeast(0),
		Doc:    "The memory, over all cleaner threads, for reading and writing log while cleaning.",
		Effect: "Accepted; has no effect here: the log is read and written in parts of fixed size.",
	},
	{
		Name: "log.cleaner.io.max.bytes.per.second", Type: Double, Default: is("1.7976931348623157E308"),
		Doc: "The maximum bytes per second that the cleaner reads and writes in total, which leaves the remaining disk bandwidth " +
			"to clients.",
	},
	{
		Name: "log.cleaner.max.compaction.lag.ms", Type: Long, Default: is("9223372036854775807"), allowed: atLeast(1),
		Doc: "The longest time for which a record may remain uncompacted, in topics without their own max.compaction.lag.ms.",
	},
	{
		Name: "log.cleaner.min.cleanable.ratio", Type: Double, Default: is("0.5"), allowed: fraction(0, 1),
		Doc: "The uncompacted fraction at which a log is cleaned, in topics without their own min.cleanable.dirty.ratio.",
	},
	{
		Name: "log.cleaner.min.compaction.lag.ms", Type: Long, Default: is("0"), allowed: atLeast(0),
		Doc: "How long a record is protected from compaction, in topics without their own min.compaction.lag.ms.",
	},
	{
		Name: "log.cleaner.threads", Type: Int, Default: is("1"), allowed: atLeast(0),
		Doc: "How many threads clean logs.",
	},
}
