// Package clusterhealth compares what should exist, according to the metadata, with what a node has heard. The differences are the
// cluster's faults. `troupe cluster status`, `check` and `doctor`, the console, the in-sync probes and the metrics all present them.
//
//	causes.go     the table of faults: a row has a cause's severity, text and remedy, and for a defect its probe
//	probes.go     what a node finds out about itself
//	observer.go   what a node knows, and when it counts a partition as led and a replica as in sync
//	compare.go    the walk over all nodes and replicas
//	pairs.go      which end is named for a fault between two nodes
//	judgement.go  its result, and the faults that people get to see
//	stop.go       what the stop of a node would cost a healthy cluster, which is no fault
//	advertised.go addresses that several nodes advertise, which is none either
//
// The walk follows the metadata, and never the things that run, since a replica that was not created reports nothing. So whatever has
// not been heard from is behind.
//
// The comparison is pure, and sends no request: leaders announce their ISRs (actors/network/leaders), and nodes the state of their disks,
// routes and certificates (actors/nodehealth). It therefore works on every node, without a controller, and in every scrape.
//
// # A new fault
//
// A fault that only its node can see needs a row with a probe, that method in Node and in cmd/node/health/probes.go, and a row in
// docs/reference/diagnostics.md. Nodes report it by its name. Status, check, doctor, console, metrics, TroupeClusterFault and the dashboard
// then show it, which test/cluster/screen_faults_test.go checks once it lists the cause.
//
// # Faults between two nodes
//
// A fault between two nodes, such as one of a link, a route or a CA, names the end that has it with more nodes. Its remedy names the other
// ends. If both have it equally often, it names those that have noticed it.
//
// # What the in-sync probes count
//
//   - Replicas that a move adds don't count, unless they restore a partition that continued with one survivor, give a partition its second
//     replica, or complete a fork or a restored topic that began with fewer than three.
//   - A node's two probes ignore a partition that has lost all its replicas with their nodes' data directories, since nothing can be
//     copied.
//   - scope=node&replicas=in-sync also ignores partitions that have no leader 30 s after the start.
package clusterhealth
