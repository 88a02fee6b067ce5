// Package memory decides how often Go's garbage collector runs: by GOGC, which has it run when the heap has grown by so
// many percent, and by the soft memory limit (GOMEMLIMIT), above which it works harder than the load requires.
//
// GOGC rises while garbage is made quickly (garbage.go).
//
// A limit below the size of the live heap turns the collector into the workload: it runs without end and frees
// nothing. So the default limit follows the size of the live heap after each collection (limit.go), up to the memory
// of the machine or container (machine.go). A limit that the user has set is not changed. If a limit leaves the
// collector too little room, the log and the metric troupe_memory_short report it (keeper.go).
//
// No budget depends on the limit. The memory that clients can make a node use has limits of its own
// (docs/reference/limits.md). The buffers of cmd/node/budgets.go are together at most half of what --memory says, and what requests expand
// to has another quarter.
//
// A process with little to do keeps the smallest limit and GOGC. Between two collections the package uses no processor
// time.
package memory
