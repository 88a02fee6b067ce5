// Package health collects what a running node knows about its own faults and those of its cluster. Readiness, metrics, `troupe cluster
// status` and `troupe doctor` all ask the same Checker, so they agree. gateway/ops/clusterhealth decides what counts as a fault.
//
// It only reads memory, and changes nothing. Whatever names topics takes a function that tells which of them the reader may see.
package health
