// Package partitions runs a node's replicas of partitions. Package replica decides what a replica does. Here are the
// actor that drives it and owns its log, the views from which readers read, the transport of raft messages between
// nodes, and the transfer of log files to replicas that entries can't bring up to date.
//
// The package promises that
//
//   - a view never shows more than what is committed, and never changes;
//   - every request is answered, also when the actor fails or stops.
//
// On the way in, the package must never look into records beyond their batch headers. A step of the actor must never
// block on anything but its one write.
//
// ARCHITECTURE.md follows a record through this package.
//
// # The actor of a replica
//
//	dispatch.go        lists all messages of the actor
//	actor.go           passes waiting requests to the core, and does what the core returns: it sends, writes and syncs
//	                   frames, publishes the new view, and answers
//	log.go             is what the actor needs of log, reader and store; what only files can do is one interface of each
//	close.go           ends all requests, and closes the log
//	invariants.go      takes a replica offline when one of its assertions fails
//	peers.go, wire.go  carry frames between nodes: a small header, and the frame as it lies in memory and in the log
//	payloads.go        gives the memory of received frames back to the links
//	commits.go         sends news of a commit that no entry has carried in time
//	view.go            shows what is committed to readers
//	waiters.go         wakes the readers that wait for it
//	transactions.go    passes questions to the coordinators of transactions, and their answers to the core
//	keys.go            loads a leader's key index, for conditional writes and lookups
//
// # The replicas of a node
//
//	host.go        starts, stops, deletes and finds them
//	hosted.go      is a partition's address and latest view, and starts its actor when it is needed
//	idle.go        answers for partitions that nobody writes to; idle_actor.go closes them, idle_host.go counts them, and
//	               idle_memory.go gives their memory back
//	retention.go   has partitions apply retention; retention_early.go does so at once when it is shortened on a full disk
//	removals.go    removes the logs of deleted partitions
//	host_peers.go  notifies them of broken and restored links to other nodes
//	sweep.go       watches leaders without ticks; sweep_notices.go sends their commit indexes and releases, and fortify.go is
//	               the actor's part
//	link_news.go   passes the same news to idle partitions, some at a time
//	elections.go   lets idle partitions elect their leaders after those in use, a few at a time
//	distance.go    says what the round trip to other nodes changes
//	host_stop.go   moves leaderships to other nodes before the node stops
//	health.go      moves leaderships off sick nodes
//	owner.go       opens a log for the replica that it belongs to, and drops that of an earlier one
//	fork.go        makes the logs with which the partitions of a forked topic begin
//	survey.go      reads the transactions on which the point of a fork depends
//	unsafe.go      continues with one replica after the majority is lost
//	cleaner.go     has the logs of compacted topics compacted: cleaner_log.go is the partition's part, cleaner_pass.go does it
//	snapshot.go    explains the transfer of log files, and which file does what
//	logs_actor.go  reports the offsets of the logs that are led here, many in one request
//	scrubber.go    reads all logs in the background to find corruption; verify.go does so for an operator
//
// # What replication sends
//
// With three replicas, an idle partition costs no raft message and no tick. A batch costs four messages: an append and an acknowledgement
// for each follower (go test ./test/brokersim -run LoneRecord). Followers learn of the commit with the next entries, or within 100 ms
// from one frame for all partitions of a node. Telling followers with waiting consumers within 5 ms takes two more messages. A follower
// that needs entries which the log no longer has receives the log's files (snapshot.go), and an interrupted transfer resumes.
//
// A fortified leader sends heartbeats only during a leadership transfer or a reassignment, or while a follower is silent, catches up, has
// no room, or is reached through a third node. Once 256 replicas of a node tick, only 80 more leaders per second begin to tick for a silent
// follower, so that heartbeats don't prolong an overload.
//
// # Overload
//
// Overload should slow only producers. The appends of a request with many partitions are bulk work (msg.Weighted), and so are the
// syncs, entries and acknowledgements that follow from them, also on the followers (messages.go). Bulk work wakes only a few actors at a
// time, while heartbeats, votes and light clients pass. On such a node a slow step counts as stuck only after 4 s (sweep.go), and a
// wait for a descriptor never does (fortify.go). The appends of a large request with few partitions take turns in the same way, but only
// on the leader, and they delay no verdict.
//
// # Distant nodes
//
// These limits follow the round trip to the farthest node. They grow by their local value for every 10 ms, up to eight times that value:
//
//	                                                        below 10 ms    from 70 ms on
//	elections at a time on a node                           64             512
//	idle leaderships that a stopping node moves at a time   64, for 1 s    512, for 1 s and three round trips
//	unacknowledged appends per follower, at most 16 MiB     64             512
//
// Package transfer has the limits of file transfers.
//
// # Uploads to object storage
//
// partitions/replica/remote.go explains the tiers, and package upload writes the objects.
//
//	tier_actor.go     starts the uploads that the core asks for, and returns their results to it
//	tier_fork.go      lets forks share objects
//	tier_host.go      the node's store and statistics
//
// # Corruption
//
// Package repair decides whether a corrupt replica votes, and how it is repaired.
//
//	repair.go          passes events to that core, and carries out its effects
//	repair_helper.go   is what a replica does for the corrupt replicas of other nodes
//
// # Compaction
//
// Compaction removes records that newer ones with the same key have replaced. cleaner.go picks the log that has waited longest, and
// cleaner_pass.go writes what remains into new files, as partitions/compaction decides. The partition's actor puts each file in place of
// the old ones (wal/replace.go).
//
// # Reads and stops
//
// Only the leader decides that an offset is beyond the end of the log. A follower lets such a fetch wait, and then sends the consumer back
// to the leader. If a consumer ignores the follower that it was sent to, as aiokafka does after that node's restart, the leader serves it.
//
// A node that is stopping acknowledges acks=1 only when a majority has the record. A leader that could not hand over its partition waits up
// to 20 s for its followers before it closes the log, and until the stop's deadline while they still make progress.
//
// # Limits of the scrubber and of compaction
//
// The scrubber reads through the page cache, so it finds corruption beneath a cached page only after that page was evicted.
//
// On a nearly full disk, the cleaner lowers min.cleanable.dirty.ratio, and does not wait for log.cleaner.backoff.ms. On a full disk, active
// segments of 1 MiB or more are rolled, also in idle partitions. Small segments are joined up to segment.bytes or half of the reserve,
// whichever is less, so that they can be rewritten on a full disk.
package partitions
