package configs

// TransactionVersion is the name of a Kafka feature, and of the config that stores its level.
const TransactionVersion = "transaction.version"

// transactionKeys are the configs of transactions and producer state.
var transactionKeys = []*Key{
	{
		Name: "add.partitions.to.txn.retry.backoff.max.ms", Type: Int, Default: is("100"), allowed: atLeast(0), ReadOnly: true,
		Doc: "The maximum time for which a broker retries to verify with the coordinator that a partition is part of a " +
			"transaction.",
		Effect: coordinatorWaits,
	},
	{
		Name: "add.partitions.to.txn.retry.backoff.ms", Type: Int, Default: is("20"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "The pause between two attempts to verify a partition with the transaction coordinator.",
		Effect: coordinatorWaits,
	},
	{
		Name: "producer.id.expiration.ms", Type: Int, Default: is("86400000"), allowed: atLeast(1),
		Doc: "How long a partition remembers an inactive idempotent producer. After that, the producer's next batch is treated " +
			"as its first.",
		Effect: fromStart,
	},
	{
		Name: "transaction.abort.timed.out.transaction.cleanup.interval.ms", Type: Int, Default: is("10000"), allowed: atLeast(1),
		ReadOnly: true,
		Doc:      "How often transactions that have exceeded their timeout are aborted.",
	},
	{
		Name: "transaction.max.timeout.ms", Type: Int, Default: is("900000"), allowed: atLeast(1), ReadOnly: true,
		Doc: "The maximum transaction timeout that a producer may request. A long one can delay read_committed consumers " +
			"for as long.",
	},
	{
		Name: "transaction.partition.verification.enable", Type: Boolean, Default: is("true"),
		Doc: "Whether the leader verifies with the coordinator, before it accepts a transaction's first record, that the transaction is " +
			"open.",
		Effect: "Accepted; has no effect here: the leader always verifies this.",
	},
	{
		Name: "transaction.remove.expired.transaction.cleanup.interval.ms", Type: Int, Default: is("3600000"), allowed: atLeast(1),
		ReadOnly: true,
		Doc:      "How often transactional ids that were unused for transactional.id.expiration.ms are removed.",
	},
	{
		Name: "transaction.state.log.load.buffer.size", Type: Int, Default: is("5242880"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "How many bytes are read at a time when a transaction coordinator loads its state.",
		Effect: ownStateLog,
	},
	{
		Name: "transaction.state.log.min.isr", Type: Int, Default: is("2"), allowed: atLeast(1), ReadOnly: true,
		Doc: "The min.insync.replicas of the transaction state topic.",
	},
	{
		Name: "transaction.state.log.num.partitions", Type: Int, Default: is("50"), allowed: atLeast(1), ReadOnly: true,
		Doc: "How many partitions the transaction state topic is created with. The number can't change later.",
	},
	{
		Name: "transaction.state.log.replication.factor", Type: Short, Default: is("3"), allowed: atLeast(1), ReadOnly: true,
		Doc:    "How many replicas the transaction state topic is created with.",
		Effect: "If there are fewer nodes, the topic is created with one replica, and gets more when nodes join.",
	},
	{
		Name: "transaction.state.log.segment.bytes", Type: Int, Default: is("104857600"), allowed: atLeast(1), ReadOnly: true,
		Doc: "The segment size of the transaction state topic.",
	},
	{
		Name: "transaction.two.phase.commit.enable", Type: Boolean, Default: is("false"), ReadOnly: true,
		Doc: "Whether an external coordinator may end the transactions of producers (two-phase commit), without a " +
			"timeout.",
		Effect: "Accepted; has no effect here: two-phase commit with an external coordinator is not supported.",
	},
	{
		Name: TransactionVersion, Type: Short, Default: is("2"), allowed: between(0, 2), whenSet: true, ClusterWide: true,
		Doc: "The level of Kafka's feature of this name, which kafka-features.sh changes. Below 2, producers keep their epoch from one " +
			"transaction to the next, as before Kafka 4.0. If it is set at the start, give all nodes the same value.",
	},
	{
		Name: "transactional.id.expiration.ms", Type: Int, Default: is("604800000"), allowed: atLeast(1), ReadOnly: true,
		Doc: "How long a transactional id is remembered after its last transaction.",
	},
}
