package serve

import (
	"runtime"
	"runtime/debug"
	"testing"

	"github.com/rs/zerolog"
)

// TestASmallHeapIsCollectedSeldom: a node with little to do has a heap of a few megabytes, and as much garbage is no reason to collect.
func TestASmallHeapIsCollectedSeldom(t *testing.T) {
	limit, percent := debug.SetMemoryLimit(-1), debug.SetGCPercent(100)
	defer func() {
		ballast = nil
		debug.SetMemoryLimit(limit)
		debug.SetGCPercent(percent)
	}()
	s := settings{memory: "auto", memoryLimit: defaultMemoryLimit}
	keeper, err := s.limitMemory(func(string) (string, bool) { return "", false }, zerolog.Nop())
	if err != nil {
		t.Fatal(err)
	}
	defer keeper.Stop()
	runtime.GC()
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	// The heap may grow by half of the ballast. The collector begins after 70 % of that at the earliest.
	for after = before; after.TotalAlloc-before.TotalAlloc < ballastSize*3/10; runtime.ReadMemStats(&after) {
		garbage = make([]byte, 64<<10)
	}
	if n := after.NumGC - before.NumGC; n > 0 {
		t.Errorf("%d collections for %d bytes of garbage", n, after.TotalAlloc-before.TotalAlloc)
	}
}

var garbage []byte

func TestMemoryIsASizeWithAUnit(t *testing.T) {
	if got, err := (&settings{memory: "128MiB"}).availableMemory(); got != 128<<20 || err != nil {
		t.Errorf("128MiB: got %d and %v, want %d", got, err, 128<<20)
	}
	for _, invalid := range []string{"1024", "off", "1GB", ""} {
		if got, err := (&settings{memory: invalid}).availableMemory(); err == nil {
			t.Errorf("%q: got %d, want an error", invalid, got)
		}
	}
}
