// Package waves moves applications from another cluster to this one, one at a time, and back (docs/recover/migrate-from-kafka.md). It runs
// in the command, beside the link or the import that copies the source. An application is the topics that it writes, and its groups. Its
// state is an importer.Move, which is stored before each step that depends on it, so the same command continues after any interruption.
//
//	plan.go    surveys the source; grouping.go derives the applications and their order
//	move.go    freezes the groups, watches that nothing uses the source (obstacles.go), opens the topics, and commits exact offsets
//	           (open_input.go); move_delays.go looks after pending delayed records
//	back.go    checks (preview.go, source_checks.go, losses.go, growth.go, uncarried.go), closes the topics, writes their new records
//	           to the source (write_back.go), gives it the groups (back_groups.go), and rewinds the copies (rewind.go), for which
//	           alone it needs all nodes
//
// Each kind of state is carried back or named in the preview (kinds.WayBack). What loses records needs Force, and in a move
// AcceptLoss.
//
// The source can't be closed, so a move only observes that it is quiet. The groups are frozen before that observation, which gives a
// commit of an import the time to land. A link's importers are restarted.
//
// # Exactly once
//
// Each transaction of the way back also commits how far it has come, as the offsets of a group in the source. A new run fences the
// last one before it reads them. The records get other offsets there, since markers and aborted records differ. A group's offset becomes
// that of the first record which it has not read. That is stored here before the transaction commits, and replaced if it is repeated.
// Consumers that read uncommitted records also get aborted ones. So transactions are short (pace.go), and an interrupt lets the open
// one commit. The progress names the cluster, since a restored one has other records at the same offsets. So has a disk
// that was rolled back, which keeps that name (rollback.go).
//
// # The log changes
//
// Transactions: closing waits for the open ones, and only committed records go back, without their boundaries.
//
// Retention: what it has deleted here is not written, which is named unless a stream processor has purged it from a repartition topic.
// What it has deleted in the source is not written again, so groups lose what they have not read of that.
//
// Compaction: it may have removed a tombstone whose key the source still has. Where the new records have holes, the keys of both logs are
// compared, and the source gets the missing tombstones, except for keys that retention may have removed (tombstones.go).
package waves
