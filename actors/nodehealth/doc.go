// Package nodehealth finds out whether a node is sick: its clock is far from the majority's, a disk is full or slow, its network is
// broken, or it alone can't reach the object store. With three replicas, a sick node must never be worse than that node switched off.
//
// Each node judges itself, and reports the result to all others over the links. That needs no disk, no actor and no controller, since
// each of them may be what hangs.
//
//	monitor.go     the checks and the reports, and what the rest of the node asks
//	clocks.go      compares the time of day with the other nodes', and replaces a wrong one
//	operations.go  notices disk operations that don't return
//	paths.go       judges the path to each other node, and compares them with the paths between the others
//	pauses.go      notices that this process keeps standing still, unlike others
//	stalls.go      remembers that leaders have committed nothing, or have resigned for that
//	store.go       compares the probes of the object store with those of the others
//	overload.go    tells the other nodes that the processors are overloaded
//	recovery.go    how long a node stays sick after the cause has gone
//	defects.go     faults that are reported, and are no sickness
//	report.go      the frame between nodes
//
// Others act on the result. Leaders step aside (partitions/health.go), and with them the coordinators and the controller, which lead
// partitions too. The controller records it for placement (metadata.Node.Sick). Whatever deletes by age or delivers at a time asks
// Monitor.TrustsClock first. Timeouts never ask.
//
// A path has two ends, and a partition has only some of the nodes. So leaders don't go by the sickness of the network, but by the paths
// between their own voters (partitions/leadership/resign.go). Pings and probes need no leader, so a node that leads nothing is judged too.
//
// Without other nodes, the machine's clock is trusted.
package nodehealth
