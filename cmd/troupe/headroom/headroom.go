package headroom

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
)

const (
	garbageBytes = 16 << 20
	// smallestHeap is the size below which the runtime does not collect with the default percentage.
	smallestHeap   = 4 << 20
	defaultPercent = 100
)

var (
	mu     sync.Mutex
	active bool
)

func init() {
	active = os.Getenv("GOGC") == ""
	adjust(0)
}

// adjust sets GOGC for the size of the live heap, now and after each collection.
func adjust(live uint64) {
	mu.Lock()
	defer mu.Unlock()
	if !active {
		return
	}
	debug.SetGCPercent(percentFor(live))
	runtime.AddCleanup(new([16]byte), func(struct{}) {
		sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(sample)
		adjust(sample[0].Value.Uint64())
	}, struct{}{})
}

func percentFor(live uint64) int {
	return max(defaultPercent, int(100*garbageBytes/max(live, smallestHeap)))
}

// Stop restores the runtime's default. It is for the commands that manage the collector themselves.
func Stop() {
	mu.Lock()
	defer mu.Unlock()
	if active {
		active = false
		debug.SetGCPercent(defaultPercent)
	}
}
