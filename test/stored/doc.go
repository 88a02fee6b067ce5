// Package stored opens data directories and restores backups that earlier releases wrote. Every later release reads all of it and
// continues with it, unchanged or by a migration.
//
// testdata has a directory for each of these releases, named after its commit:
//
//	killed/       the data directory of a single node after SIGKILL
//	stopped/      the same after another start and a clean stop
//	backups/      what `troupe topic backup` made of some of its topics
//	stores/       the object store of each of the two data directories
//	link/source/  the data directory of the cluster that its link copies from
//	cluster/      the data directories of three nodes after SIGKILL, for 5b429363 only
//
// 8522001 has log format 1 and no backups. It holds records of every codec, deleted ones, topic configs and committed offsets.
// 28375a93 has log format 2, and adds a committed, an aborted and an open transaction with offsets of groups, a fork, a topic that was
// compacted, a user, an ACL, a quota, broker and group configs, and a schema.
// 5b429363 adds a commit log, a share group with accepted, retried and dead-lettered records, delivered and pending delays, a topic with
// conditional writes, and a paused link.
// 9afeb794 has format 4, and adds a tiered topic and its fork, a streams group with a member, and a share group whose state has several
// parts, the backlog of a key, and a lost job. One of its backups has a schema.
// 9957b8f6 adds bounds, an application that has moved from the link's source, and two restore points, which have a deleted topic.
// 64298db6 adds a log with manifest.more, and a result of the garbage collector below garbage/.
// 052baf3f has feature level 12, and adds a queue with finished.retention.ms.
// 54cbcb11 adds a committed offset with the count of records that its group has lost to retention.
//
// The state of the streams library is in test/streams/testdata/stored.
//
// The release's own binary writes them, driven by the function write:
//
//	go test -tags e2e ./test/stored -run TestDirectories -stored.writer /path/to/troupe -stored.dir testdata/COMMIT
//
// With -run TestClusterOf, it writes the cluster.
//
// The files are kept as they are, with four exceptions: the ballast is left out, preallocated zeros at the end of a segment are cut to
// 256 bytes, the id of the kernel's boot is replaced with zeros, and one record that the commit log has is cut from its segment.
// The password and the clusters' secrets in them were never used anywhere else.
//
// The files age, so no check may depend on the date: retention and the cleaner are switched off, and the open transaction is
// aborted by its timeout or by a new producer, whichever comes first. A pending delay is either overdue, or due in the year 2200.
// Restore points are kept for 200 years.
package stored
