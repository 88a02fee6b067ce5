// Package directories spreads the logs of a node over several data directories, which are on different disks. Each is a
// wal.Store of its own, with its own lock, journal, syncer and reserve, so a disk that fails or is full affects only its
// own logs.
//
// The first directory has a file, the placement, that says which logs are in the others (placement.go). It alone decides:
// a copy of a log in any other place is deleted at the next start, unless it is the only one.
// So a log moves with one durable record, and after a
// crash it is whole in the old or in the new place (move.go). At the moment when its place changes, the log can't be opened,
// created or removed (lock.go).
//
// A new log goes to the directory with the fewest logs that has room (choose.go). When a disk fills up, logs move to another:
// relief.go chooses them, and balance.go measures the disks and starts the moves. A log also moves if the files of its leader
// only fit elsewhere. If no other disk can relieve a full one, the node reports its logs, and the controller moves one to another node.
//
// # When a directory is missing
//
//	it fails while the node runs       Its partitions go offline (partitions.ErrOffline), until the node is started again.
//	it can't be opened at the start,   The same.
//	or does not say whose it is
//	it is there, but empty             Its disk was replaced, or is not mounted. The replicas there have lost what they
//	or it is not configured any more   acknowledged. They give up their votes (wal.Owner.Missing), and the controller puts
//	                                   new ones in their place, under raft ids that were never used. A replica without others
//	                                   stays offline. It returns when the directory does.
//
// The first directory holds the node's identity and the metadata log. If it fails, the node ends.
package directories
