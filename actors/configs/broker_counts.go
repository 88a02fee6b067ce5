package configs

// countKeys limit how many things clients can make a node remember. Each is enforced where the things are kept, so no counts
// travel between nodes. Only new things are rejected, with POLICY_VIOLATION.
var countKeys = []*Key{
	{
		Name: "max.group.memory.per.coordinator", Type: Long, Default: is("0"), allowed: atLeast(0),
		Doc: "How many bytes of memory the groups of each partition of __consumer_offsets may take, with their members, assignments and " +
			"offsets. New groups are rejected at seven eighths of it. Requests that add nothing are not affected. 0 sets no limit.",
	},
	{
		Name: "max.groups.per.coordinator", Type: Int, Default: is("0"), allowed: atLeast(0),
		Doc: "How many groups each partition of __consumer_offsets may have; the cluster has offsets.topic.num.partitions of them. " +
			"Empty groups count until they expire or are deleted. Existing groups are not affected. 0 sets no limit.",
	},
	{
		Name: "max.producer.ids.per.partition", Type: Int, Default: is("0"), allowed: atLeast(0),
		Doc: "How many idempotent and transactional producers may have written to a partition within producer.id.expiration.ms. " +
			"Producers that the partition knows are not affected, nor are restores and imports. The marker of an aborted " +
			"transaction makes its producer known, too. 0 sets no limit.",
	},
	{
		Name: "max.transactional.ids.per.coordinator", Type: Int, Default: is("0"), allowed: atLeast(0),
		Doc: "How many transactional ids each partition of __transaction_state may have; the cluster has " +
			"transaction.state.log.num.partitions of them. An id counts until transactional.id.expiration.ms has passed. Existing ids " +
			"are not affected. 0 sets no limit.",
	},
}
