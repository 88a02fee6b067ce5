// Package point finds where a copy of a topic ends, so that it has all records of a transaction in that topic, or none. Forks and
// backups use it.
//
// The markers of a transaction reach its partitions at different moments, and partitions can't be looked at in the same instant. So
// offsets alone don't give such a point. Of a transaction with a commit marker before the end of one partition, another partition
// may have
//
//	all records, but not the marker    the copy commits the transaction there
//	records after its end              the copy lacks the transaction: the first partition ends before the marker
//
// An earlier end may split another transaction, so this is repeated. It stops at the latest at the ends that all partitions had in
// one instant, because a transaction's records are written before any of its markers. So a copy of the present has everything that
// was acknowledged when it began.
//
// Transactions are identified by their commit markers (msg.Commit). Markers that release 28375a93 wrote for producers of
// TransactionV1 have a different time in each partition, and nothing else says which of them belong together. A point that may lie
// between two of them has a warning.
//
// A survey may read a log of any size. So it can be paused, and its state then travels with the next request.
//
// Retention is not undone: a copy lacks the parts of a transaction that its source has deleted. Compaction may have removed values
// because of a transaction that the copy aborts. msg.ForkPoint.Revoked says from which offset on that matters.
package point
