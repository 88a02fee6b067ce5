// Package conditional tests conditional writes and lookups by key across the whole broker: over each protocol with real nodes, through
// compaction, failovers and copies, and for linearizability under simulated faults. It also has their benchmark:
//
//	go test -tags e2e ./test/conditional -run '^$' -bench Keys -keys 10000000
package conditional
