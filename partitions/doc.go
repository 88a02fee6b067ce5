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
// Records arrive as msg.Append, go through raft to the log, and reach readers by the published view.
//
// # From an Append to its answer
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
//	retention.go   has partitions apply retention; retention_early.go does so at once when it is shortened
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
// for each follower (go test ./test/sim -run LoneRecord). Followers learn of the commit with the next entries, or within 100 ms from one
// frame for all partitions of a node. Telling followers with waiting consumers within 5 ms takes two more messages.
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
// # The path of a record
//
//  1. gateway/kafka/conn/connection.go reads a frame, and reserves what it expands to (gateway/kafka/request_scan.go).
//     gateway/kafka/00_produce.go gets it decoded, validates each batch (wal/record) and posts one msg.Append per partition. While a
//     mailbox is full, the connection is not read, so TCP slows the client. Records from NATS clients arrive through gateway/nats/wire, and
//     gateway/nats/publish/appender.go gathers them into one append. Batches that are slow to validate wait in their principal's backlog
//     (gateway/nats/publish/backlog.go), and other principals pass them. An append passes through the partition's queue
//     (gateway/broker/produce/queue.go), which leaves out known message ids (gateway/broker/produce/window.go).
//  2. actor.go gathers waiting appends. partitions/replica/append.go checks leader epochs and producer sequences, assigns offsets, seals
//     one frame, and proposes it to raft, which holds it without a copy (partitions/replica/lend.go).
//  3. Raft returns the frame for sending and for writing (partitions/replica/ready.go), so the disks of leader and followers work at the
//     same time. peers.go passes it to the links (actors/network/peerlink/writer.go). wal/append.go writes it to the page cache. A small
//     frame becomes durable with those of all other logs, in one direct write to the commit log (wal/commit.go), and a checkpoint syncs its
//     file later (wal/checkpoint.go). For a large one, or one of a log with a backlog, the file is synced at once (wal/sync_files.go). A
//     leader without other members commits it then, without raft (partitions/replica/alone.go).
//  4. A follower receives the frame through actors/network/peerlink/session.go and wire.go, writes and syncs it, and only then acknowledges
//     it. Unless consumers read there, it keeps only the end of its log in the page cache (wal/evict.go).
//  5. Once a majority has it, the commit index advances (partitions/replica/apply.go). The actor publishes a new view, wakes waiting
//     fetches and completes the requests. The connection sends the answers in the order of the requests. Followers learn the commit index
//     with the next entries, or else after 5 ms if consumers wait there, and with the next sweep if none do (commits.go).
//  6. gateway/kafka/01_fetch.go reads from the view (view.go, wal/read.go) with pread or sendfile, on the leader or on a follower in the
//     consumer's rack (gateway/kafka/01_fetch_follower.go). If there is nothing to read, it waits for the next view.
//  7. For NATS clients, gateway/nats/consume/reader.go serves fetches and tails on the leader. gateway/broker/groups/session.go serves
//     group members of NATS and HTTP on any node, and gateway/broker/member decides what to deliver and what to repeat. Batches that expand
//     to more than 24 MiB are decoded in the background (gateway/broker/expand).
//
// A leader answers as long as its lease lasts (partitions/leadership). Pongs from a majority renew it. A leader that was paused or
// cut off answers NOT_LEADER_OR_FOLLOWER before another one can lead. A follower that needs entries which the log no longer has receives
// the log's files (snapshot.go). An interrupted transfer resumes.
//
// Compaction removes records that newer ones with the same key have replaced. cleaner.go picks the log that has waited longest, and
// cleaner_pass.go writes what remains into new files, as partitions/compaction decides. The partition's actor puts each file in place of
// the old ones (wal/replace.go).
package partitions
