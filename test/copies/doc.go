// Package copies checks every way to copy a topic against one model, while producers write and the log changes.
//
// Producers write values and tombstones, with and without transactions of both versions. One topic keeps everything, two are
// compacted all the time, and one loses its records to retention. Meanwhile the binary forks them, now and at past points, backs
// them up, restores the backups in a second cluster, and imports them there. Backups and imports are stopped for a while.
// Each round also makes what chance seldom does: an open transaction before a backup, a tombstone while a copy is stopped, and points
// within a transaction. Forks, restored topics and imports are copied once more.
//
// A copy that reports success must have
//
//   - only records that were committed, each at its offset, with its key, value and timestamp;
//   - all records of a transaction in its topic, or none;
//   - everything that was acknowledged before it began, unless it is of a past point.
//
// Of a compacted topic, it must have the last of these records for each key, and may lack a deleted key. It may lack what retention
// has deleted. It may fail only with an error that names compaction or retention, in a topic that has them. An import may
// fail only because a tombstone was removed before it was copied. A warning excuses nothing. The fork of a restored or imported topic
// at a past point may lack keys, or have part of a transaction, but only if the command has failed without --accept-loss.
//
// Each round also flips a bit in a tiered object. The restores of its topic and of the cluster must name the loss, or how to find it.
//
// The long set runs one round with two of the topics, and `make copies` runs rounds on three nodes for ten minutes.
package copies
