// Package probes checks in the background what a node depends on outside of its cluster, where no request would show a fault in time:
// its identity providers and its seeds. Each probe logs a change once, and keeps its last result for the node's report of faults.
package probes
