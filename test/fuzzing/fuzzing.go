// Package fuzzing checks that the memory which a call allocates is bounded by its input. Every fuzz target uses it, and
// states its bound as a multiple of the input plus a constant:
//
//	fuzzing.CheckMemory(t, 4*len(input)+1<<10, func() { decoded, err = Decode(input) })
//
// The package serves this repository's tests and is not part of the public API. It is not internal because tests in
// every folder import it.
package fuzzing

import (
	"runtime"
	"testing"
)

// attempts is how often a call must exceed its limit before the test fails.
const attempts = 8

// pooledBytes is added to each limit, for what the standard library takes from its pools whatever the input: regexp takes 37 KB.
const pooledBytes = 64 << 10

// CheckMemory runs call, and fails the test if it allocates more than limit plus pooledBytes bytes on the heap, garbage included.
//
// Go counts allocations only for the whole process. Other goroutines and one-time initialization can only add to the
// count, so a call that exceeds the limit is run again, and the lowest count decides. The call must therefore be
// repeatable. Each repetition begins with empty sync.Pools, so that a pool can't hide what the first run has put
// there: the limit must cover what the call takes from larger pools.
func CheckMemory(t testing.TB, limit int, call func()) {
	t.Helper()
	limit += pooledBytes
	least := allocatedBy(call)
	for attempt := 1; least > limit && attempt < attempts; attempt++ {
		runtime.GC()
		runtime.GC() // a pool keeps its contents for one collection
		least = min(least, allocatedBy(call))
	}
	if least > limit {
		t.Fatalf("the call allocates %d bytes, want at most %d", least, limit)
	}
}

func allocatedBy(call func()) int {
	var stats runtime.MemStats // exact, whereas runtime/metrics counts small objects late
	runtime.ReadMemStats(&stats)
	before := stats.TotalAlloc
	call()
	runtime.ReadMemStats(&stats)
	return int(stats.TotalAlloc - before)
}
