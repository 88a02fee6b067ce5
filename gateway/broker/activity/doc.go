// Package activity measures what the clients of a node do, in every protocol. gateway/ops/top adds up the reports of all nodes.
//
// A node measures only while somebody asks for its report, and for a minute after that. Otherwise a request costs an atomic load. While
// it measures, a request of a known client costs a few atomic additions to that client's own counters: it allocates nothing and takes no
// lock. Each second the counters are moved into a sliding window.
//
//	monitor.go     begins and ends a measurement, and times slow requests
//	counters.go    what is counted for a client
//	table.go       finds a client's counters, and bounds their number
//	connection.go  remembers them for a connection, and notices one that carried a single record
//	inbox.go       counts for NATS clients, whose messages don't name their sender
//	commits.go     notices commits that advance by one record
//	report.go      the window, as it travels to other nodes
//
// A nil *Monitor and a nil *Counters count nothing, so callers need no conditions.
package activity
