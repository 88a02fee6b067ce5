package rights

import "github.com/troupe/troupe/actors/msg"

// Rules for transactions. The name is a transactional id.
var (
	// Transact gets the id's producer id, and begins, commits or aborts its transactions.
	Transact = onTransaction(msg.WriteOperation, "using the transactional id")
	// ProduceInTransaction is needed beside Produce.
	ProduceInTransaction = onTransaction(msg.WriteOperation, "publishing in a transaction of")
	// CommitInTransaction is needed beside CommitOffsets.
	CommitInTransaction = onTransaction(msg.WriteOperation, "committing in the transaction of")
	// DescribeTransaction shows the id's coordinator and state. Its topics pass ListedTopic.
	DescribeTransaction = onTransaction(msg.DescribeOperation, "describing the transactional id")
)

// ListedTransaction shows a transactional id that the client did not name.
var ListedTransaction = Filter{DescribeTransaction}

// WriteMarkers ends a transaction in a partition without its coordinator, as an operator does for one that hangs.
var WriteMarkers = onCluster(msg.ClusterActionOperation, "writing transaction markers").orOnCluster(msg.AlterOperation)
