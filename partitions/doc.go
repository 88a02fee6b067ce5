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
//	actor.go           passes waiting requests to the core, and does what the core returns: it sends, writes and syncs
//	                   frames, publishes the new view, and answers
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
//	retention.go   has partitions apply retention
//	removals.go    removes the logs of deleted partitions
//	host_peers.go  notifies them of broken and restored links to other nodes
//	link_news.go   passes the same news to idle partitions, some at a time
//	elections.go   lets idle partitions elect their leaders after those in use, a few at a time
//	distance.go    says what the round trip to other nodes changes
//	host_stop.go   moves leaderships to other nodes before the node stops
//	owner.go       opens a log for the replica that it belongs to, and drops that of an earlier one
//	fork.go        makes the logs with which the partitions of a forked topic begin
//	survey.go      reads the transactions on which the point of a fork depends
//	unsafe.go      continues with one replica after the majority is lost
//	cleaner.go     has the logs of compacted topics compacted: cleaner_log.go is the partition's part, cleaner_pass.go does it
//	snapshot.go    explains the transfer of log files, and which file does what
//	logs_actor.go  reports the offsets of the logs that are led here, many in one request
//	verify.go      reads all logs to find damage
package partitions
