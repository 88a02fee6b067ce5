// Package storage reads and writes the topic _schemas, whose single partition holds the schema registry.
//
// Every node follows the topic by itself, and any of them may write. A write names the offset that its first record must get,
// which is the end of what the writer has read. The partition's leader refuses it if there are other records by then
// (msg.Append.Expected), so all decisions are made one after the other, each with knowledge of those before it, on any
// node. This is why two nodes never give the same id to different schemas, also while leaders change: the log has one
// record for each offset. A writer that gets no answer reads on, and finds its record, by WriteIDHeader, or another one.
//
// A read asks the leader of the partition, so it returns all that was acknowledged before. The topic is created by the
// first write.
//
// Both go through gateway/broker, as the node itself. Records of aborted transactions are left out there.
package storage
