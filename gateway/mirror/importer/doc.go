// Package importer copies topics, committed offsets, ACLs and quotas from a running Kafka cluster into this one, and follows
// the source until its clients have moved.
//
// Records keep their offsets, timestamps and codecs. An imported topic has two configs: import.source names the topic that it
// is a copy of, and accept.stored.batches lets it take batches as a log has stored them. Each write says at which offset it
// belongs, and is refused if the partition ends elsewhere (validate.Position). So the end of a partition is all that has to be
// known to go on after an interruption, nothing is written twice, and two imports at the same time do no harm. Ordinary
// producers are refused until Finish takes away accept.stored.batches. Consumers can read from the beginning.
//
//	refresh   looks for new topics and partitions, leaders and configs, every few seconds
//	lanes     wait for records at one node of the source each, in a fetch session, and write them to the target
//	audit     compares the keys of compacted partitions, where the source had removed records before they were copied
//	sync      copies the other kinds of state (gateway/mirror/kinds), each by its carrier (carriers.go)
//	Settle    compares all kinds for the last time, before the topics open; what stays different is named (warnings.go)
//
// A step that would lose or misread records fails first, unless the operator accepts that (losses.go, gaps.go).
//
// A cluster link (gateway/mirror/link) runs an Importer in each node, for the partitions that the node leads (link.go). Without its source,
// a Standby renews the copied offsets, and after a failover sets groups back to those of the source (noted_offsets.go, tests.go).
//
// Applications can move one at a time (gateway/mirror/waves). What has moved no longer follows the source (ownership.go).
//
// # The source's log changes
//
// Undecided transactions: lanes fetch read_committed, so a partition waits at an open transaction, and the import can't finish while
// there is one. The offsets of aborted records and of markers stay unused, as batches without records cover them. Batches lose their
// producer, which the target doesn't know. Partitions advance independently, so until the import is finished the copy may show a part
// of a transaction. Committed offsets wait for all partitions (offsets.go), and are renewed before they expire (renew.go).
//
// Retention: the copy has none until it is finished. Its log start follows the source's, and records that the source has deleted
// before they were fetched leave a gap, which is reported (log_starts.go).
//
// Compaction: both clusters compact on their own. If the source removes a tombstone before it is fetched, the copy keeps a deleted
// key. That can only happen where a lane finds a hole in the offsets, so the keys of both logs are compared after a hole (audit.go).
// This relies on no clock, since Kafka before 3.1 may remove a tombstone sooner than delete.retention.ms after it was written.
//
// Truncation: a source may lose records, or a topic may be created again, and then grow past the end of the copy. After every event
// that may hide this, a lane compares the last records of both logs before it writes more (verify.go). That needs neither stored
// epochs nor topic ids, which old sources lack.
//
// Producers in both clusters: after the import is finished, the logs may have different records at the same offsets. A report counts from
// their last common record (divergence.go).
//
// Another cluster: the source's address may lead to one at any time. Nothing that it says is copied (identity.go).
//
// A partition that differs is stopped, and the import can't finish. Nothing records that verdict: the next process reaches it again.
package importer
