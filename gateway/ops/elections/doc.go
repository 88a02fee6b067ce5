// Package elections keeps a forced recovery from overtaking an election, as after the start of a node. That would discard records which
// a running replica has. But a running node may have lost its replicas, so the wait ends when progress does.
//
// Nodes enforce the wait with a Guard. The command line also follows the Progress before it lists partitions for a confirmation.
package elections
