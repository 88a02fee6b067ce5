// Package transfer copies the files of logs between nodes, and carries the messages with which replicas repair each other.
// partitions/snapshot.go explains when a replica needs files, and what it does with them.
//
// Any message may be lost, and its sender repeats it. Fetched files are checked and lie beside the log: the package must never change
// a log, and decides nothing about a replica's vote.
//
//	node.go      is a node's end of all transfers: it sends and routes messages, and limits the rate
//	messages.go  lists the messages; wire.go has their bytes
//	offers.go    holds the files that leaders here have offered
//	serve.go     is the actor that reads their pieces
//	fetch.go     is the actor that requests one partition's pieces, and writes them (wal.Incoming)
//	slots.go     decides which of these actors run, and the size of their windows (window.go)
//	throttle.go  has the entries for replicas that move share the limit
//
// A node receives four file transfers at a time, each of which requests 1 MiB ahead. From a round trip of 10 ms on, it receives four
// from each distant node, and 16 in all. They request 1.5 times what came from that node in the last round trip, and at most 15 MiB, which
// bounds the memory on both sides. So the entries of other partitions wait behind about half a round trip of files, or 4 MiB if that is
// more.
package transfer
