// Package stored opens data directories and restores backups that earlier releases wrote. Every later release reads all of it and
// continues with it, unchanged or by a migration.
//
// testdata has a directory for each of these releases, named after its commit:
//
//	killed/    the data directory of a single node after SIGKILL
//	stopped/   the same after another start and a clean stop
//	backups/   what `troupe topic backup` made of three of its topics
//
// 8522001 has log format 1 and no backups. It holds records of every codec, deleted ones, topic configs and committed offsets.
// 28375a93 has log format 2, and adds a committed, an aborted and an open transaction with offsets of groups, a fork, a topic that was
// compacted, a user, an ACL, a quota, broker and group configs, and a schema.
//
// The release's own binary writes them, driven by the function write:
//
//	go test ./test/stored -run TestDirectories -stored.writer /path/to/troupe -stored.dir testdata/COMMIT
//
// The files are kept as they are, with three exceptions: the ballast is left out, preallocated zeros at the end of a segment are cut to
// 256 bytes, and the id of the kernel's boot is replaced with zeros.
// The password and the cluster's secret in them were never used anywhere else.
//
// The files age, so no check may depend on the date: retention and the cleaner are switched off, and the open transaction is
// aborted by its timeout or by a new producer, whichever comes first.
package stored
