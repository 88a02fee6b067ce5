// Package backup copies a topic into a directory, and makes a topic of that again, as a client of Kafka's protocol.
//
// # The format
//
// A backup is a directory with the records of one topic. Its files hold record batches in Kafka's format, as they follow
// each other in a partition. backup.json describes them, and is written last: without it, the backup is incomplete. files.go reads and
// writes both.
//
// # Making a backup
//
// A backup copies a topic in rounds. Each finds a point (actors/point), and copies what precedes it.
//
// Transactions: up to a last stable offset, a read_committed fetch says which are aborted. After it, the point does.
//
// Retention: if it deletes records that have yet to be copied, the backup fails.
//
// Compaction: a record may be removed before it is copied, because of one after the point. So if offsets are missing in a partition
// that has grown, another round follows, with a later point. It copies everything after the last stable offset again, as transactions
// that were open may be committed by then. A tombstone may be removed, too, after the value that it deletes was copied. That takes
// delete.retention.ms. If a partition has taken nearly as long, it is read again, to find the keys whose last record in the backup
// is gone. The next round must have a later record for each of them.
//
// Schemas: the files are read once more for the ids that their records name (schemas.go). Of the subjects with such an id, only the
// topic's own are taken (subjects.go).
//
// A backup that would lack configs, offsets or schemas fails, unless the operator has confirmed that (losses.go).
//
// # Restoring
//
// The records are first written to a topic of their own, the staging topic. The restored topic is a fork of that one, so it appears at
// once, with everything in it (restore.go). The registry gets the schemas just before that (restore_schemas.go).
//
// The topic gets the configs that its original had in effect (restore_configs.go), and a retention that keeps its records
// (restore_retention.go). Whatever would lose or misread records fails the restore before the topic exists, unless the operator has
// confirmed it.
package backup
