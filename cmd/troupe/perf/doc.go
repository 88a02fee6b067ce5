// Package perf is `troupe perf`: it has the flags and the reports of the measurements of latency and throughput.
package perf
