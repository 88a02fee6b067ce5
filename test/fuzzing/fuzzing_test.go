//troupe:norace

package fuzzing

import (
	"sync"
	"testing"
)

// verdict records a failure instead of ending the test.
type verdict struct {
	testing.TB
	failed bool
}

func (v *verdict) Fatalf(string, ...any) { v.failed = true }

var kept []byte

func TestOnlyRepeatableAllocationsCount(t *testing.T) {
	const limit = 64 << 10
	exceed := func() { kept = make([]byte, 3*limit) }
	pool := sync.Pool{New: func() any { return new([3 * limit]byte) }}
	for _, tt := range []struct {
		name  string
		call  func()
		fails bool
	}{
		{"below the limit", func() { kept = make([]byte, limit/2) }, false},
		{"above the limit", exceed, true},
		{"above the limit once", sync.OnceFunc(exceed), false},
		{"above the limit through a pool", func() { pool.Put(pool.Get()) }, true},
	} {
		v := verdict{TB: t}
		if CheckMemory(&v, limit, tt.call); v.failed != tt.fails {
			t.Errorf("%s: got failed = %v, want %v", tt.name, v.failed, tt.fails)
		}
	}
}

func BenchmarkCheckMemory(b *testing.B) {
	for b.Loop() {
		CheckMemory(b, 1<<10, func() {})
	}
}
