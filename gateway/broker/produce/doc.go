// Package produce appends the records of clients to the partitions that this node leads, whichever protocol or node they came through.
//
// Every path makes the checks of checks.go. A Kafka connection then posts its appends itself, since it can block and keeps their order.
// All others add them to the partition's Queue, which never blocks:
//
//	request.go   takes a msg.AppendRecords of this node or another one, if there is room for it
//	batches.go   validates batches; schemas.go checks their schemas, and memory.go reserves what they expand to
//	publisher.go lets the entries of others pass those of a principal that are being validated
//	queue.go     keeps the order while that happens in the background, and posts to the partition
//	window.go    leaves out records with a known message id; window_read.go restores the known ids from the log
//
// An error has Kafka's code, and says whether anything was appended. The caller authorizes, and charges quotas. All state can be restored
// from the log, so any new leader's node can take over.
package produce
