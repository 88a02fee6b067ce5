// Package delays tests delayed delivery from the outside: in the simulator under faults of nodes, and on real nodes with every protocol.
// Its checker (ledger_test.go) has one promise: no delayed record is early, lost or doubled.
//
//	go test -tags e2e -timeout 0 ./test/delays -run NodesFail -delays.seeds 200
package delays
