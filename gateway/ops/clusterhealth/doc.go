// Package clusterhealth compares what should exist, according to the metadata, with what a node has heard. The differences are the
// cluster's faults. `troupe cluster status`, `check` and `doctor`, the console, the in-sync probes and the metrics all present them.
//
//	causes.go     the table of faults: a row has a cause's severity, text and remedy, and for a defect its bit and its probe
//	probes.go     what a node finds out about itself
//	observer.go   what a node knows, and when it counts a partition as led and a replica as in sync
//	compare.go    the walk over all nodes and replicas
//	pairs.go      which end is named for a fault between two nodes
//	judgement.go  its result, and the faults that people get to see
//	stop.go       what the stop of a node would cost a healthy cluster, which is no fault
//
// The walk follows the metadata, and never the things that run, since a replica that was not created reports nothing. So whatever has
// not been heard from is behind.
//
// The comparison is pure, and sends no request: leaders announce their ISRs (actors/network/leaders), and nodes the state of their disks,
// routes and certificates (actors/nodehealth). It therefore works on every node, without a controller, and in every scrape.
package clusterhealth
